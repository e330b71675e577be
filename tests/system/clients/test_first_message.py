"""The first programs of docs/clients.md run as printed, with addresses from the environment."""

import re
import signal
import subprocess
import sys

import pytest

from tests.support import harness
from tests.support.course import build_node_client

MANUAL = (harness.ROOT / "docs" / "clients.md").read_text()
COMMANDS = {"python": [sys.executable], "js": ["node"]}


@harness.needs("node", "npm")
@pytest.mark.parametrize("language", COMMANDS)
def test_the_first_program_of_the_manual_writes_and_reads(platform, tmp_path, language):
    if language == "js":
        build_node_client()
        package = tmp_path / "node_modules" / "iot-platform-messaging"
        package.parent.mkdir()
        package.symlink_to(harness.ROOT / "clients" / "node")
    program = tmp_path / f"first.{language}"
    program.write_text(re.search(rf"(?s)```{language}\n(.+?)```", MANUAL)[1])
    output = tmp_path / "output"
    shell = f'{platform.command("messaging", "client-config", "--for", "env").out}\nexec "$@"'

    with (
        output.open("w") as opened,
        subprocess.Popen(
            ["sh", "-euc", shell, "sh", *COMMANDS[language], program],
            stdout=opened,
            stderr=opened,
            cwd=tmp_path,
        ) as running,
    ):
        try:
            harness.wait_for(lambda: "21.5" in output.read_text(), f"a reading in {output}")
        finally:
            running.send_signal(signal.SIGINT)
    assert running.returncode == 0, output.read_text()
