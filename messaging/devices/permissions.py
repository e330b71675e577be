"""RabbitMQ's permissions for devices, and how a broker's users differ from the list. Pure."""

import hashlib
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import NamedTuple

from messaging.devices import rabbit_rules
from messaging.devices.records import DeviceList
from messaging.devices.topic_filters import Filters, StreamPatterns

_NOTHING = "(?!)"


class Permissions(NamedTuple):
    """Regular expressions: three for RabbitMQ's queues and exchanges, and two for routing keys."""

    configure: str
    write: str
    read: str
    publish: str
    subscribe: str

    @property
    def digest(self) -> str:
        """What the broker reports for a user with these permissions."""
        return hashlib.sha256("\n".join(self).encode()).hexdigest()[:16]


class BrokerUser(NamedTuple):
    """A device's login, as the broker has it."""

    is_revoked: bool
    digest: str
    """That of its permissions; empty if it cannot connect."""


class Session(NamedTuple):
    """What a login's session may have subscribed to, and where the broker keeps that session."""

    login: str
    subscribe: str
    queues: tuple[str, ...]


def session_queues(name: str) -> tuple[str, ...]:
    """Returns the queues in which RabbitMQ keeps the session of a client id, and its delayed will."""
    return f"mqtt-subscription-{name}qos0", f"mqtt-subscription-{name}qos1", f"mqtt-will-{name}"


def of_device(name: str, filters: Filters) -> Permissions:
    """Returns the permissions for a device's session and filters."""
    quoted = re.escape(name)
    queues = rf"\Amqtt-(subscription-{quoted}qos[01]|will-{quoted})\z"
    return Permissions(
        configure=queues,
        write=rf"{queues}|\Aamq\.(topic|default)\z",  # a delayed will passes the default exchange
        read=rf"{queues}|\Aamq\.topic\z",
        publish=_expression(filters.publish),
        subscribe=_expression(filters.subscribe),
    )


def _expression(filters: Iterable[str]) -> str:
    """Matches the routing keys of the topics within these filters, and those of narrower filters."""
    choices = []
    for text in filters:
        words = rabbit_rules.routing_key(text).split(".")
        rest = r"(\..*)?" if words[-1] == "#" else ""
        # A subscriber must not put # in place of one level.
        levels = (r"(?!#(\.|\z))[^.]*" if word == "*" else re.escape(word) for word in words if word != "#")
        choices.append(r"\.".join(levels) + rest)
    return rf"(?s)\A({'|'.join(choices)})\z" if choices else _NOTHING


@dataclass(frozen=True, kw_only=True, slots=True)
class Differences:
    """What keeps a broker and the list apart, by login."""

    to_admit: Mapping[str, Permissions]
    """The broker lacks them, or has other permissions."""
    to_revoke: tuple[str, ...]
    """Only the list has their revocation."""
    to_record: tuple[str, ...]
    """Only the broker has their revocation, because Kafka was down."""
    strangers: tuple[str, ...]
    """They can connect, but the list lacks them. It may have been lost, so they are not removed unasked."""
    sessions: tuple[Session, ...] = ()
    """Those of all logins. One may date from before the logins, or from wider rights."""

    @property
    def can_be_settled(self) -> bool:
        """Whether there is a difference other than strangers."""
        return bool(self.to_admit or self.to_revoke or self.to_record)


def compare(devices: DeviceList, users: Mapping[str, BrokerUser], patterns: StreamPatterns) -> Differences:
    """Returns the differences. A revocation counts, whichever side has it."""
    merged = devices.without(login for login, user in users.items() if user.is_revoked)
    wanted = {
        name: of_device(name, patterns.filters(name, Filters(entry.publish, entry.subscribe)))
        for name, entry in merged.devices.items()
    }
    connecting = {login: user.digest for login, user in users.items() if user.digest}
    return Differences(
        to_admit={
            login: wanted[entry.name]
            for login, entry in merged.active.items()
            if connecting.get(login) != wanted[entry.name].digest
        },
        to_revoke=tuple(
            login for login, user in users.items() if login in merged.revoked and user != (True, "")
        ),
        to_record=tuple(login for login in devices.active if login in merged.revoked),
        strangers=tuple(sorted(connecting.keys() - merged.logins.keys() - merged.revoked)),
        sessions=tuple(
            Session(login, wanted[entry.name].subscribe, session_queues(entry.name))
            for login, entry in merged.active.items()
        ),
    )
