"""What a Kafka node is told: properties as environment, heap and JMX as start arguments. Pure.

Only what Kafka cannot change while it runs or would not take again when it starts, or what counts when a
cluster is formed, is set here; the settings of topics are the topics' own.
"""

import json

import yaml

from components.plan import hosts_file, listeners
from components.plan.topology import Node, Topology
from messaging import DATA
from messaging.config.broker_settings import DYNAMIC
from messaging.config.security import PLAIN
from messaging.config.settings import Settings

DATA_FOLDER = "/var/lib/kafka/data"
START_COMMAND = "/etc/confluent/docker/run"

METRICS_PORT = 9404
"""On the Docker network only: how a node is, whether or not anybody asks."""
JMX_HOST = "localhost"
"""Where JMX sends its clients: they are on the Docker host itself."""

_MIB = 1024 * 1024
_AGENT_SETTINGS = DATA / "monitoring" / "agent.yaml"
# Always started, so that monitoring is switched on and off without a restart of Kafka.
# All images have it there, each its own version; a stack's own image may have none. In the container's
# environment, every tool that `docker exec` starts would try to open the port, too.
_WITH_AGENT = f"""\
printf %s "$0" >/tmp/agent.json
for agent in /usr/share/java/cp-base-new/jmx_prometheus_javaagent*.jar; do
  [ ! -f "$agent" ] || set -- "$@" "KAFKA_OPTS=-javaagent:$agent={METRICS_PORT}:/tmp/agent.json"
done
exec "$@\""""

_NOTICE_FAILURES = {
    # A broker that died is noticed after so long; one that pauses longer is taken for dead. One that is
    # stopped goes when the heartbeats of all others know of the new leaders: often, that is sooner, and of
    # the last two that are stopped each is let go before the other, a second later, is no voter any more.
    "broker.session.timeout.ms": "4000",
    "broker.heartbeat.interval.ms": "200",
    # If it was the active controller, too, another one is elected first, which then gives every broker a new
    # session: these come before those 4 s.
    "controller.quorum.fetch.timeout.ms": "1500",
    "controller.quorum.election.timeout.ms": "500",
    "controller.quorum.election.backoff.max.ms": "500",
}


def environment(node: Node, topology: Topology, settings: Settings) -> dict[str, str]:
    """The container's environment, sorted by name; of what the stack adds, what takes a roll.

    ``KAFKA_A_B`` becomes the broker property ``a.b``; the images agree on that (and disagree on single
    letters between underscores, so no such name may be used).
    """
    level = settings.level
    replication = str(level.replication_factor)
    min_insync = str(level.min_insync_replicas)
    internal_partitions = str(level.internal_topic_partitions)
    properties = {
        "node.id": str(node.id),
        "process.roles": ",".join(["broker"] * node.is_broker + ["controller"] * node.is_controller),
        "controller.quorum.voters": ",".join(topology.voters),
        **listeners.of_node(node, topology),
        "log.dirs": DATA_FOLDER,
        "log.cleaner.dedupe.buffer.size": str(level.cleaner_buffer_mib * _MIB),
        "auto.create.topics.enable": "false",
        "unclean.leader.election.enable": "false",
        # These three count when the cluster is formed: the first controller takes them from its own settings.
        "min.insync.replicas": min_insync,
        "default.replication.factor": replication,
        "num.partitions": "1",
        "offsets.topic.replication.factor": replication,
        "offsets.topic.num.partitions": internal_partitions,
        "transaction.state.log.replication.factor": replication,
        "transaction.state.log.min.isr": min_insync,
        "transaction.state.log.num.partitions": internal_partitions,
        "share.coordinator.state.topic.replication.factor": replication,
        "share.coordinator.state.topic.min.isr": min_insync,
        "share.coordinator.state.topic.num.partitions": internal_partitions,
        "group.initial.rebalance.delay.ms": str(level.rebalance_delay_ms),
    }
    if node.is_broker and node.rack:
        properties["broker.rack"] = node.rack
    if node.is_broker and level.cpus:
        # As many threads as the processors of the limit can feed, never fewer than Kafka would start.
        properties |= {
            "num.network.threads": str(max(3, level.cpus + 1)),
            "num.io.threads": str(max(8, 4 * level.cpus)),
            "num.replica.fetchers": str(min(4, max(1, level.cpus // 2))),
        }
    if len(topology.nodes) > 1:
        properties |= _NOTICE_FAILURES
    if topology.spread != PLAIN:
        # A broker also gives up waiting for an answer after so long, and networks are slower than one host.
        properties["broker.heartbeat.interval.ms"] = "500"
        # A host that is lost does not refuse a connection, and elections must not wait for it.
        properties["socket.connection.setup.timeout.ms"] = "1000"
        properties["socket.connection.setup.timeout.max.ms"] = "3000"
    if level.cpus:
        properties["num.recovery.threads.per.data.dir"] = str(max(2, level.cpus))
    properties |= {
        # The images write it into a properties file as it is, where a backslash begins an escape.
        name: value.replace("\\", "\\\\")
        for name, value in settings.cluster.kafka_settings.items()
        if name not in DYNAMIC
    }
    variables = {
        "KAFKA_" + name.replace("_", "__").replace("-", "___").replace(".", "_").upper(): value
        for name, value in properties.items()
    }
    variables |= {
        "CLUSTER_ID": topology.cluster_id,
        # One of the public images traces every state change of every partition unless told otherwise. Even
        # one line for each keeps a broker that has just started busy when it becomes leader.
        "KAFKA_LOG4J_LOGGERS": "kafka.controller=INFO,state.change.logger=WARN",
    }
    return dict(sorted(variables.items()))


def dynamic(settings: Settings) -> dict[str, str]:
    """What all brokers are told while they run, sorted by name."""
    level = settings.level
    told = {
        "log.segment.bytes": str(level.segment_mib * _MIB),
        # What was set for all brokers counts more than their environment, and Kafka sets the first of these
        # by itself when a cluster is formed. So both are set here, and what is changed by hand is seen.
        "min.insync.replicas": str(level.min_insync_replicas),
        "unclean.leader.election.enable": "false",
    }
    if level.flush_messages:
        told["log.flush.interval.messages"] = str(level.flush_messages)
    told |= {name: value for name, value in settings.cluster.kafka_settings.items() if name in DYNAMIC}
    return dict(sorted(told.items()))


def start_command(node: Node, cluster: Topology, settings: Settings) -> tuple[str, ...]:
    """The container's command: the images' start script with ``NAME=VALUE`` arguments.

    What is given here reaches the broker alone. In the container's environment, every tool that ``docker
    exec`` starts would take the broker's heap and try to open the broker's JMX port.
    """
    # A public image holds an empty list of advertised addresses, which a controller must not have.
    without = () if node.is_broker else ("env", "--unset=KAFKA_ADVERTISED_LISTENERS")
    # Kafka keeps each PEM key in an encrypted store in memory. With Java's own number of iterations, a
    # renewed certificate holds up the node for many seconds.
    quick = " -Dkeystore.pkcs12.keyPbeIterationCount=1" if settings.security.is_on else ""
    if cluster.is_spread:
        quick += f" -Djdk.net.hosts.file={hosts_file.path(node)}"
    heap = (settings.cluster.kafka if node.is_broker else settings.cluster.controller).heap_mib
    agent = yaml.safe_load(_AGENT_SETTINGS.read_text(encoding="utf-8"))
    return (
        *without,
        *("bash", "-c", _WITH_AGENT, json.dumps(agent, separators=(",", ":"))),
        START_COMMAND,
        f"KAFKA_HEAP_OPTS=-Xms{heap}m -Xmx{heap}m",
        f"KAFKA_JVM_PERFORMANCE_OPTS={settings.level.jvm_options}{quick}",
        f"KAFKA_JMX_PORT={node.jmx_port}",
        f"KAFKA_JMX_HOSTNAME={JMX_HOST}",
        # Without it, the start script of one of the public images writes logs of garbage
        # collections that nobody removes.
        "EXTRA_ARGS=-name kafkaServer",
    )
