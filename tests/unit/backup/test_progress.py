"""What a restore and an update say while they run."""

import sys

import pytest

from messaging.backup.restore import progress
from messaging.operations.recovery import restoring
from messaging.stack.pulumi_cli import PulumiError
from tests.support import backups


def test_the_rate_leaves_out_what_an_earlier_run_has_written():
    counter = progress.Progress(1_000_000, iter([0, 10]).__next__)
    counter.skip(390_000)
    counter.add(10_000)

    assert counter.report() == "400,000 of 1,000,000 messages (40 %), 1,000 a second, about 10 min left"


def test_a_restore_that_stands_still_says_so():
    counter = progress.Progress(10, iter(range(0, 100, 10)).__next__)
    counter.add(5)

    assert [counter.report() for _ in range(7)][-1] == "5 of 10 messages (50 %), none in the last 60 s"


def test_an_update_names_what_it_waits_for_and_keeps_its_errors(tmp_path, monkeypatch):
    seen = tmp_path / "seen"
    (tmp_path / "pulumi").write_text(f"""#!/bin/sh
echo ' +  messaging:index:KafkaCluster kafka creating (0s) '
echo ' +  docker:index:Volume data creating (0s) '
echo ' +  docker:index:Volume data created (0.1s) '
echo ' +  docker:index:Container kafka-1 creating (0s) '
until [ -e {seen} ]; do sleep 0.01; done
printf 'Diagnostics:\\nno memory\\n'; echo 'update failed' >&2; exit 1
""")
    (tmp_path / "pulumi").chmod(0o700)
    monkeypatch.setattr(sys, "executable", str(tmp_path / "python"))
    monkeypatch.setattr(progress, "EVERY_SECONDS", 0.01)

    with (
        backups.progress(lambda line: line.endswith("1 resource done, waiting for kafka-1") and seen.touch()),
        pytest.raises(PulumiError, match="no memory\nupdate failed"),
    ):
        restoring.deploy("dev")
