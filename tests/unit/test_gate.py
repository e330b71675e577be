"""The gate: which changes run production's tests, and that GitHub accepts the workflows."""

import os
import shutil
import subprocess

import pytest

from tests.support.harness import ROOT, needs


@needs("actionlint")
def test_actionlint_accepts_all_workflows():
    done = subprocess.run(["actionlint"], cwd=ROOT, capture_output=True, text=True, check=False)

    assert done.returncode == 0, done.stdout + done.stderr


@needs("git", "bash")
@pytest.mark.parametrize(
    ("files", "reaches_brokers"),
    [
        (["messaging/security/certificates.py"], True),
        (["docs/cli.md", "monitoring/agent.yaml"], True),
        (["requirements.lock"], True),
        (["a-new-folder/file"], True),
        (["README.md", "docs/platform.svg", "tests/unit/test_naming.py", "clients/node/src/index.ts"], False),
        ([], False),
    ],
)
def test_production_is_tested_unless_a_change_cannot_reach_a_broker(tmp_path, files, reaches_brokers):
    for name in ("bin/make", "bin/python", ".ci/preview"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(f'#!/bin/sh\necho {name} "$@"\n')
        (tmp_path / name).chmod(0o755)
    shutil.copy(ROOT / ".ci" / "run", tmp_path / ".ci")
    (tmp_path / ".site.yaml").write_text("imageSource: registry\n")
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.org", "-C", tmp_path]
    subprocess.run([*git, "init", "--quiet"], check=True)
    for changed in ([], files):
        for name in changed:
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).touch()
        subprocess.run([*git, "add", "--all"], check=True)
        subprocess.run([*git, "commit", "--quiet", "--allow-empty", "--message", "A change"], check=True)
    environment = {
        "PATH": f"{tmp_path / 'bin'}:{os.environ['PATH']}",
        "PYTHON": "python",
        "HOME": str(tmp_path),
    }

    printed = subprocess.check_output([tmp_path / ".ci" / "run"], env=environment, text=True)

    assert "make test\n" in printed
    assert ("make test-production" in printed) == reaches_brokers
    assert ("make test-long ONLY=last_release" in printed) == reaches_brokers
