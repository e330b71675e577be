"""DeviceLogins: the list of devices in Kafka, and their users in RabbitMQ.

Devices are not in the state: `messaging device` changes them, and finds the broker and the streams' patterns
in this resource's inputs. Its removal leaves the list in Kafka.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from messaging.components.dynamic.provider import DynamicResource, EmptyProvider, Refusal, addresses, notify
from messaging.errors import MessagingError

if TYPE_CHECKING:
    from messaging.operations.devices.fleet import Fleet


class DeviceLoginsProvider(EmptyProvider):
    """Brings the broker in line when a pattern changes, or when its users differ from the list."""

    ignored_inputs = ("nodes", "dockerHost", "replicationFactor")

    def changed(self, olds: dict[str, Any], news: dict[str, Any]) -> bool:
        """Whether an input has changed, the list is missing, or the broker differs from it."""
        from messaging.operations.devices.topic import MissingListError  # as in `_fleet`

        if super().changed(olds, news):
            return True
        try:
            return _fleet(olds).compare()[1].can_be_settled
        except MessagingError as error:  # `health` reports a part that is down
            return isinstance(error, MissingListError)

    def apply(self, olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Load a renewed certificate, create a missing list, and give the broker its logins."""
        from messaging.operations.devices import topic  # as in `_fleet`

        fleet = _fleet(news)
        try:
            if olds and olds["certificate"] != news["certificate"]:
                fleet.broker.reload_certificate()
                notify(f"{news['container']} uses its new certificate")
            topic.create(fleet.connect(), int(news["replicationFactor"]))
            fleet.bring_in_line()
        except topic.UnfinishedListError as error:
            notify(f"the devices' logins have to wait: {error}")
        except MessagingError as error:
            raise Refusal(f"the devices' logins are not up to date: {error}. Run `pulumi up` again") from None


class DeviceLogins(DynamicResource, provider=DeviceLoginsProvider):
    """The logins in a ``container``, for the streams' ``patterns`` and an ``authority``.

    ``certificate`` is the broker's own, which must be in its file already.
    """


def _fleet(props: Mapping[str, Any]) -> Fleet:
    # Imported here: the program only declares the resource, and Kafka's client is slow to load.
    from messaging.operations.devices.fleet import Fleet
    from messaging.stack.connection import ClusterAccess

    brokers = [*addresses(props).values()]
    access = ClusterAccess(
        name="the stack",
        brokers=",".join(f"{broker.host}:{broker.port}" for broker in brokers),
        login=brokers[0].login,
        cluster_id=str(props["clusterId"]),
    )
    return Fleet.of_inputs(props, access.connect)
