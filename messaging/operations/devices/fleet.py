"""A platform's devices: their list in Kafka, their users in RabbitMQ, and what keeps the two in line."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any, Self

from messaging.conventions import naming, tokens
from messaging.devices import permissions, records
from messaging.devices.permissions import Differences
from messaging.devices.records import DeviceList
from messaging.devices.topic_filters import StreamPatterns
from messaging.errors import CommandError
from messaging.operations.devices import topic
from messaging.operations.devices.broker import Broker
from messaging.stack import Stack
from messaging.stack.connection import ClusterConnection, not_deployed

_ROUNDS = 3
_BROKER_LABEL = {"label": naming.ROLE_LABEL, "value": naming.MQTT}


@dataclass(frozen=True, kw_only=True, slots=True)
class Fleet:
    """What the deployed resource ``DeviceLogins`` says of a platform."""

    broker: Broker
    connect: Callable[[], ClusterConnection]
    patterns: StreamPatterns
    authority: str
    """The certificate of the devices' authority."""

    @classmethod
    def of_inputs(cls, inputs: Mapping[str, Any], connect: Callable[[], ClusterConnection]) -> Self:
        """Reads the resource's inputs. `connect` is called when Kafka is first needed."""
        return cls(
            broker=Broker(
                docker_host=inputs["dockerHost"], name=inputs["container"], id=inputs["containerId"]
            ),
            connect=cache(connect),
            patterns=StreamPatterns(inputs["patterns"]),
            authority=inputs["authority"],
        )

    @classmethod
    def of_stack(cls, stack: Stack, connect: Callable[[], ClusterConnection] | None = None) -> Self:
        """Returns the fleet of a stack, or raises an error that says why it has none."""
        inputs = next(
            (item["inputs"] for item in stack.resources if item["type"] == tokens.DEVICE_LOGINS), None
        )
        if inputs is None and not stack.outputs:
            raise not_deployed(stack.name)
        if inputs is None:
            raise CommandError(f"the stack {stack.name} has no list of devices: {_why_none(stack)}")
        # An update may have stopped after it has replaced the container.
        containers = (item for item in stack.resources if item["type"] == tokens.CONTAINER)
        ids = {item["inputs"]["name"]: item["id"] for item in containers if not item.get("delete")}
        current = {"containerId": ids.get(inputs["container"], inputs["containerId"])}
        return cls.of_inputs({**inputs, **current}, connect or stack.connect)

    def read(self) -> DeviceList:
        """Returns the list."""
        return topic.read(self.connect().cluster)[0]

    def compare(self) -> tuple[DeviceList, Differences]:
        """Returns the list with all revocations, and how the broker differs from it."""
        # Commands write to the list first, so in this order a device that is being added is no stranger.
        users = self.broker.users()
        devices = self.read()
        differences = permissions.compare(devices, users, self.patterns)
        return devices.without(differences.to_record), differences

    def bring_in_line(
        self, users: Mapping[str, permissions.BrokerUser] | None = None, *, new_sessions: Collection[str] = ()
    ) -> Differences:
        """Gives the broker the list's logins and revocations, and the list the broker's revocations.

        Returns the differences that it found. `users` are the broker's, if the caller has just read them.
        The devices in `new_sessions` are disconnected and lose their subscriptions.
        """
        cluster = self.connect().cluster
        first = None
        for _ in range(_ROUNDS):
            users = self.broker.users() if users is None else users
            devices, offset = topic.read(cluster)
            differences = permissions.compare(devices, users, self.patterns)
            first = first or differences
            revoked = {
                devices.logins[login].name for login in differences.to_revoke if login in devices.logins
            }
            self.broker.change(
                admit=differences.to_admit,
                revoke=differences.to_revoke,
                disconnect=[login for login, entry in devices.active.items() if entry.name in new_sessions],
                queues=[
                    queue for name in {*revoked, *new_sessions} for queue in permissions.session_queues(name)
                ],
                sessions=differences.sessions,
            )
            topic.write(cluster, map(records.revocation, differences.to_record))
            # Another command may have written meanwhile, and this one may have undone its permissions.
            if not differences.to_admit or topic.end(cluster) == offset + len(differences.to_record):
                break
            users = None
            new_sessions = ()
        return first or differences


def _why_none(stack: Stack) -> str:
    url = str(stack.outputs.get("mqttUrl", ""))
    types = {item["type"] for item in stack.resources}
    has_broker = any(
        item["type"] == tokens.CONTAINER and _BROKER_LABEL in item["inputs"].get("labels", ())
        for item in stack.resources
    )
    if not url:
        return "it has no MQTT broker. Set mqtt.enabled and security.profile, and run `pulumi up`"
    if not has_broker:
        return "its devices log in at the broker in mqtt.url. Add them there"
    if tokens.CERTIFICATES not in types:
        return f"they connect to {url} without a login. For logins, set security.profile and run `pulumi up`"
    return "its last update has not set up the devices' logins. Run `pulumi up`"
