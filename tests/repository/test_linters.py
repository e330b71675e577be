"""Which files `make check` gives to shellcheck and to `go vet`."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


@pytest.fixture
def check(tmp_path):
    """Runs a script of .ci in a repository that has nothing but the two linters."""
    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    (tmp_path / ".ci").mkdir()
    for name in ("lint-shell", "vet", "vetted"):
        shutil.copy(ROOT / ".ci" / name, tmp_path / ".ci")
    (tmp_path / "new.sh").write_text("#!/bin/sh\n")
    (tmp_path / ".venv").symlink_to(ROOT / ".venv")
    return lambda name: subprocess.run([tmp_path / ".ci" / name], capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    ("name", "top"), [("a b.sh", "# shellcheck shell=sh"), ("run", "#!/usr/bin/env bash")]
)
def test_a_new_script_is_checked_without_being_listed(check, tmp_path, name, top):
    (tmp_path / "page.md").write_text("An example:\n#!/bin/sh\nrm $1\n")
    assert check("lint-shell").returncode == 0
    (tmp_path / name).write_text(f"{top}\nrm $1\n")
    done = check("lint-shell")
    assert done.returncode != 0
    assert "SC2086" in done.stdout


def test_go_code_is_vetted_again_after_each_change_until_it_passes(check, tmp_path, monkeypatch):
    code = tmp_path / "messaging/plugins/cli/host/main.go"
    code.parent.mkdir(parents=True)
    # The real one would first compile Go's runtime.
    (tmp_path / "go").write_text(f'#!/bin/sh\necho "called $1"\ngrep -q good {code}\n')
    (tmp_path / "go").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)

    def vet(text):
        code.write_text(text)
        done = check("vet")
        return "called vet" in done.stdout, done.returncode

    results = [vet(text) for text in ("good", "good", "bad", "bad", "good again")]
    assert results == [(True, 0), (False, 0), (True, 1), (True, 1), (True, 0)]
