"""Each guarantee and each failure mode of the manual names the proofs that show it."""

import re

from tests.runner.table import ROOT, TABLE


def shards_by_row(page: str) -> dict[str, set[str]]:
    """The names in the last column of each table that ends with system tests."""
    text = (ROOT / "docs" / page).read_text()
    rows = "".join(re.findall(r"\| system test \|\n.+\n((?:\|.+\n)+)", text)).splitlines()
    assert rows
    return {row: set(re.findall(r"`(.+?)`", row.split("|")[-2])) for row in rows}


def test_each_failure_mode_names_existing_proofs() -> None:
    for row, named in shards_by_row("reference/failures.md").items():
        assert named, row
        assert named <= TABLE["proofs"].keys(), row


def test_each_guarantee_names_proofs_that_every_release_runs() -> None:
    for row, named in shards_by_row("guarantees.md").items():
        assert named, row
        assert named <= {*TABLE["release"]}, row
