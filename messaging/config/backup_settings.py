"""The section ``backup``: where the continuous backup goes, how often, and how long it is kept.

The program and the command line read it alike, so that a restore finds the store before the first update.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path, PurePosixPath
from typing import Any

from messaging.config.existing_cluster import certificate_file
from messaging.config.fields import Fields, Section
from messaging.config.keys import S3
from messaging.conventions.history import HistoryStore
from messaging.texts.phrases import phrase, set_secret, stack_key

SECRET = "backupSecret"  # noqa: S105 - the name of the key
_S3_KEYS = ("endpoint", "region", "authority", "accessKey")
_LEAST_EVERY_SECONDS = 5
_BEHIND_SECONDS, _BEHIND_ROUNDS = 600, 3
"""The default of ``behind`` is the longer of this time and this many rounds."""


@dataclass(frozen=True, kw_only=True, slots=True)
class StoreAccess:
    """The address of a backup's store, and the login for it."""

    to: str
    """``s3://BUCKET/PREFIX``, or an absolute folder of the service's host. It never ends with a slash."""
    endpoint: str = ""
    """Empty for Amazon's S3."""
    region: str = ""
    authority: str = ""
    """The certificate authority of the endpoint, as PEM; empty for those that the system trusts."""
    access_key: str = ""
    secret: str = field(default="", repr=False)

    @property
    def is_folder(self) -> bool:
        """Whether the store is a folder instead of a bucket."""
        return not self.to.startswith(S3)


@dataclass(frozen=True, kw_only=True, slots=True)
class BackupSettings:
    """The settings of a stack's continuous backup."""

    store: StoreAccess
    every_seconds: int
    keep_seconds: int
    behind_seconds: int
    memory_mib: int
    host: str = ""
    """The name of the host on which the service runs; empty for the first host."""
    history: tuple[HistoryStore, ...] = ()
    """The stores in which recoveries have left older messages. It comes from ``messaging:recovered``."""


def read_backup(section: Section, secret: str, config: Fields, root: Path) -> BackupSettings | None:
    """Read ``backup`` and :data:`SECRET`; None for a stack without a continuous backup.

    The secret may stand alone: it also serves a restore into a stack that has no backup yet.
    """
    if not section["to"]:
        given = config.section("backup")
        if not given.has_value("to") and any(given.has_value(name) for name in given.names()):
            config.fault("backup.to", f"is missing. Name the store: {S3}BUCKET/PREFIX, or an absolute folder")
        return None
    every = section["every"]
    keep = section["keep"]
    behind = section["behind"] or max(_BEHIND_SECONDS, _BEHIND_ROUNDS * every)
    if every < _LEAST_EVERY_SECONDS:
        config.fault("backup.every", f"is {every}s. It must be at least {_LEAST_EVERY_SECONDS}s")
    for name, seconds in (("keep", keep), ("behind", behind)):
        if seconds <= every:
            problem = f"is {seconds}s. It must be longer than backup.every, which is {every}s"
            config.fault(f"backup.{name}", problem)
    return BackupSettings(
        store=_store(section, secret, config, root),
        every_seconds=every,
        keep_seconds=keep,
        behind_seconds=behind,
        memory_mib=section["memory"],
        host=section["host"],
    )


def check_host(host: str, hosts: Sequence[str], config: Fields, *, is_reachable: bool) -> None:
    """Check ``backup.host``. ``is_reachable`` says whether Kafka and the registry serve other hosts."""
    if host not in hosts:
        config.fault("backup.host", phrase(f"is {host}, which is not in ", stack_key("hosts")))
    elif host != hosts[0] and not is_reachable:
        config.fault(
            "backup.host",
            f"is {host}, but only {hosts[0]} reaches Kafka and the Schema Registry in a stack without a load "
            "balancer, or while listeners.transition is prepare. Leave it out",
        )


def _store(section: Mapping[str, Any], secret: str, config: Fields, root: Path) -> StoreAccess:
    to = section["to"]
    if not to.startswith(S3):
        for name in filter(section.get, _S3_KEYS):
            config.fault(f"backup.{name}", "is for S3, but backup.to is a folder. Remove it")
        return StoreAccess(to=str(PurePosixPath(to)))
    if not section["accessKey"]:
        config.fault("backup.accessKey", "is missing: a store in S3 needs the id of an access key")
    if not secret:
        problem = "is missing: a store in S3 needs the secret of its access key. "
        config.fault(SECRET, phrase(problem, set_secret(SECRET)))
    if section["authority"] and section["endpoint"].startswith("http://"):
        config.fault("backup.authority", "is given, but backup.endpoint does not use https. Remove it")
    return StoreAccess(
        to=to.rstrip("/"),
        endpoint=section["endpoint"].rstrip("/"),
        region=section["region"],
        authority=certificate_file(section["authority"], "backup.authority", config, root),
        access_key=section["accessKey"],
        secret=secret.strip(),
    )
