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


@needs("bash")
@pytest.mark.parametrize(
    "failing",
    [
        "",
        "make test",
        "make lint-node",
        "python -m tests.runner ci",
        "python -m tests.runner gate --changed v1",
    ],
)
def test_ci_run_fails_if_lint_tests_or_proofs_fail(tmp_path, failing):
    script = f'#!/bin/sh\ncall="$(basename "$0") $*"\necho "$call"\n[ "$call" != "{failing}" ]\n'
    for name in ("bin/make", "bin/python", ".ci/preview", ".venv/bin/python"):
        (tmp_path / name).parent.mkdir(exist_ok=True, parents=True)
        (tmp_path / name).write_text(script)
        (tmp_path / name).chmod(0o755)
    shutil.copy(ROOT / ".ci" / "run", tmp_path / ".ci")
    (tmp_path / ".site.yaml").write_text("imageSource: registry\n")
    path = f"{tmp_path / 'bin'}:{os.environ['PATH']}"
    environment = {"PATH": path, "PYTHON": "python", "HOME": str(tmp_path), "BASE": "v1"}

    done = subprocess.run(
        [tmp_path / ".ci" / "run"], env=environment, text=True, capture_output=True, check=False
    )

    assert done.returncode == bool(failing), done.stdout + done.stderr
    calls = [line for line in done.stdout.splitlines() if not line.startswith("==")]
    assert calls[-1] == (failing or "python -m tests.runner gate --changed v1"), "it stops at a failure"
