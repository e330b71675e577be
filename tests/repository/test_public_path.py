"""The steps and the report of `make public`, with fake commands that only record their arguments."""

import os
import re
import shutil
import subprocess

import pytest

from tests.support.harness import ROOT

NOTING = """#!/bin/sh
echo "$(basename "$0") $*" >> "$NOTES"
case "$*" in *consume*) echo 21.5 ;; esac
case "$(basename "$0") $*" in "$BROKEN"*) echo "it is broken"; exit 1 ;; esac
"""
MAKEFILE = """
ready:
\t@mkdir -p .venv/bin $$PULUMI_HOME/plugins/resource-docker-v1 $$PULUMI_HOME/plugins/resource-kafka-v1
\t@for name in make pulumi messaging pytest; do cp noting .venv/bin/$$name; done
up destroy parity:
\t@.venv/bin/make $@
"""


@pytest.fixture
def run(tmp_path):
    """Runs `.ci/public` with one broken command; returns the process, the calls and each step's result."""
    for tool in ("git", "make"):
        if not shutil.which(tool):
            pytest.skip(f"there is no {tool}")
    root = tmp_path / "checkout"
    commands = tmp_path / "bin"
    notes = tmp_path / "notes"
    (root / ".ci").mkdir(parents=True)
    commands.mkdir()
    shutil.copy(ROOT / ".ci" / "public", root / ".ci")
    for file, text in {
        root / "Makefile": MAKEFILE,
        root / "noting": NOTING,
        root / ".ci" / "preview": NOTING,
        commands / "docker": NOTING,
    }.items():
        file.write_text(text)
        file.chmod(0o755)
    git = ("git", "-c", "user.name=test", "-c", "user.email=test@example.org", "-C", root)
    for command in (["init", "--quiet"], ["add", "."], ["commit", "--quiet", "--message", "All"]):
        subprocess.run([*git, *command], check=True)

    def run_public(broken="nothing"):
        (tmp_path / "scratch").mkdir()
        variables = {
            "PATH": f"{commands}{os.pathsep}{os.environ['PATH']}",
            "TMPDIR": str(tmp_path / "scratch"),
            "NOTES": str(notes),
            "BROKEN": broken,
        }
        done = subprocess.run(
            [root / ".ci" / "public"], env=os.environ | variables, capture_output=True, text=True, check=False
        )
        report = (root / "build" / "public" / "report.md").read_text()
        results = dict(re.findall(r"^\| (\w+) \| (passed|FAILED) \|", report, re.MULTILINE))
        return done, notes.read_text().splitlines(), results

    return run_public


def test_every_step_is_reported_and_nothing_is_left(run, tmp_path):
    done, calls, results = run()

    assert done.returncode == 0, done.stdout + done.stderr
    assert list(results) == [
        *(
            "ready",
            "plugins",
            "preview",
            "contract",
            "schemas",
            "updates",
            "guards",
            "mqtt",
            "ui",
            "up",
            "health",
            "message",
            "upgrade",
            "unchanged",
            "parity",
            "destroy",
        )
    ]
    assert {*results.values()} == {"passed"}
    assert calls.index("make up") < calls.index("make destroy")
    assert list((tmp_path / "scratch").iterdir()) == []


@pytest.mark.parametrize(
    ("broken", "step"), [("make up", "up"), ("messaging upgrade", "upgrade"), ("pytest", "schemas")]
)
def test_failed_step_shows_its_output_and_the_platform_is_still_destroyed(run, broken, step):
    done, calls, results = run(broken)

    assert done.returncode == 1
    assert results[step] == "FAILED"
    assert "it is broken" in done.stdout
    assert (calls[-3], results["destroy"]) == ("make destroy", "passed")


def test_failed_destroy_keeps_the_state_and_names_its_folder(run, tmp_path):
    done, _, results = run("make destroy")

    assert done.returncode == 1
    assert results["destroy"] == "FAILED"
    (scratch,) = (tmp_path / "scratch").iterdir()
    assert str(scratch) in done.stdout
