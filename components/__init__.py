"""The Pulumi components of the platform. ``KafkaPlatform`` puts them together.

kafka_platform    the whole platform as one component
stream            a stream in a user's own program
client            an application's rights, addresses and login
declarations      what streams and clients know of their platform
kafka_cluster     the brokers and their KRaft quorum
existing_cluster  a Kafka cluster that somebody else runs
load_balancer     HAProxy
schema_registry   the Schema Registry
kafka_ui          Kafka UI, or the project's console
monitoring        Prometheus, Alertmanager, exporters and Grafana
event_stream      a stream: its topic, dead letter queues and schemas
team              the logins of a team, for its prefix
shared_platform   the platform of another stack, as a team uses it
access            users and ACLs
certificates      certificate authorities, certificates and passwords
docker_hosts      the Docker engines, with their networks and preflight checks
container         the containers and volumes of all of them

The public classes load on first use, because the process that runs the dynamic providers needs none of them.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from components.client import Client as Client
    from components.client import ClientArgs as ClientArgs
    from components.kafka_platform import KafkaPlatform as KafkaPlatform
    from components.shared_platform import SharedPlatform as SharedPlatform
    from components.stream import Stream as Stream
    from components.stream import StreamArgs as StreamArgs
    from messaging.config.argument_types import KafkaPlatformArgs as KafkaPlatformArgs

_MODULES = {
    "SharedPlatform": "shared_platform",
    "Client": "client",
    "ClientArgs": "client",
    "KafkaPlatform": "kafka_platform",
    "KafkaPlatformArgs": "kafka_platform",
    "Stream": "stream",
    "StreamArgs": "stream",
}

if not TYPE_CHECKING:  # a type checker would accept every name

    def __getattr__(name: str) -> object:
        if name not in _MODULES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(f"{__name__}.{_MODULES[name]}"), name)
