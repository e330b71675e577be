"""`.ci/run` runs the tests and the proofs that it is asked for, and GitHub accepts the workflows."""

import os
import shutil
import subprocess

import pytest
import yaml

from tests.support.harness import ROOT, needs


@needs("actionlint")
def test_actionlint_accepts_all_workflows():
    done = subprocess.run(["actionlint"], cwd=ROOT, capture_output=True, text=True, check=False)

    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize(
    "file",
    sorted([*ROOT.glob(".github/workflows/*.yml"), *ROOT.glob("messaging/project/workflows/*.yml")]),
    ids=lambda file: file.name,
)
def test_secrets_come_from_an_environment_and_go_to_no_pushed_branch(file):
    workflow = yaml.safe_load(file.read_text())
    events = workflow[True]  # YAML reads `on` as a boolean
    runs_branches = any(event.startswith("pull_request") for event in events) or (
        "push" in events and (events["push"] or {}).get("branches") != ["main"]
    )

    assert "secrets." not in str(workflow.get("env"))
    for name, job in workflow["jobs"].items():
        if "secrets." in str(job):
            assert ("environment" in job, runs_branches) == (True, False), name


PROOFS = "python -m tests.runner gate --changed v1"
LINT = "make --assume-old=test-host lint-node"
CALLS = [
    "make check",
    "make site",
    "make tools",
    "make test",
    "python -m tests.runner ci",
    LINT,
    "preview",
    PROOFS,
]


def run_gate(folder, script):
    """Runs `.ci/run` with programs that print their call, which is in `$call`, and then run this script."""
    program = f'#!/bin/sh\ncall="$(basename "$0") $*"\ncall=${{call%% prod *}}\necho "$call"\n{script}\n'
    for name in ("bin/make", "bin/python", ".ci/preview", ".venv/bin/python"):
        (folder / name).parent.mkdir(exist_ok=True, parents=True)
        (folder / name).write_text(program)
        (folder / name).chmod(0o755)
    shutil.copy(ROOT / ".ci" / "run", folder / ".ci")
    (folder / ".site.yaml").write_text("imageSource: registry\n")
    path = f"{folder / 'bin'}:{os.environ['PATH']}"
    variables = {"PATH": path, "PYTHON": "python", "HOME": str(folder), "BASE": "v1"}
    return subprocess.run(
        [folder / ".ci" / "run"], env=variables, text=True, capture_output=True, check=False, timeout=60
    )


@needs("bash")
@pytest.mark.parametrize("failing", CALLS)
def test_ci_run_fails_with_any_phase_and_shows_the_output_of_all_that_began(tmp_path, failing):
    done = run_gate(tmp_path, f'echo "$call" >>began\n[ "$call" != "{failing}" ]')

    assert done.returncode == 1, done.stdout + done.stderr
    shown = [line for line in done.stdout.splitlines() if line in CALLS]
    assert failing in shown
    assert sorted(shown) == sorted(
        line for line in (tmp_path / "began").read_text().splitlines() if line in CALLS
    )
    assert (PROOFS in shown) == (failing in {LINT, "preview", PROOFS}), "it stops at a failure"


@needs("bash")
@pytest.mark.parametrize(("first", "second"), [("make check", "make tools"), (LINT, PROOFS)])
def test_ci_run_passes_after_all_phases_of_which_some_run_at_the_same_time(tmp_path, first, second):
    os.mkfifo(tmp_path / "meeting")

    done = run_gate(tmp_path, f'case $call in "{first}") cat meeting;; "{second}") echo >meeting;; esac')

    assert done.returncode == 0, done.stdout + done.stderr
    assert sorted(line for line in done.stdout.splitlines() if line in CALLS) == sorted(CALLS)
