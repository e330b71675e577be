"""Pulumi components that run Kafka on Docker. Import them from ``messaging.components``.

For your own program:

* ``KafkaPlatform``: a Kafka cluster with all its services. ``KafkaPlatformArgs`` lists its arguments.
* ``Stream``: a topic with its dead letter queues and schemas. See ``StreamArgs``.
* ``Client``: an application's ACLs, login and addresses. See ``ClientArgs``.
* ``SharedPlatform``: the platform of another stack, on which a team declares its streams.
* ``mocks.Mocks``: runs your program in unit tests, without Docker or Kafka.

The parts that ``KafkaPlatform`` puts together, by module:

* ``docker_hosts``: the Docker engines, with their networks and preflight checks.
* ``kafka_cluster``: the brokers and their KRaft quorum.
* ``scaling``: the replica moves when brokers are added or removed.
* ``existing_cluster``: a Kafka cluster that somebody else runs.
* ``certificates``: certificate authorities, certificates and passwords.
* ``access``: users and ACLs.
* ``team``: the logins of a team, for its prefix.
* ``event_stream``: the topics, quotas and schemas of each stream.
* ``load_balancer``: HAProxy.
* ``schema_registry``: the Schema Registry.
* ``kafka_ui``: the web page, which is Kafka UI or the project's console.
* ``monitoring``: Prometheus, Alertmanager, the exporters and Grafana.
* ``canary``: a client that writes and reads probes through every broker.
* ``backup``: the continuous backup.
* ``bridge``: the MQTT bridge, which writes the messages of devices to streams.
* ``services``: declares the services, among them the MQTT broker RabbitMQ.

The supporting code:

* ``program``: the project's own Pulumi program.
* ``platform_arguments``: reads and checks the arguments of a ``KafkaPlatform``.
* ``declarations``: collects the streams and clients of a platform.
* ``deployed_comparison``: compares a plan with the deployed stack.
* ``judges``: checks each resource before Pulumi acts on it, with ``moves`` and the policies.
* ``moves``: finds moved and renamed resources in the state.
* ``container``: declares the containers and volumes of all parts.
* ``plan``: computes the containers as plain values, without creating a resource.
* ``dynamic``: the dynamic providers, which check, wait and configure.
* ``runtime``: resource options, Outputs as arguments, policy checks, and the use of Pulumi's SDK.

The public classes load on first use, because the process that runs the dynamic providers needs none of them.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from messaging.components.client import Client as Client
    from messaging.components.client import ClientArgs as ClientArgs
    from messaging.components.kafka_platform import KafkaPlatform as KafkaPlatform
    from messaging.components.shared_platform import SharedPlatform as SharedPlatform
    from messaging.components.stream import Stream as Stream
    from messaging.components.stream import StreamArgs as StreamArgs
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

__all__ = [
    "Client",
    "ClientArgs",
    "KafkaPlatform",
    "KafkaPlatformArgs",
    "SharedPlatform",
    "Stream",
    "StreamArgs",
]

if not TYPE_CHECKING:  # a type checker would accept every name

    def __getattr__(name: str) -> object:
        if name not in _MODULES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(f"messaging.components.{_MODULES[name]}"), name)
