"""The folder with the devices' keys and certificates, from which people set their devices up."""

import fcntl
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from messaging.errors import CommandError
from messaging.texts.text import read_bytes, root_cause

AUTHORITY_FILE = "authority.pem"


class KeyFolder:
    """Has ``NAME.key`` and ``NAME.pem`` for each device, and the certificate of their one authority."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def key_file(self, name: str) -> Path:
        """Returns the file of a device's key."""
        return self.path / f"{name}.key"

    def certificate_file(self, name: str) -> Path:
        """Returns the file of a device's certificate."""
        return self.path / f"{name}.pem"

    def read(self, file: Path) -> bytes | None:
        """Returns a file's content; None if it is not there."""
        try:
            return read_bytes(file)
        except FileNotFoundError:
            return None
        except (OSError, ValueError) as error:
            raise CommandError(f"nothing was changed: cannot read {file}: {root_cause(error)}") from None

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Creates the folder, and waits until no other command works in it."""
        with self._explained():
            is_new = not self.path.exists() or not any(self.path.iterdir())
            self.path.mkdir(mode=0o700, parents=True, exist_ok=True)
            descriptor = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX)
            if not (ignored := self.path / ".gitignore").exists():
                self.write({ignored: "*\n" if is_new else "*.key\n"})
            yield
        finally:
            os.close(descriptor)

    def write(self, files: Mapping[Path, str]) -> None:
        """Replaces files that only their owner can read. No kill or power failure leaves one in part."""
        if not files:
            return
        with self._explained():
            for file, text in files.items():
                file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
                descriptor = os.open(_draft(file), os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
                with os.fdopen(descriptor, "w", encoding="ascii") as stream:
                    stream.write(text)
                    stream.flush()
                    os.fsync(descriptor)
                _draft(file).replace(file)

    @contextmanager
    def _explained(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            raise CommandError(
                f"cannot write {error.filename or self.path}: {root_cause(error)}. Remove the cause or "
                "choose another --output-folder, and run the command again"
            ) from None


def _draft(file: Path) -> Path:
    return file.with_name(f".{file.name}.new")
