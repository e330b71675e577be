"""An SSH client of a test's own, which commands find as ``ssh``: with its own key, known hosts and folder."""

import os
import subprocess
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from messaging.docker import tunnel
from tests.support import sockets

if TYPE_CHECKING:
    from collections.abc import Iterator


class Client:
    """What a user has in ``~/.ssh``."""

    def __init__(self, folder: Path) -> None:
        """Creates a key and a configuration in `folder`, the client's home."""
        self.folder = folder
        self.key = folder / "key"
        self.known_hosts = folder / "known_hosts"
        self.config = folder / "config"
        new_key(self.key)
        self.known_hosts.touch()
        self.configure()

    def configure(self, *lines: str) -> None:
        """Writes its settings anew, with these before the usual ones."""
        usual = (f"IdentityFile {self.key}", f"UserKnownHostsFile {self.known_hosts}", "IdentitiesOnly yes")
        self.config.write_text("\n".join([*lines, *usual, ""]))

    def knows(self, host: str, key: Path) -> None:
        """Adds a server's key to the known hosts."""
        with self.known_hosts.open("a") as file:
            file.write(f"{host} {public(key)}\n")


@contextmanager
def client() -> Iterator[Client]:
    """Yields a client that this process and its children use; closes its connections afterwards."""
    with sockets.short_folder() as folder, pytest.MonkeyPatch.context() as patch:
        own = Client(folder)
        command = folder / "bin" / "ssh"
        command.parent.mkdir()
        command.write_text(f'#!/bin/sh\nexec /usr/bin/ssh -F {own.config} "$@"\n')
        command.chmod(0o755)
        patch.setenv("PATH", f"{command.parent}:{os.environ['PATH']}")
        for path in Path.home().iterdir():  # other tools still need their files in the home folder
            if path.name != ".ssh":
                (folder / path.name).symlink_to(path)
        patch.setenv("HOME", str(folder))
        try:
            yield own
        finally:
            for control in (folder / tunnel.FOLDER).glob("*"):
                if not control.suffix:
                    _disconnect(control)


def _disconnect(control: Path) -> None:
    """Ends a connection. One whose server has stopped may end by itself first."""

    def accepts(request: str) -> bool:
        command = ["ssh", f"-S{control}", f"-O{request}", "any"]
        return subprocess.run(command, capture_output=True, check=False).returncode == 0

    if not accepts("exit"):
        assert not accepts("check"), f"the SSH connection at {control} is still open"


def new_key(file: Path) -> None:
    """Makes a key without a passphrase."""
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", file], check=True)


def public(key: Path) -> str:
    """A key's public half."""
    return key.with_suffix(".pub").read_text().strip()
