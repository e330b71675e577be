"""The settings of the backup service.

.. code-block:: yaml

    kafka: {bootstrap.servers: "kafka-1:9092", schema.registry.url: "http://schema-registry:8081"}
    store: {to: s3://acme-kafka/prod, endpoint: "", region: "", authority: "", accessKey: "", secret: ""}
    everySeconds: 60
    keepSeconds: 1209600
    behindSeconds: 600
    declared: [_audit]    # topics of the catalogue that are saved although their names begin with _
    history: [{store: s3://acme-kafka/old, at: "2026-01-31T12:00:00.000Z", topics: "orders, metrics"}]
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from messaging.conventions import history
from messaging.conventions.history import HistoryStore
from messaging.security.client_settings import Access
from messaging.services.settings_file import SettingsFile

SECRETS_FILE = "state-secrets.json"
"""Lies beside the settings file: the state's generated secrets, as Pulumi has encrypted them."""
_STORE = {
    "to": "to",
    "endpoint": "endpoint",
    "region": "region",
    "authority": "authority",
    "accessKey": "access_key",
    "secret": "secret",
}


@dataclass(frozen=True, kw_only=True, slots=True)
class BackupProgramSettings:
    """What to back up, where to, and how often. Durations are in seconds."""

    access: Access
    store: Mapping[str, str] = field(repr=False)
    """The arguments of the store's location."""
    every: float
    keep: float
    behind: float
    declared: tuple[str, ...]
    folder: Path | None = None
    """The folder of the settings file."""
    secrets_file: Path | None = None
    history: tuple[HistoryStore, ...] = ()


def read(environment: Mapping[str, str]) -> BackupProgramSettings:
    """Read the file that the environment names; the error lists all faults."""
    return of_file(SettingsFile(environment))


def of_file(file: SettingsFile) -> BackupProgramSettings:
    """Return the settings in a file; the error lists all faults."""
    store = file.texts("store")
    if "to" not in store:
        file.faults.append("store.to is missing: an address such as s3://acme-kafka/prod, or a folder")
    file.faults += [
        f"store.{name} is unknown. There are: {', '.join(_STORE)}" for name in store if name not in _STORE
    ]
    settings = BackupProgramSettings(
        access=file.access(),
        store={argument: store[name] for name, argument in _STORE.items() if name in store},
        every=file.seconds("everySeconds", 60),
        keep=file.seconds("keepSeconds", 14 * 86400),
        behind=file.seconds("behindSeconds", 600),
        declared=file.names("declared"),
        history=history.read(file.members.get("history")),
        folder=file.path.parent,
        secrets_file=file.path.with_name(SECRETS_FILE),
    )
    file.check()
    return settings
