"""A signal or a closed pipe lets Pulumi end in good order."""

import os
import signal
import subprocess
import sys

import pytest

from tests.support.harness import ROOT

PULUMI = """\
#!/bin/sh
trap 'kill -9 $!; echo cancelling >&2; read -r _ <"$0.gate"; rm "$0.lock"; exit 1' INT TERM
touch "$0.lock"
sleep 60 &
echo running >&2
wait
"""
"""Removes its lock after a signal, once the test has opened the gate."""
COMMAND = (
    "import sys; from messaging.stack import pulumi_cli as p; sys.executable = sys.argv[1]; p.run(shown=True)"
)
PRINTING = """\
import os
from messaging.wrapper import closed_pipes
closed_pipes.relay_output()
os.execv("/bin/sh", ["sh", "-c", "echo first; read -r _; head -c 1000000 /dev/zero"])
"""


@pytest.mark.parametrize(
    ("number", "send"), [(signal.SIGINT, os.killpg), (signal.SIGTERM, os.kill)], ids=["ctrl-c", "sigterm"]
)
def test_a_signal_ends_a_command_only_after_pulumi_has_removed_its_lock(tmp_path, number, send):
    script = tmp_path / "pulumi"
    script.write_text(PULUMI)
    script.chmod(0o755)
    os.mkfifo(tmp_path / "pulumi.gate")
    arguments = [
        sys.executable,
        "-c",
        f"import signal as s; s.signal(2, s.default_int_handler); {COMMAND}",
        script,
    ]

    with subprocess.Popen(
        arguments, cwd=ROOT, stderr=subprocess.PIPE, text=True, start_new_session=True
    ) as run:
        assert run.stderr.readline() == "running\n"
        send(run.pid, number)
        assert "cancelling\n" in iter(run.stderr.readline, "")
        with pytest.raises(subprocess.TimeoutExpired):
            run.wait(0.5)  # longer than Python waits before it kills a child
        (tmp_path / "pulumi.gate").write_text("\n")
        run.communicate()

    assert run.returncode == -number
    assert not (tmp_path / "pulumi.lock").exists()


def test_a_program_behind_the_relay_outlives_the_reader_of_its_output():
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", PRINTING], cwd=ROOT, **pipes) as run:
        assert run.stdout.readline() == b"first\n"
        run.stdout.close()
        run.stdin.close()

        assert run.wait() == 0
