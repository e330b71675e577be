"""The defaults of each environment."""

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True, slots=True)
class DeploymentSettings:
    """Size, durability and tuning of a platform. Its environment sets them; a stack can override some."""

    suffix: str
    brokers: int
    controllers: int
    """Members of the quorum: the first brokers, or nodes of their own."""
    replication_factor: int
    min_insync_replicas: int
    internal_topic_partitions: int
    """Partitions of Kafka's internal topics for offsets, transactions and share groups."""
    rebalance_delay_ms: int
    """How long a new consumer group waits for more members before it gets its partitions."""
    segment_mib: int
    """The size of a log segment, which is the smallest unit that retention deletes."""
    cleaner_buffer_mib: int
    open_files: int
    """A broker's limit of open files, at most the Docker engine's. A broker keeps every segment open."""
    cpus: int
    """A broker's CPU limit, which also sizes its thread pools; 0 for no limit and Kafka's defaults."""
    jvm_options: str
    """All options of a broker's JVM except the heap: one public image omits Kafka's defaults."""
    registries: int
    protect_data: bool
    durable: bool
    """Whether one broker's failure neither stops producers nor loses messages.

    If so, settings that break this are refused, each broker has its own rack, and there is a load balancer.
    """


_G1 = (
    "-server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 "
    "-XX:G1HeapRegionSize=16M -XX:+ExplicitGCInvokesConcurrent -XX:+ParallelRefProcEnabled"
)

_COMPILED_LATE = (
    "-XX:Tier4InvocationThreshold=50000 -XX:Tier4MinInvocationThreshold=6000 "
    "-XX:Tier4CompileThreshold=150000 -XX:Tier4BackEdgeThreshold=400000"
)
"""The JVM's optimizing compiler (C2) starts at ten times its default thresholds.

Otherwise it takes a third of the processor time while a broker starts, and a rolling restart takes longer.
"""

_SOON_READY = "-XX:+UseSerialGC -XX:TieredStopAtLevel=1"
"""Only the JVM's C1 compiler: a broker starts sooner, but is slower under load.

See docs/internals/performance.md.
"""

ENVIRONMENT_DEFAULTS: Mapping[str, DeploymentSettings] = {
    "dev": DeploymentSettings(
        suffix="-dev",
        brokers=1,
        controllers=1,
        replication_factor=1,
        min_insync_replicas=1,
        internal_topic_partitions=1,
        rebalance_delay_ms=0,
        segment_mib=64,
        cleaner_buffer_mib=16,
        open_files=16_384,
        cpus=0,
        jvm_options=_SOON_READY,
        registries=1,
        protect_data=False,
        durable=False,
    ),
    "prod": DeploymentSettings(
        suffix="",
        brokers=3,
        controllers=3,
        replication_factor=3,
        min_insync_replicas=2,
        internal_topic_partitions=12,
        rebalance_delay_ms=3000,
        segment_mib=1024,
        cleaner_buffer_mib=128,
        open_files=16_384,
        cpus=2,
        jvm_options=f"{_G1} {_COMPILED_LATE}",
        registries=2,
        protect_data=True,
        durable=True,
    ),
}
