"""The file of a backup: an ordinary tar whose last member has the checksums of all others.

While it is written it is called ``FILE.partial``. An interrupted backup keeps its complete members, and the
next run continues after them.
"""

import hashlib
import io
import json
import os
import tarfile
from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from messaging.backup.contents import SKIP_DAMAGED
from messaging.errors import MessagingError
from messaging.texts.documents import DocumentLimitError, load_json
from messaging.texts.text import shell_word

CHECKSUMS = "checksums.json"
RECORDS = "records"
MAX_DOCUMENT_BYTES = 128 * 1024 * 1024
"""Limit of a JSON member."""
MAX_DOCUMENT_VALUES = 10_000_000
"""Limit of the commas and brackets in a JSON member: each value takes far more memory than its text."""
MAX_MEMBER_BYTES = 512 * 1024 * 1024
_DEPTH = 16
_BLOCK = 512


class ArchiveError(MessagingError):
    """The file is not a backup, or has changed since it was written."""


def _check_size(name: str, size: int) -> None:
    limit = MAX_DOCUMENT_BYTES if name.endswith(".json") else MAX_MEMBER_BYTES
    if size > limit:
        raise ArchiveError(f"{name} of the backup has {size:,} bytes, above the limit of {limit >> 20} MiB")


def _check_values(name: str, data: bytes) -> None:
    if sum(map(data.count, (b",", b"[", b"{"))) > MAX_DOCUMENT_VALUES:
        raise ArchiveError(f"{name} of the backup is above the limit of {MAX_DOCUMENT_VALUES:,} values")


def _document(name: str, data: bytes) -> Any:
    _check_values(name, data)
    try:
        return load_json(data, depth=_DEPTH)
    except DocumentLimitError as error:
        raise ArchiveError(f"{name} of the backup: {error}") from None
    except ValueError as error:
        raise ArchiveError(f"{name} of the backup is not JSON: {error}") from None


class ArchiveWriter:
    """A backup that is being written."""

    def __init__(self, file: Path) -> None:
        """Continues an interrupted backup if there is one; `file` is the name of the finished backup."""
        self._file = file
        self._partial = file.with_name(f"{file.name}.partial")
        self._checksums: dict[str, str] = {}
        self.documents: dict[str, Any] = {}
        """The JSON members that are already written, by name."""
        end = self._read() if self._partial.exists() else 0
        self._stream = os.fdopen(os.open(self._partial, os.O_RDWR | os.O_CREAT, 0o600), "r+b")
        self._stream.truncate(end)
        self._stream.seek(end)
        self._tar = tarfile.open(fileobj=self._stream, mode="w", format=tarfile.PAX_FORMAT)  # noqa: SIM115 - closed below

    @property
    def names(self) -> tuple[str, ...]:
        """The members that are already written."""
        return tuple(self._checksums)

    def add(self, name: str, content: bytes | dict[str, Any] | list[Any]) -> None:
        """Adds a member."""
        data = content if isinstance(content, bytes) else json.dumps(content, indent=1).encode()
        _check_size(name, len(data))  # a restore would refuse it
        if not isinstance(content, bytes):
            _check_values(name, data)
            self.documents[name] = content
        member = tarfile.TarInfo(name)
        member.size = len(data)
        member.mode = 0o600
        self._tar.addfile(member, io.BytesIO(data))
        self._checksums[name] = hashlib.sha256(data).hexdigest()

    def complete(self) -> None:
        """Adds the checksums and renames the file to its final name."""
        self.add(CHECKSUMS, dict(self._checksums))
        self._tar.close()
        self._stream.flush()
        os.fsync(self._stream.fileno())
        self._stream.close()
        self._partial.replace(self._file)

    def close(self) -> None:
        """Closes the file; the next run continues it."""
        self._stream.close()

    def _read(self) -> int:
        """Reads the complete members; returns the offset where the last of them ends."""
        end = 0
        size = self._partial.stat().st_size
        # If the last member is cut off, those before it are complete.
        with suppress(tarfile.TarError, ValueError), tarfile.open(self._partial, "r:") as tar:
            for member in tar:
                member_end = member.offset_data + -(-member.size // _BLOCK) * _BLOCK
                if member_end > size or member.name == CHECKSUMS:
                    break
                _check_size(member.name, member.size)
                stream = tar.extractfile(member)
                data = stream.read() if stream else b""
                self._checksums[member.name] = hashlib.sha256(data).hexdigest()
                if member.name.endswith(".json"):
                    self.documents[member.name] = _document(member.name, data)
                end = member_end
        return end


class ArchiveReader:
    """A finished backup."""

    def __init__(self, file: Path, *, skips_damaged: bool = False) -> None:
        """Opens the file and compares it with its checksums. With `skips_damaged`, its records may differ."""
        self.skips_damaged = skips_damaged
        self.damaged: set[str] = set()
        """The members with records that have changed."""
        if not file.exists() and file.with_name(f"{file.name}.partial").exists():
            raise ArchiveError(
                f"{file} is not complete: its backup was interrupted. Run the same command again"
            )
        if file.is_dir():
            raise ArchiveError(
                f"{file} is a folder, not an archive. Check a store with "
                f"`messaging backup verify {shell_word(str(file), 'FOLDER')}`"
            )
        try:
            self._tar = tarfile.open(file, "r:")  # noqa: SIM115 - the caller closes it
        except (OSError, tarfile.TarError) as error:
            raise ArchiveError(f"{file} is not a readable backup: {error}") from None
        try:
            fault = self._fault()
        except ArchiveError as error:
            fault = f"cannot be read: {error}"
        if fault:
            self._tar.close()
            raise ArchiveError(f"{file} {fault}")

    def _fault(self) -> str:
        """Return what is wrong with the file; empty if it is unchanged."""
        try:
            self._members = {member.name: member for member in self._tar}
            checksums = self.document(CHECKSUMS)
        except (tarfile.TarError, KeyError, ValueError):
            return "is not a complete backup: it was cut, or is something else"
        if not isinstance(checksums, dict) or checksums.keys() != self._members.keys() - {CHECKSUMS}:
            return "is not as it was written: members are missing, or were added"
        for name, checksum in checksums.items():
            if not self._members[name].isreg() or self._members[name].issparse():
                return f"is not as it was written: {name} is not a plain file"
            if hashlib.sha256(self.read(name)).hexdigest() != checksum:
                if not name.startswith(f"{RECORDS}/"):
                    return f"is not as it was written: {name} has changed"
                if not self.skips_damaged:
                    return f"is not as it was written: {name} has changed. {SKIP_DAMAGED}"
                self.damaged.add(name)
        return ""

    def read(self, name: str) -> bytes:
        """Return the content of a member."""
        _check_size(name, self._members[name].size)
        stream = self._tar.extractfile(self._members[name])
        return stream.read() if stream else b""

    def document(self, name: str, default: Any = None) -> Any:
        """Return the content of a JSON member, or the default if an earlier release did not write it."""
        if name in self._members:
            return _document(name, self.read(name))
        if default is None:
            raise ArchiveError(f"the backup has no {name}: it was cut, or is something else")
        return default

    @property
    def members(self) -> Collection[str]:
        """The names of all members."""
        return self._members.keys()

    def size(self, name: str) -> int:
        """Bytes of a member."""
        return self._members[name].size

    def names(self, folder: str) -> Iterator[str]:
        """Return the members in a folder, in the order in which they were written."""
        return (name for name in self._members if name.startswith(f"{folder}/"))

    def close(self) -> None:
        """Closes the file."""
        self._tar.close()
