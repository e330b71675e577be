"""Builds a Kafka node's configuration: properties as environment variables, heap and JMX as arguments.

The environment has only what cannot change at run time, or is needed to start a node or form the cluster.
"""

import json
from pathlib import Path

import yaml

from messaging import DATA
from messaging.components.plan import hosts_file, service_logins
from messaging.components.plan.listeners import (
    CLIENTS_FILE,
    CLIENTS_TRUST_FILE,
    HEALTH_PORT,
    SECURE,
    Listener,
)
from messaging.components.plan.topology import Node, Topology
from messaging.config.broker_settings import DYNAMIC, OFFSETS_RETENTION_MINUTES
from messaging.config.security import DONE, PLAIN, SCRAM, SWITCH, SWITCHED, Security
from messaging.config.settings import Settings
from messaging.security.credentials import FOLDER, OWN_FILE, OWN_TRUST_FILE
from messaging.security.own_users import NODE

DATA_FOLDER = "/var/lib/kafka/data"
START_COMMAND = "/etc/confluent/docker/run"

METRICS_PORT = 9404
"""Serves Prometheus metrics on the Docker network, whether or not monitoring is enabled."""
JMX_HOST = "localhost"
"""The host name that JMX advertises. Its clients run on the Docker host itself."""

_ON_NETWORK = {"CLIENT": 0, "APPS": SECURE}
"""Maps each listener for the Docker network to the port offset of its published counterpart."""
_MIB = 1024 * 1024
_AGENT_SETTINGS = DATA / "monitoring" / "agent.yaml"
_START_SCRIPT = Path(__file__).with_name("start_node.sh")
_JMX_LOGIN = " ".join(
    f"-Dcom.sun.management.jmxremote{option}"
    for option in (
        *("=true", ".ssl=false", ".authenticate=true", ".password.toHashes=false"),
        *(".password.file=/dev/shm/jmx.password", ".access.file=/dev/shm/jmx.access"),
    )
)
"""The start script writes these two files."""

_FETCHERS_THAT_SYNC = {
    # A follower's threads for each leader. Each syncs its partitions one after another, and mostly waits.
    "num.replica.fetchers": "8",
    # Each thread has one answer in the heap while it catches up. A larger batch is still fetched.
    "replica.fetch.response.max.bytes": str(4 * _MIB),
}
_FAILURE_DETECTION = {
    # The controller fences a dead or paused broker after this timeout. A controlled shutdown waits until all
    # other brokers have reported the new leaders in a heartbeat. Frequent heartbeats speed that up, and let
    # the last two nodes stop before the quorum is gone.
    "broker.session.timeout.ms": "4000",
    "broker.heartbeat.interval.ms": "200",
    # If the dead broker was the active controller, an election comes first and restarts all sessions. These
    # timeouts then add to the 4 s.
    "controller.quorum.fetch.timeout.ms": "1500",
    "controller.quorum.election.timeout.ms": "500",
    "controller.quorum.election.backoff.max.ms": "500",
}


def environment(node: Node, topology: Topology, settings: Settings) -> dict[str, str]:
    """Returns the container's environment, sorted by name. A change needs a rolling restart.

    ``KAFKA_A_B`` becomes the broker property ``a.b``. The images treat single letters between underscores
    differently, so no name may have one.
    """
    deployment = settings.deployment
    replication = str(deployment.replication_factor)
    min_insync = str(deployment.min_insync_replicas)
    internal_partitions = str(deployment.internal_topic_partitions)
    properties = {
        "node.id": str(node.id),
        "process.roles": ",".join(["broker"] * node.is_broker + ["controller"] * node.is_controller),
        "controller.quorum.voters": ",".join(topology.voters),
        **listener_properties(node, topology),
        "log.dirs": DATA_FOLDER,
        "log.cleaner.dedupe.buffer.size": str(deployment.cleaner_buffer_mib * _MIB),
        "auto.create.topics.enable": "false",
        "unclean.leader.election.enable": "false",
        # The first controller applies these three when the cluster is formed.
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
        # Kafka's default is 7 days. A group that pauses for longer must not lose its place in a topic that
        # keeps messages for longer, or for ever.
        "offsets.retention.minutes": str(OFFSETS_RETENTION_MINUTES),
        "group.initial.rebalance.delay.ms": str(deployment.rebalance_delay_ms),
    }
    if node.is_broker and node.rack:
        properties["broker.rack"] = node.rack
    if node.is_broker and deployment.cpus:
        # Scale the threads with the CPU limit, but never below Kafka's defaults.
        properties |= {
            "num.network.threads": str(max(3, deployment.cpus + 1)),
            "num.io.threads": str(max(8, 4 * deployment.cpus)),
            "num.replica.fetchers": str(min(4, max(1, deployment.cpus // 2))),
        }
    if node.is_broker:
        properties |= _FETCHERS_THAT_SYNC
    if len(topology.nodes) > 1:
        properties |= _FAILURE_DETECTION
    if topology.has_several_hosts:
        # The interval is also the heartbeat's timeout, and a network is slower than one host.
        properties["broker.heartbeat.interval.ms"] = "500"
        # Connections to a lost host time out instead of failing, and elections must not wait long.
        properties["socket.connection.setup.timeout.ms"] = "1000"
        properties["socket.connection.setup.timeout.max.ms"] = "3000"
    if deployment.cpus:
        properties["num.recovery.threads.per.data.dir"] = str(max(2, deployment.cpus))
    properties |= {
        # The images copy values into a properties file, where a backslash starts an escape.
        name: value.replace("\\", "\\\\")
        for name, value in settings.cluster.kafka_settings.items()
        if name not in DYNAMIC
    }
    variables = {
        "KAFKA_" + name.replace("_", "__").replace("-", "___").replace(".", "_").upper(): value
        for name, value in properties.items()
    }
    variables["CLUSTER_ID"] = topology.cluster_id
    return dict(sorted(variables.items()))


def dynamic(settings: Settings) -> dict[str, str]:
    """Returns the cluster-wide dynamic configuration, sorted by name. A change needs no restart."""
    deployment = settings.deployment
    config = {
        "log.segment.bytes": str(deployment.segment_mib * _MIB),
        # Dynamic values override the environment, and Kafka sets the first of these itself when a cluster is
        # formed. Setting both here lets a refresh detect manual changes.
        "min.insync.replicas": str(deployment.min_insync_replicas),
        "unclean.leader.election.enable": "false",
        # Each batch is on disk before it is acknowledged: a power failure loses what is only in memory.
        "log.flush.interval.messages": "1",
    }
    config |= {name: value for name, value in settings.cluster.kafka_settings.items() if name in DYNAMIC}
    return dict(sorted(config.items()))


def start_command(node: Node, cluster: Topology, settings: Settings) -> tuple[str, ...]:
    """Returns the container's command: our start script, then the image's with ``NAME=VALUE`` arguments.

    These variables reach only the broker. In the container's environment, they would give every tool that
    ``docker exec`` starts the broker's heap and JMX port.
    """
    # A public image sets an empty list of advertised listeners, which a controller rejects.
    unset = () if node.is_broker else ("env", "--unset=KAFKA_ADVERTISED_LISTENERS")
    # Kafka keeps PEM keys in an encrypted in-memory store. With Java's default iteration count, reloading a
    # certificate blocks the node for many seconds.
    options = " -Dkeystore.pkcs12.keyPbeIterationCount=1" if settings.security.is_on else ""
    if cluster.uses_host_addresses:
        options += f" -Djdk.net.hosts.file={hosts_file.path(node)}"
    heap = (settings.cluster.kafka if node.is_broker else settings.cluster.controller).heap_mib
    agent = yaml.safe_load(_AGENT_SETTINGS.read_text(encoding="utf-8"))
    if settings.security.is_closed:
        # The start script puts the content of a file in the place of its name between two @.
        login = {"username": service_logins.USER, "password": f"@{service_logins.PASSWORD}@"}
        agent["httpServer"] = {"authentication": {"basic": login}}
    return (
        *unset,
        *("bash", "-c", start_script(), json.dumps(agent, separators=(",", ":"))),
        START_COMMAND,
        f"KAFKA_HEAP_OPTS=-Xms{heap}m -Xmx{heap}m",
        f"KAFKA_JVM_PERFORMANCE_OPTS={settings.deployment.jvm_options}{options}",
        f"KAFKA_JMX_PORT={node.jmx_port}",
        f"KAFKA_JMX_HOSTNAME={JMX_HOST}",
        *([f"KAFKA_JMX_OPTS={_JMX_LOGIN}"] if settings.security.has_users else ()),
        # Without it, one public image writes garbage collection logs that are never deleted.
        "EXTRA_ARGS=-name kafkaServer",
    )


def start_script() -> str:
    """Returns the script that guards a node's data. It has no comments, so editing one restarts nothing."""
    lines = map(str.strip, _START_SCRIPT.read_text(encoding="utf-8").splitlines())
    return "\n".join(line for line in lines if line and not line.startswith("#"))


def listener_properties(node: Node, cluster: Topology) -> dict[str, str]:
    """Returns the broker properties that define a node's listeners."""
    security = cluster.security
    all_listeners = cluster.listeners_of(node)
    controllers = [listener.name for listener in all_listeners if listener.of_controllers]
    if SWITCH in (security.step, cluster.hosts_step):
        controllers.reverse()
    if not node.is_broker and security.step == DONE:  # bash cannot speak TLS, and not every image has openssl
        controllers += [listener.name for listener in all_listeners if listener.port == HEALTH_PORT]
    properties = {
        "controller.listener.names": ",".join(controllers),
        "listeners": ",".join(
            f"{listener.name}://{listener.host}:{listener.port}"
            for listener in all_listeners
            if (node.is_controller if listener.name in controllers else node.is_broker)
        ),
        "listener.security.protocol.map": ",".join(
            f"{listener.name}:{listener.protocol}" for listener in all_listeners
        ),
    }
    if node.is_broker:
        properties["inter.broker.listener.name"] = "PEERS" if security.step in SWITCHED else "INTERNAL"
        properties["advertised.listeners"] = ",".join(
            f"{listener.name}://{_advertised(listener, node, cluster)}"
            for listener in all_listeners
            if listener.port != HEALTH_PORT
            # Controllers advertise only the listener that other hosts reach.
            and (node.is_controller and listener.between_hosts if listener.of_controllers else True)
        )
    return properties | _security_properties(security, all_listeners)


def _advertised(listener: Listener, node: Node, cluster: Topology) -> str:
    if listener.between_hosts and not listener.of_controllers:
        # Followers try only one address of a name, so the host's address is advertised. They get the new one
        # when a broker that moved registers again.
        return f"{node.host.address}:{listener.port}"
    outside = listener.outside
    if outside is None and cluster.uses_host_addresses and listener.name in _ON_NETWORK:
        outside = _ON_NETWORK[listener.name]  # its clients must find brokers on other hosts, too
    if outside is None:
        return f"{node.name}:{listener.port}"
    return node.published(outside)


def _security_properties(security: Security, all_listeners: tuple[Listener, ...]) -> dict[str, str]:
    """Returns the TLS, SASL and authorizer properties; none for a cluster without security."""
    if security.step == PLAIN:
        return {}
    properties = {
        "ssl.keystore.type": "PEM",
        "ssl.truststore.type": "PEM",
        # The quorum's client never reloads a certificate. So the nodes' internal certificates are long-lived,
        # and only those that applications see are renewed.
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
            for listener in all_listeners
            if listener.needs_certificate
        },
    }
    if security.has_users:
        # While plaintext listeners exist, their clients keep all permissions.
        anonymous = "" if security.step == DONE else ";User:ANONYMOUS"
        properties |= {
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": f"User:{NODE}{anonymous}",
            "ssl.principal.mapping.rules": "RULE:^CN=([^,]+).*$/$1/,DEFAULT",
        }
    if security.profile == SCRAM:
        login = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
        properties |= {
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "listener.name.apps.scram-sha-512.sasl.jaas.config": login,
            "listener.name.outside.scram-sha-512.sasl.jaas.config": login,
            # Disconnects a deleted user after this time at the latest.
            "connections.max.reauth.ms": "300000",
        }
    return properties
