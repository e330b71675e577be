"""What a Kafka node is told: properties as environment, heap and JMX as start arguments. Pure.

Only what Kafka cannot change while it runs or would not take again when it starts, or what counts when a
cluster is formed, is set here; the settings of topics are the topics' own.
"""

import json

import yaml

from components.plan import hosts_file
from components.plan.listeners import CLIENTS_FILE, CLIENTS_TRUST_FILE, HEALTH_PORT, SECURE, Listener
from components.plan.topology import Node, Topology
from messaging import DATA
from messaging.config.broker_settings import DYNAMIC
from messaging.config.security import DONE, PLAIN, SCRAM, SWITCH, SWITCHED, Security
from messaging.config.settings import Settings
from messaging.security.credentials import FOLDER, OWN_FILE, OWN_TRUST_FILE
from messaging.security.own_users import NODE

DATA_FOLDER = "/var/lib/kafka/data"
START_COMMAND = "/etc/confluent/docker/run"

METRICS_PORT = 9404
"""On the Docker network only: how a node is, whether or not anybody asks."""
JMX_HOST = "localhost"
"""Where JMX sends its clients: they are on the Docker host itself."""

_ON_NETWORK = {"CLIENT": 0, "APPS": SECURE}
"""Those for applications on the Docker network, and which published ones are for the same."""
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
        **listener_properties(node, topology),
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


def listener_properties(node: Node, cluster: Topology) -> dict[str, str]:
    """A node's own listeners, and which of them the nodes use among themselves, by Kafka's names."""
    security, every = cluster.security, cluster.listeners_of(node)
    controllers = [listener.name for listener in every if listener.of_controllers]
    if SWITCH in (security.step, cluster.spread):
        controllers.reverse()
    found = {
        "controller.listener.names": ",".join(controllers),
        "listeners": ",".join(
            f"{listener.name}://{listener.host}:{listener.port}"
            for listener in every
            if (node.is_controller if listener.of_controllers else node.is_broker)
        ),
        "listener.security.protocol.map": ",".join(f"{one.name}:{one.protocol}" for one in every),
    }
    if node.is_broker:
        found["inter.broker.listener.name"] = "PEERS" if security.step in SWITCHED else "INTERNAL"
        found["advertised.listeners"] = ",".join(
            f"{listener.name}://{_advertised(listener, node, cluster)}"
            for listener in every
            if listener.port != HEALTH_PORT
            # The active controller tells the others where it listens.
            and (node.is_controller and listener.between_hosts if listener.of_controllers else True)
        )
    return found | _security_properties(security, every)


def _advertised(listener: Listener, node: Node, cluster: Topology) -> str:
    if listener.between_hosts and not listener.of_controllers:
        # A broker that copies from another one tries only one address of a name, and gets this one anew each
        # time that the other registers.
        return f"{node.host.address}:{listener.port}"
    outside = listener.outside
    if outside is None and cluster.is_spread and listener.name in _ON_NETWORK:
        outside = _ON_NETWORK[listener.name]  # its clients must find brokers on other hosts, too
    if outside is None:
        return f"{node.name}:{listener.port}"
    return f"{node.advertised_host}:{node.external_port + outside}"


def _security_properties(security: Security, every: tuple[Listener, ...]) -> dict[str, str]:
    """What secure listeners need beside their names and ports; nothing for a plain cluster."""
    if security.step == PLAIN:
        return {}
    found = {
        "ssl.keystore.type": "PEM",
        "ssl.truststore.type": "PEM",
        # Renewed while a node runs, a certificate never reaches the quorum's own client. So what nodes show
        # each other lasts, and only what applications see is renewed.
        "ssl.keystore.location": f"{FOLDER}/{OWN_FILE}",
        "ssl.truststore.location": f"{FOLDER}/{OWN_TRUST_FILE}",
        "ssl.allow.san.changes": "true",
        "ssl.allow.dn.changes": "true",
        **{
            f"listener.name.{name}.ssl.{store}.location": f"{FOLDER}/{file}"
            for name in ("apps", "outside")
            for store, file in (("keystore", CLIENTS_FILE), ("truststore", CLIENTS_TRUST_FILE))
        },
        **{
            f"listener.name.{listener.name.lower()}.ssl.client.auth": "required"
            for listener in every
            if listener.needs_certificate
        },
    }
    if security.has_users:
        # Until the plain listeners are gone, whoever comes through them may do what was always allowed.
        nobody = "" if security.step == DONE else ";User:ANONYMOUS"
        found |= {
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": f"User:{NODE}{nobody}",
            "ssl.principal.mapping.rules": "RULE:^CN=([^,]+).*$/$1/,DEFAULT",
        }
    if security.profile == SCRAM:
        login = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
        found |= {
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "listener.name.apps.scram-sha-512.sasl.jaas.config": login,
            "listener.name.outside.scram-sha-512.sasl.jaas.config": login,
            # Whoever was removed is out after so long.
            "connections.max.reauth.ms": "300000",
        }
    return found
