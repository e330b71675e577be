"""The components in a program of one's own: a few plain values become their arguments."""

from dataclasses import dataclass, replace
from pathlib import Path

import pulumi

from components.container import ServiceArgs
from components.event_stream import EventStreamArgs, Target
from components.kafka_cluster import KafkaCluster, KafkaClusterArgs
from components.plan import platform
from components.schema_registry import SchemaRegistry
from messaging.avro import schema as avro
from messaging.config import settings
from messaging.naming import SCHEMA_REGISTRY
from messaging.registry.subject import Subject as DeclaredSubject
from messaging.streams import model

_DAY_MS = 86_400_000
_MOST_COPIES = 3


@dataclass(frozen=True, kw_only=True)
class Standalone:
    """A Kafka cluster with its Schema Registry, on the Docker engine that the environment names."""

    name: str
    """Begins the name of each container, volume and network."""
    brokers: int = 1
    """From three on, each message has three copies, and one of them may be lost."""
    port_offset: int = 0
    """Added to the published ports: 9092 and on for brokers, 8081 for the registry."""
    kafka: str = ""
    """The brokers' image; empty for the one that ``messaging ready`` has chosen, or the public one."""
    schema_registry: str = ""
    protect_data: bool = False

    @property
    def network(self) -> str:
        """The Docker network that the program makes for them."""
        return self._plan().topology.network

    @property
    def addresses(self) -> dict[str, str]:
        """Where clients on this machine connect, by the names that the platform's outputs have."""
        outputs = self._plan().outputs
        return {name: outputs[name] for name in ("bootstrapServers", "schemaRegistryUrl")}

    def cluster(self, network: pulumi.Resource) -> KafkaClusterArgs:
        """What a ``KafkaCluster`` takes."""
        planned = self._plan()
        return KafkaClusterArgs(
            settings=planned.settings,
            topology=planned.topology,
            nodes=planned.nodes,
            topics=(),
            depends_on=[network],
        )

    def registry(self, cluster: KafkaCluster) -> ServiceArgs:
        """What a ``SchemaRegistry`` takes."""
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
    ) -> EventStreamArgs:
        """What an ``EventStream`` takes: a topic, its dead letter queues, the Avro schema of its values."""
        value = DeclaredSubject(
            name=f"{name}-value", schema=avro.parse(schema), compatibility="BACKWARD", file=""
        )
        size = model.Size(
            partitions=partitions,
            retention_ms=retention_days * _DAY_MS,
            dead_letter_retention_ms=2 * retention_days * _DAY_MS,
            replicas=None,
        )
        stream = model.Stream(
            name=name,
            owner=self.name,
            purpose=value.schema.doc,
            low_volume=False,
            cleanup="delete",
            sizes={"dev": size},
            subjects=(value,),
        )
        planned = self._plan(stream)
        target = Target(
            provider=cluster.provider,
            registry=settings.RegistryAccess(url=planned.outputs["schemaRegistryUrl"]),
            identity=cluster.identity,
            depends_on=registry.containers,
            protect_data=self.protect_data,
        )
        return EventStreamArgs(stream=stream, topics=planned.topics, target=target, cluster=cluster)

    def _plan(self, *streams: model.Stream) -> platform.Platform:
        copies = min(self.brokers, _MOST_COPIES)
        said = settings.of(
            {
                "environment": "dev",
                "instance": self.name,
                "portOffset": self.port_offset,
                "images": {"kafka": self.kafka, "schemaRegistry": self.schema_registry},
                "cluster": {
                    "brokers": self.brokers,
                    "quorum": copies if copies == _MOST_COPIES else 1,
                    "replicationFactor": copies,
                    "minInsyncReplicas": max(copies - 1, 1),
                },
            },
            _site(),
        )
        level = replace(said.level, suffix="", protect_data=self.protect_data)
        said = replace(said, cluster=replace(said.cluster, level=level))
        return platform.plan(said, model.Catalogue(streams=streams))


def _site() -> Path:
    """The nearest folder upwards in which `make` or `messaging ready` has noted this machine's images."""
    here = Path.cwd()
    return next((folder for folder in (here, *here.parents) if (folder / settings.SITE_FILE).is_file()), here)
