"""`make up` in a terminal, with the real CLI: a new stack's passphrase is asked for once, and never empty."""

import os
import pty
import select
import shutil
import subprocess
import sys
from contextlib import suppress

import pytest

from messaging.plugins.cli import find
from tests.support.harness import ROOT

pytestmark = pytest.mark.skipif(not find.DECIDED.exists(), reason="takes the Pulumi CLI: make tools")
STORE_A_SECRET = ("config", "set", "--secret", "word", "of a test")


@pytest.fixture
def project(tmp_path):
    (tmp_path / "Pulumi.yaml").write_text("name: messaging\nruntime: python\n")
    shutil.copy(ROOT / "Pulumi.prod.yaml", tmp_path)
    return tmp_path


def in_terminal(project, answers, words=STORE_A_SECRET):
    """Answers each question in turn; returns the exit code and what the terminal has shown."""
    environment = {"PATH": os.environ["PATH"], "HOME": str(project), "TERM": "dumb"}
    command = [sys.executable, "-m", "messaging.wrapper.stack", "prod", *words]
    ours, theirs = pty.openpty()
    streams = dict.fromkeys(("stdin", "stdout", "stderr"), theirs)
    shown = ""
    with subprocess.Popen(command, cwd=project, env=environment, start_new_session=True, **streams) as run:
        os.close(theirs)
        with suppress(OSError):  # the command has ended
            while select.select([ours], [], [], 60)[0] and (text := os.read(ours, 4096)):
                shown += text.decode(errors="replace")
                if shown.endswith(": ") and answers:
                    os.write(ours, f"{answers.pop(0)}\n".encode())
        os.close(ours)
    return run.returncode, shown


def test_the_first_operator_chooses_the_passphrase_and_the_second_enters_it_once(project):
    code, shown = in_terminal(project, ["", "a long phrase", "a typo", "a long phrase", "a long phrase"])

    assert code == 0, shown
    assert "must not be empty" in shown
    assert "differ" in shown
    assert "a long phrase" not in shown
    assert "secure:" in (project / "Pulumi.prod.yaml").read_text()

    shutil.rmtree(project / ".pulumi")
    code, shown = in_terminal(project, ["a long phrase"])

    assert code == 0, shown
    assert shown.count("passphrase") == 1

    code, shown = in_terminal(project, ["a wrong phrase"], ("up", "--yes"))

    assert code
    assert "incorrect passphrase" in shown
    assert "incorrect passphrase" in (project / "build/up-prod.log").read_text()
