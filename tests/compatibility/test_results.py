"""Files that earlier releases had in ``results/`` are made when somebody asks for them."""

import pytest

from supcore.compat.results import write_one_source
from supcore.errors import SupError

TABLE = "dataset,target,source,size,d1\nthings,own,own,tile16,1.5\nthings,own,own_stripes,tile16,2.5\n"
BLOCKS = ["tile16, epsilon 0.01, seed 0\nValidation results\n", "tile16, epsilon 0.02, seed 0\nValidation results\n"]


@pytest.fixture
def perturbed(tmp_path):
    """Paths of the three files for all sources."""
    text = "\n".join([f"own, {BLOCKS[0]}", f"own_stripes, {BLOCKS[0]}", f"own, {BLOCKS[1]}"])
    for suffix, content in {"csv": TABLE, "txt": text, "json": "{}"}.items():
        (tmp_path / f"perturbed.{suffix}").write_text(content)
    return [str(tmp_path / f"perturbed.{suffix}") for suffix in ("csv", "txt", "json")]


def test_the_files_of_one_source_have_its_rows_alone(perturbed, tmp_path):
    files = [tmp_path / f"from-own.{suffix}" for suffix in ("csv", "txt", "json")]
    write_one_source("own", perturbed, files)
    assert files[0].read_text() == "dataset,target,source,size,d1\nthings,own,own,tile16,1.5\n"
    assert files[1].read_text() == "\n".join(BLOCKS)
    assert files[2].read_text() == "{}"


def test_a_source_without_errors_is_an_error(perturbed, tmp_path):
    with pytest.raises(SupError, match=r"perturbed\.csv: contains no metrics for SUPs of theirs"):
        write_one_source("theirs", perturbed, [tmp_path / "a", tmp_path / "b", tmp_path / "c"])
