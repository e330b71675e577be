"""Revokes devices: at the broker and in the list, and at either while the other is down."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Self

from messaging.devices import fleet_file, names, permissions, records
from messaging.devices.records import DeviceList
from messaging.errors import CommandError, MessagingError
from messaging.operations.devices import topic
from messaging.operations.devices.fleet import Fleet


@dataclass(frozen=True, kw_only=True, slots=True)
class Revocation:
    """The logins to revoke, as far as the broker and the list have answered."""

    fleet: Fleet
    names: Sequence[str]
    """The devices that have a login."""
    logins: Sequence[str]
    recorded: frozenset[str]
    """The logins whose revocation the list has already."""
    broker_error: str
    list_error: str

    @classmethod
    def plan(cls, fleet: Fleet, wanted: Sequence[str]) -> Self:
        """Finds all logins of these devices. A name that never had one is refused, as a slip."""
        users: dict[str, permissions.BrokerUser] = {}
        devices = DeviceList()
        broker_error = list_error = ""
        try:
            users = fleet.broker.users()
        except MessagingError as error:
            broker_error = str(error)
        try:
            devices = fleet.read()
        except MessagingError as error:
            list_error = str(error)
        if broker_error and list_error:
            raise CommandError(f"nothing was revoked:\n  {broker_error}\n  {list_error}")
        stems = {names.stem(name): name for name in wanted}
        logins = [login for login in {*users, *devices.logins} if names.stem_of(login) in stems]
        known = {stems[names.stem_of(login)] for login in logins}
        if not list_error:
            spellings = {name.lower(): name for name in devices.devices}
            fleet_file.refuse(
                f"there is no device {name}"
                + (f". Did you mean {spellings[name.lower()]}?" if name.lower() in spellings else "")
                for name in wanted
                if name not in known
            )
        return cls(
            fleet=fleet,
            names=[name for name in wanted if name in known],
            logins=logins,
            recorded=devices.revoked,
            broker_error=broker_error,
            list_error=list_error,
        )

    def execute(self) -> tuple[str, str]:
        """Revokes at the broker, and then in the list. Returns the error of each; empty for none."""
        broker_error = self.broker_error
        list_error = self.list_error
        try:
            if not broker_error:
                queues = [queue for name in self.names for queue in permissions.session_queues(name)]
                self.fleet.broker.change(revoke=self.logins, queues=queues)
        except MessagingError as error:
            broker_error = str(error)
        try:
            if not list_error:
                new = (records.revocation(login) for login in self.logins if login not in self.recorded)
                topic.write(self.fleet.connect().cluster, new)
        except MessagingError as error:
            list_error = str(error)
        return broker_error, list_error
