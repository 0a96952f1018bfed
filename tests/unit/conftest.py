"""The published numbers, which reports and studies set beside ours, and killing a job at a certain step."""

from pathlib import Path

import pytest

from supcore.reporting.reproduction.published import load_published
from supcore.studies import make_study


@pytest.fixture(scope="session")
def published():
    return load_published(Path(__file__).parents[2] / "resources/published")


@pytest.fixture(scope="session")
def transfer_table(published, tmp_path_factory):
    """Makes the transfer table of records, as the workflow does."""

    def make(records, seed=0):
        file = tmp_path_factory.mktemp("records") / "records.csv"
        records.to_csv(file, index=False)
        return make_study("transfer", {}).table([file], {}, published, seed)

    return make


class KilledError(Exception):
    """Stands for a kill."""


@pytest.fixture(scope="session")
def kill_after():
    """Runs a job that ends once it reports this step or a later one, as if it was killed; returns what it reported."""

    def run(last, job, *arguments, **options):
        steps = []

        def progress(step, row):
            steps.append(step)
            if step >= last:
                raise KilledError

        with pytest.raises(KilledError):
            job(*arguments, progress=progress, **options)
        return steps

    return run
