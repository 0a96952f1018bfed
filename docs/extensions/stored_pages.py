"""Make the READMEs of ``reference_results/`` pages of the site, so that one link works there and in the repository."""

from pathlib import Path
from typing import Any

from mkdocs.structure.files import File


def on_files(files: Any, config: Any) -> None:
    """Add the pages, as if their folder lay in ``docs/``."""
    repository = Path(config.config_file_path).parent
    for page in sorted(repository.glob("reference_results/**/README.md")):
        files.append(File.generated(config, page.relative_to(repository).as_posix(), abs_src_path=str(page)))


def on_page_markdown(markdown: str, **_: Any) -> str:
    """Let links between the two folders follow that move."""
    return markdown.replace("](../../reference_results/", "](../reference_results/").replace("../docs/", "../")
