"""A real Mosquitto from conda-forge, as an MQTT broker that the stack does not run."""

import getpass
import socket
import subprocess
from contextlib import contextmanager

import pytest

from tests.runner import needs
from tests.support import harness

_PROGRAMS = needs.programs("mosquitto")
# As root, Mosquitto would change to a user of its own. By default, it drops what exceeds 1,000 messages.
_SETTINGS = f"""user {getpass.getuser()}
allow_anonymous true
max_queued_messages 0
queue_qos0_messages true
upgrade_outgoing_qos true
"""


@contextmanager
def running(folder, port, more=""):
    """Runs it on a port of the loopback address. `more` has further lines of its configuration."""
    if reason := needs.provide("mosquitto"):
        pytest.skip(reason)
    file = folder / "mosquitto.conf"
    file.write_text(f"{_SETTINGS}listener {port} 127.0.0.1\n{more}\n")
    command = [_PROGRAMS.parent / "sbin/mosquitto", "-c", file]
    with (folder / "mosquitto.log").open("w") as log, subprocess.Popen(command, stderr=log) as server:
        try:
            harness.wait_for(
                lambda: socket.create_connection(("127.0.0.1", port)).close() is None, "Mosquitto"
            )
            yield
        finally:
            server.kill()


def subscribe(port, *options):
    """Runs `mosquitto_sub` against any MQTT broker on the loopback address, and returns what it prints."""
    command = [_PROGRAMS / "mosquitto_sub", "-h", "127.0.0.1", "-p", str(port), *options]
    return subprocess.check_output(command, text=True)
