"""Keeps other machines from the containers of an old Docker engine that we start, with firewall.sh."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from messaging import DATA

_SCRIPT = DATA / "host" / "firewall.sh"
"""Operators run it by this path after each boot."""
_INSTALLED = Path("/etc/docker/messaging-firewall.sh")


def protect() -> None:
    """Sets the rules, or sets them again. An engine is used even if that fails."""
    if os.geteuid() != 0 or shutil.which("dockerd") is None:
        return
    done = subprocess.run(["/bin/sh", _SCRIPT], capture_output=True, text=True, check=False)
    if done.returncode:
        sys.stderr.write(
            "warning: machines on your network can reach the ports that Docker publishes on 127.0.0.1, "
            f"because the firewall's rules could not be set: {done.stderr.strip()}\n"
            "Upgrade to Docker 28 or later.\n"
        )


def protect_service(root: Path = Path("/")) -> None:
    """Makes systemd set the rules before each start of the engine that we are about to install."""
    if not (root / "run/systemd/system").is_dir():
        return
    for file, text in (
        (root / _INSTALLED.relative_to("/"), _SCRIPT.read_text()),
        (
            root / "etc/systemd/system/docker.service.d/messaging-firewall.conf",
            f"[Service]\nExecStartPre=-/bin/sh {_INSTALLED}\n",
        ),
    ):
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
