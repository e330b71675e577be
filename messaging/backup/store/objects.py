"""Reads and writes the objects of a bucket or folder through obstore."""

import os
import re
import secrets
import threading
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import timedelta
from functools import cache, partial
from pathlib import Path
from typing import Any

from obstore import exceptions
from obstore.store import LocalStore, S3Store

from messaging.backup.store import failures
from messaging.backup.store.errors import ConflictError, MissingError, StoreError
from messaging.backup.store.layout import RECORDS
from messaging.backup.store.location import Location
from messaging.waiting import until

UNFINISHED = "unfinished"
"""The folder of probes, and of files that are not yet on disk."""
_DRAFT = re.compile(r"[0-9a-f]{32}(#\d+)?")
_UNFINISHED_SECONDS = 3600
_REQUEST_SECONDS = 24 * 3600
"""obstore needs a limit for a whole request. A download ends much sooner if no byte arrives."""
_SHORTEST_WAIT_SECONDS = 1.0
_SLOWEST_LINE = 16 * 1024
"""Bytes a second, for all uploads together."""
_PARALLEL_UPLOADS = 9
"""Eight pieces of a round, and a joined one."""
_PARALLEL_BYTES = 8 * 1024 * 1024
"""About the most that other uploads send meanwhile."""
_SMALL_BYTES = 16 * 1024
_MOST_RETRIES = 1_000_000
"""So many that only the time limits them."""
_ENVIRONMENT = threading.Lock()


class Objects:
    """The objects under a location. Threads may share it."""

    def __init__(self, location: Location, seconds: float) -> None:
        """Contacts no server. A request is retried for `seconds` while the store is unreachable."""
        if faults := location.faults():
            raise StoreError(f"the backup store {location.to} cannot be used: {'; '.join(faults)}")
        self.location = location
        self._seconds = seconds
        self._root = None if location.is_s3 else Path(location.to).expanduser().absolute()
        self._needs_checksum = False
        self._client = cache(partial(_bucket, location, seconds))
        with self._explained("open"):
            self._bucket = self._client(0, with_checksum=False) if location.is_s3 else None

    @property
    def _store(self) -> S3Store | LocalStore:
        if self._bucket is not None:
            return self._bucket
        # A folder is never created here: a disk that is not mounted must not look like an empty store.
        if not (self._root and self._root.is_dir()):
            raise self.error("is not a folder on this machine: create or mount it, or correct the path")
        return LocalStore(self._root)

    def error(self, text: str, kind: type[StoreError] = StoreError) -> StoreError:
        """Return an error whose sentence begins with the store's name."""
        return kind(f"the backup store {self.location} {text}")

    def list(self, folder: str, after: str | None = None) -> Iterator[tuple[str, int]]:
        """Yield name and size of the objects below a folder, in any order."""
        with self._explained("list"):
            for page in self._store.list(folder, offset=after, chunk_size=1000):
                yield from ((entry["path"], entry["size"]) for entry in page)

    def get(self, name: str) -> bytes:
        """Return the content of an object."""
        with self._explained("read", name):
            return bytes(self._store.get(name).bytes())

    def has(self, name: str) -> bool:
        """Return whether an object exists."""
        with suppress(MissingError), self._explained("read", name):
            self._store.head(name)
            return True
        return False

    def put(self, name: str, data: bytes, *, create: bool = False) -> None:
        """Write an object, whole and durably. With `create`, raise a ConflictError if it exists."""
        with self._explained("write", name):
            if self._root is None:
                self._put_in_bucket(name, data, create=create)
                return
            # obstore does not sync files, so after a power cut a name could be there without its content.
            draft = f"{UNFINISHED}/{secrets.token_hex(16)}"
            self.keep_private([UNFINISHED, *Path(name).parent.parts[:1]], make=True)
            try:
                self._store.put(draft, data, use_multipart=False)
                _for_owner(self._root / draft, self._root)
                _sync(self._root / draft)
                self._store.rename(draft, name, overwrite=not create)
            finally:
                with suppress(OSError):
                    (self._root / draft).unlink()
            for folder in Path(name).parents:
                _sync(self._root / folder)

    def keep_private(self, folders: Iterable[str], *, make: bool = False) -> None:
        """Close top folders of the store to other users. The folder around them may hold other things."""
        if not (self._root and self._root.is_dir()):
            return
        for folder in map(self._root.joinpath, folders):
            if make:
                folder.mkdir(mode=0o700, exist_ok=True)
            _for_owner(folder, self._root)

    def _put_in_bucket(self, name: str, data: bytes, *, create: bool) -> None:
        def is_written() -> bool:
            client = self._client(_sending_seconds(len(data)), with_checksum=self._needs_checksum)
            try:
                client.put(name, data, mode="create" if create else "overwrite", use_multipart=False)
            except (exceptions.AlreadyExistsError, exceptions.PreconditionError):
                # obstore also says so if S3 has met another request, stored nothing, and asks for a retry.
                if self.has(name):
                    raise
                return False
            return True

        try:
            is_done = until(is_written, seconds=self._seconds, pause=0.2)
        except exceptions.BaseError as error:
            if not failures.asks_for_checksum(str(error)):
                raise
            # Only on demand, because some servers refuse the header.
            self._needs_checksum = True
            is_done = until(is_written, seconds=self._seconds, pause=0.2)
        if not is_done:
            raise self.error(f"keeps reporting a conflict for {name}, which it does not have: check its log")

    def delete(self, names: Sequence[str]) -> None:
        """Delete objects, in any order; those that are already gone do not matter."""
        with self._explained("delete"):
            if self._root is None:
                if names:
                    self._store.delete(names[0] if len(names) == 1 else names)
                return
            for name in names:
                with suppress(FileNotFoundError, exceptions.NotFoundError):
                    self._store.delete(name)

    def tidy(self) -> None:
        """Delete what killed writers left unfinished, and folders that have long been empty."""
        limit = time.time() - _UNFINISHED_SECONDS
        with self._explained("delete"):
            if self._root is None:
                entries = self._store.list(UNFINISHED).collect()
                old = [entry["path"] for entry in entries if entry["last_modified"].timestamp() < limit]
                self.delete([name for name in old if _DRAFT.fullmatch(name.removeprefix(f"{UNFINISHED}/"))])
                return
            for draft in (self._root / UNFINISHED).glob("*"):
                with suppress(FileNotFoundError):
                    if _DRAFT.fullmatch(draft.name) and draft.stat().st_mtime < limit:
                        draft.unlink()
            for folder, _, names in os.walk(self._root / RECORDS, topdown=False):
                with suppress(OSError):  # it is not empty
                    if not names and Path(folder).stat().st_mtime < limit:
                        Path(folder).rmdir()

    @contextmanager
    def _explained(self, verb: str, name: str = "") -> Iterator[None]:
        try:
            yield
        except (exceptions.AlreadyExistsError, exceptions.PreconditionError):
            raise self.error(f"already has {name}", ConflictError) from None
        except (exceptions.BaseError, OSError, ValueError) as error:
            number = error.errno if isinstance(error, OSError) else None
            text = f"os error {number}: {error}" if number else str(error)
            is_missing = isinstance(error, FileNotFoundError | exceptions.NotFoundError)
            if is_missing and verb == "read" and "NoSuchBucket" not in text:
                raise self.error(f"lacks {name}", MissingError) from None
            raise self.error(*failures.cause(self.location, verb, text)) from None


def _sending_seconds(size: int) -> float:
    """Return how long an upload may take on the slowest line, which it shares with the others.

    obstore's wait for an answer begins with the first byte that it sends, and it reports no progress. On
    Linux, its connections end sooner, when the server has taken no byte for 30 s (TCP_USER_TIMEOUT).
    """
    if size <= _SMALL_BYTES:
        return 0
    rounded = 1 << (size - 1).bit_length()  # each limit needs a client of its own
    return min(rounded * _PARALLEL_UPLOADS, rounded + _PARALLEL_BYTES) / _SLOWEST_LINE


def _bucket(location: Location, seconds: float, sending_seconds: float, *, with_checksum: bool) -> S3Store:
    region = location.region or "us-east-1"
    client: Any = {
        "allow_http": location.endpoint.startswith("http://"),
        "connect_timeout": timedelta(seconds=min(max(seconds, 1), 5)),
        "read_timeout": timedelta(seconds=max(seconds, _SHORTEST_WAIT_SECONDS) + sending_seconds),
        "timeout": timedelta(seconds=_REQUEST_SECONDS),
    }
    if location.authority:
        client["root_certificate"] = location.authority.encode()
    temporary: Any = {"session_token": location.token} if location.token else {}
    checksum: Any = {"checksum_algorithm": "SHA256"} if with_checksum else {}
    with _without_amazon_variables():
        return S3Store(
            location.bucket,
            prefix=location.prefix or None,
            endpoint=location.endpoint.rstrip("/") or f"https://s3.{region}.amazonaws.com",
            region=region,
            # Without keys, obstore would ask the cloud's metadata service for some.
            access_key_id=location.access_key,
            secret_access_key=location.secret,
            **temporary,
            **checksum,
            client_options=client,
            retry_config={
                "max_retries": _MOST_RETRIES,
                "retry_timeout": timedelta(seconds=seconds),
                "backoff": {
                    "init_backoff": timedelta(seconds=0.1),
                    "max_backoff": timedelta(seconds=2),
                    "base": 2,
                },
            },
        )


@contextmanager
def _without_amazon_variables() -> Iterator[None]:
    """Hide the variables that obstore reads: the endpoint or token of Pulumi's backend would win."""
    with _ENVIRONMENT:
        hidden = {name: os.environ.pop(name) for name in [*os.environ] if name.startswith("AWS_")}
        try:
            yield
        finally:
            os.environ.update(hidden)


def _for_owner(path: Path, root: Path) -> None:
    """Leave a path to the store's owner alone, as whom the service runs, even if root has written it."""
    # The folder's owner could replace the path with a link, to have root change another file.
    with suppress(OSError):  # it is missing, or its file system has no modes
        descriptor = os.open(path, os.O_RDONLY | os.O_NOFOLLOW)
        try:
            found = os.fstat(descriptor)
            owner = root.stat()
            if found.st_mode & 0o077:
                os.fchmod(descriptor, found.st_mode & 0o700)
            if found.st_uid == os.geteuid() == 0 != owner.st_uid:
                os.fchown(descriptor, owner.st_uid, owner.st_gid)
        finally:
            os.close(descriptor)


def _sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
