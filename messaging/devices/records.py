"""The list of devices, as the records of its compacted topic. docs/devices.md describes the format. Pure.

A revocation has a key of its own, and nothing removes it. So no order of records, and no command that runs
at the same time, can admit a revoked login again.
"""

import json
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field, fields
from datetime import UTC, datetime
from functools import cached_property
from typing import Any, Self

from messaging.conventions.naming import DEVICES_TOPIC
from messaging.devices import names, topic_filters
from messaging.errors import MessagingError
from messaging.texts.text import shown

_LOGIN, _REVOKED = "login/", "revoked/"

Record = tuple[bytes | None, bytes | None]
"""A key and a value."""


@dataclass(frozen=True, kw_only=True, slots=True)
class DeviceLogin:
    """A key of a device, and its newest certificate. The fields' names are stored."""

    login: str
    name: str
    expires: str
    """In ISO 8601, with a zone."""
    authority: str
    """The fingerprint of the certificate's authority."""
    publish: tuple[str, ...] = ()
    subscribe: tuple[str, ...] = ()
    """The topic filters that it has besides those of the streams' patterns."""

    @property
    def days_left(self) -> int:
        """The whole days until its certificate expires."""
        return (datetime.fromisoformat(self.expires) - datetime.now(UTC)).days

    @property
    def record(self) -> Record:
        """Its record in the topic."""
        return f"{_LOGIN}{self.login}".encode(), json.dumps(asdict(self)).encode()


def revocation(login: str) -> Record:
    """Returns the record that revokes a login for ever."""
    value = {"login": login, "revoked": datetime.now(UTC).isoformat(timespec="seconds")}
    return f"{_REVOKED}{login}".encode(), json.dumps(value).encode()


@dataclass(frozen=True)
class DeviceList:
    """All logins that were ever added or revoked."""

    logins: Mapping[str, DeviceLogin] = field(default_factory=dict)
    """In the order of their last records."""
    revoked: frozenset[str] = frozenset()

    @classmethod
    def of_records(cls, records: Iterable[Record]) -> Self:
        """Reads the topic. Keys and members that a later release adds are ignored."""
        values: dict[str, bytes | None] = {}
        for key, value in records:
            text = (key or b"").decode(errors="replace")
            values.pop(text, None)
            values[text] = value
        logins = [_parse(key, value) for key, value in values.items() if key.startswith(_LOGIN) and value]
        revoked = (key.removeprefix(_REVOKED) for key in values if key.startswith(_REVOKED))
        return cls({entry.login: entry for entry in logins}, frozenset(filter(names.stem_of, revoked)))

    @cached_property
    def active(self) -> dict[str, DeviceLogin]:
        """The logins that are not revoked."""
        return {login: entry for login, entry in self.logins.items() if login not in self.revoked}

    @cached_property
    def devices(self) -> dict[str, DeviceLogin]:
        """The newest active login of each device, by name. Its filters apply to the older ones, too."""
        return {entry.name: entry for entry in self.active.values()}

    def without(self, logins: Iterable[str]) -> Self:
        """Returns the list with these logins revoked, too."""
        return type(self)(self.logins, self.revoked.union(logins))


def _parse(key: str, value: bytes) -> DeviceLogin:
    try:
        stored = json.loads(value)
        members = {member.name: stored[member.name] for member in fields(DeviceLogin)}
        filters: dict[str, Any] = {action: tuple(members[action]) for action in ("publish", "subscribe")}
        entry = DeviceLogin(**members | filters)
        is_valid = (
            key == _LOGIN + entry.login
            and not names.fault(entry.name)
            and names.stem_of(entry.login) == names.stem(entry.name)
            and not any(map(topic_filters.fault, entry.publish + entry.subscribe))
            and datetime.fromisoformat(entry.expires).tzinfo is not None
        )
    except (ValueError, KeyError, TypeError, AttributeError):
        is_valid = False
    if not is_valid:
        raise MessagingError(
            f"the record {shown(key)} of {DEVICES_TOPIC} is not a device's login. Write a tombstone with "
            "that key: docs/devices.md#the-list-of-devices"
        )
    return entry
