"""Standalone: superseded by ``KafkaPlatform``, ``Stream`` and ``Client``, and kept for existing programs."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path

import pulumi

from messaging import languages
from messaging.components import deployed_comparison
from messaging.components.container import ServiceArgs
from messaging.components.event_stream import EventStreamArgs, StreamTarget
from messaging.components.kafka_cluster import KafkaCluster, KafkaClusterArgs
from messaging.components.plan import platform
from messaging.components.schema_registry import SchemaRegistry
from messaging.config import settings
from messaging.config.sources import site_folder
from messaging.conventions.naming import SCHEMA_REGISTRY
from messaging.registry.subject import Subject
from messaging.streams import model

_DAY_MS = 86_400_000
_MAX_REPLICAS = 3


@dataclass(frozen=True, kw_only=True)
class Standalone:
    """Superseded: in new programs, use ``KafkaPlatform`` and ``Stream`` from ``messaging.components``.

    Builds the arguments of a Kafka cluster, its Schema Registry and its streams, on the Docker engine that
    the environment names.
    """

    name: str
    """The prefix of the names of all containers, volumes and networks."""
    brokers: int = 1
    """The number of brokers. With three or more, a partition has three replicas and survives losing one."""
    port_offset: int = 0
    """Added to the published ports: 9092 and on for brokers, 8081 for the registry."""
    kafka: str = ""
    """The brokers' image. Defaults to the one that ``messaging ready`` chose, or the public one."""
    schema_registry: str = ""
    """The Schema Registry's image. Defaults to the one that ``messaging ready`` chose, or the public one."""
    protect_data: bool = False
    """Whether Pulumi refuses to delete the brokers' volumes, the topics and the subjects."""

    @property
    def network(self) -> str:
        """The name of the Docker network, which your program must create."""
        return self._plan().topology.network

    @property
    def addresses(self) -> dict[str, str]:
        """The addresses for clients on this machine, under the names of the platform's outputs."""
        outputs = self._plan().outputs
        return {name: outputs[name] for name in ("bootstrapServers", "schemaRegistryUrl")}

    def cluster(self, network: pulumi.Resource) -> KafkaClusterArgs:
        """Returns the arguments of a ``KafkaCluster`` whose containers wait for the Docker ``network``."""
        planned = self._plan()
        return KafkaClusterArgs(
            settings=planned.settings,
            topology=planned.topology,
            nodes=planned.nodes,
            topics=(),
            depends_on=[network],
        )

    def registry(self, cluster: KafkaCluster) -> ServiceArgs:
        """Returns the arguments of a ``SchemaRegistry`` that stores its schemas in ``cluster``."""
        planned = self._plan()
        return ServiceArgs(planned.services[SCHEMA_REGISTRY], planned.settings, cluster.started)

    def stream(
        self,
        name: str,
        cluster: KafkaCluster,
        registry: SchemaRegistry,
        *,
        schema: str,
        partitions: int = 1,
        retention_days: int = 7,
        overrides: Mapping[str, str] | None = None,
    ) -> EventStreamArgs:
        """Returns the arguments of an ``EventStream``: a topic, its dead letter queues and its schema.

        ``name`` is the topic's name, and ``schema`` the text of its values' schema. The topic keeps messages
        for ``retention_days``, and its dead letter queues twice as long. ``overrides`` confirms a shorter
        retention: it has the name that the refusal gives, with your reason.
        """
        parsed = languages.of_text(schema).parse(schema, {})
        value = Subject(name=f"{name}-value", schema=parsed, compatibility="BACKWARD", file="")
        size = model.StreamSize(
            partitions=partitions,
            retention_ms=retention_days * _DAY_MS,
            dead_letter_retention_ms=2 * retention_days * _DAY_MS,
            replicas=None,
        )
        stream = model.StreamEntry(
            name=name,
            owner=self.name,
            purpose=value.schema.doc,
            low_volume=False,
            cleanup="delete",
            sizes={"dev": size},
            subjects=(value,),
        )
        planned = self._plan(stream)
        target = StreamTarget(
            provider=cluster.provider,
            registry=settings.RegistryAccess(url=planned.outputs["schemaRegistryUrl"]),
            identity=cluster.identity,
            depends_on=registry.containers,
            protect_data=self.protect_data,
            overrides=overrides or {},
        )
        return EventStreamArgs(stream=stream, topics=planned.topics, target=target, cluster=cluster)

    def _plan(self, *streams: model.StreamEntry) -> platform.PlatformPlan:
        replicas = min(self.brokers, _MAX_REPLICAS)
        config = settings.of(
            {
                "environment": "dev",
                "instance": self.name,
                "portOffset": self.port_offset,
                "images": {"kafka": self.kafka, "schemaRegistry": self.schema_registry},
                "cluster": {
                    "brokers": self.brokers,
                    "quorum": replicas if replicas == _MAX_REPLICAS else 1,
                    "replicationFactor": replicas,
                    "minInsyncReplicas": max(replicas - 1, 1),
                },
            },
            site_folder(Path.cwd()),
        )
        deployment = replace(config.deployment, suffix="", protect_data=self.protect_data)
        config = replace(config, cluster=replace(config.cluster, deployment=deployment))
        return platform.plan(deployed_comparison.with_brokers(config), model.Catalogue(streams=streams))
