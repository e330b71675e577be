"""The section ``cluster``: reads it and checks its keys against each other. Pure."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from messaging.config import broker_settings
from messaging.config.environments import ENVIRONMENT_DEFAULTS, DeploymentSettings
from messaging.config.fields import Fields, Section
from messaging.config.hosts import Host, is_loopback
from messaging.config.keys import DEDICATED, DEFAULT_LOG_LEVEL, KEYS
from messaging.conventions import ports
from messaging.conventions.naming import FIRST_CONTROLLER_ID
from messaging.texts.phrases import bare_key, override_example, phrase, stack_key

_JVM_OVERHEAD_MIB = 256
"""What a JVM needs beside its heap: code, threads, buffers."""
_BROKER_HEAP_MIB = 112
"""What a broker needs beside its buffer for compaction."""
_LEAST_DURABLE_MIN_INSYNC = 2
_LEAST_DURABLE_QUORUM = 3
_QUORUM_OVERRIDE = "quorum {}"


@dataclass(frozen=True, kw_only=True, slots=True)
class Java:
    """The heap size and the memory limit of a container with one JVM."""

    heap_mib: int
    memory_mib: int


@dataclass(frozen=True, kw_only=True, slots=True)
class BrokerAddress:
    """A broker's address for clients, with its host and rack."""

    advertised_host: str
    port: int
    jmx_port: int
    rack: str
    host: Host = field(default_factory=Host)
    is_port_chosen: bool = False
    is_jmx_port_chosen: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class OwnClusterSettings:
    """The settings of a stack's own Kafka nodes."""

    deployment: DeploymentSettings
    """The environment's defaults, with the stack's changes."""
    kafka: Java
    dedicated: bool
    controller: Java
    addresses: tuple[BrokerAddress, ...]
    ready_timeout_seconds: int
    kafka_settings: Mapping[str, str]
    log_level: str = DEFAULT_LOG_LEVEL
    moves_replicas: bool = True
    move_rate_mib: int = 50
    """MiB a second."""
    data_folder: str = ""
    node_folders: Mapping[str, str] = field(default_factory=dict)
    """The data folders of single nodes, by id."""
    deployed_ports: Mapping[str, int] = field(default_factory=dict)
    """The port at which Pulumi reaches each deployed broker, by the broker's name."""

    def folder_of(self, node_id: int, host: Host) -> str:
        """Return the folder that is chosen for a node's data; empty for a plain volume."""
        return (self.node_folders.get(str(node_id)) or host.data_folder or self.data_folder).rstrip("/")


def read(
    section: Section,
    config: Fields,
    overrides: Mapping[str, str],
    *,
    hosts: Sequence[Host],
    is_reached: bool,
    brokers_moved: bool = True,
) -> OwnClusterSettings:
    """Read the section ``cluster``, and add its faults to ``config``.

    ``is_reached`` if other machines can reach published ports. ``brokers_moved`` if brokers have moved to
    their hosts; until then, all run on the first one.
    """
    stack_values = {
        key.deployment_field: section[key.path.partition(".")[2]] for key in KEYS if key.deployment_field
    }
    deployment = replace(ENVIRONMENT_DEFAULTS[config.environment], **stack_values)
    kafka = read_java_memory("cluster", section, config)
    dedicated = section["controllers"] == DEDICATED
    _check_replicas(config, deployment)
    _check_quorum(config, deployment, overrides, dedicated=dedicated)
    brokers = _without_controllers(section["nodes"], config, deployment.controllers if dedicated else 0)
    addresses = _addresses(brokers, config, deployment, hosts, is_reached=is_reached)
    if deployment.durable and len(hosts) > 1:
        voters = (
            round_robin(hosts, deployment.controllers)
            if dedicated
            else [address.host for address in addresses]
        )
        _check_hosts(config, voters[: deployment.controllers])
    if not brokers_moved:
        addresses = tuple(
            replace(address, host=hosts[0], advertised_host=hosts[0].advertised)
            if address.advertised_host == address.host.advertised
            else replace(address, host=hosts[0])
            for address in addresses
        )
    buffer = min(deployment.cleaner_buffer_mib, kafka.heap_mib - _BROKER_HEAP_MIB)
    return OwnClusterSettings(
        deployment=replace(deployment, cleaner_buffer_mib=buffer),
        kafka=kafka,
        dedicated=dedicated,
        controller=read_java_memory("cluster.controllerNodes", section["controllerNodes"], config),
        addresses=addresses,
        ready_timeout_seconds=section["readyTimeout"],
        kafka_settings=_kafka_settings(section["settings"], durable=deployment.durable),
        log_level=section["logLevel"],
        moves_replicas=section["moveReplicas"],
        move_rate_mib=section["moveRate"],
        data_folder=section["dataFolder"],
        node_folders={number: node["dataFolder"] for number, node in section["nodes"].items()},
    )


def read_java_memory(name: str, section: Section, config: Fields) -> Java:
    """Read a section's ``heap`` and ``memory``, and check that the heap fits."""
    heap = section["heap"]
    memory = section["memory"]
    least = heap + _JVM_OVERHEAD_MIB
    if memory < least:
        problem = f"is {memory}m, too little for a heap of {heap}m: Java needs {least}m"
        config.fault(f"{name}.memory", problem)
    return Java(heap_mib=heap, memory_mib=memory)


def round_robin(hosts: Sequence[Host], count: int) -> list[Host]:
    """Assign ``count`` nodes to the hosts in turn."""
    return [hosts[number % len(hosts)] for number in range(count)]


def accepted(deployment: DeploymentSettings, overrides: Mapping[str, str]) -> str:
    """Describe the override that allows a small quorum; empty if none applies."""
    change = _QUORUM_OVERRIDE.format(deployment.controllers)
    if not deployment.durable or deployment.controllers >= _LEAST_DURABLE_QUORUM or change not in overrides:
        return ""
    return f"accepted by messaging:overrides: {change}, because {overrides[change]}"


def _kafka_settings(fields: Fields, *, durable: bool) -> dict[str, str]:
    """Return the valid settings of ``cluster.settings``."""
    valid = {}
    for name in fields.names():
        if not broker_settings.RULE.fullmatch(name):
            fields.fault(name, "is not the name of a Kafka setting, such as log.retention.ms")
        elif reason := broker_settings.refusal(
            name, fields.plain(name) if name in broker_settings.OUR_KEYS else ""
        ):
            fields.fault(name, phrase("cannot be set here: ", reason))
        elif value := fields.plain(name):
            if not (value.isprintable() and value.isascii() and value == value.strip()):
                fields.fault(name, "has a line break, a blank at an end or a character that is not ASCII")
            elif problem := broker_settings.fault(name, value, durable=durable):
                fields.fault(name, problem)
            else:
                valid[name] = value
    return valid


def _check_replicas(config: Fields, deployment: DeploymentSettings) -> None:
    replicas = deployment.replication_factor
    in_sync = deployment.min_insync_replicas
    if replicas > deployment.brokers:
        problem = f"is {replicas}, more than there are brokers ({deployment.brokers})"
        config.fault("cluster.replicationFactor", problem)
    if in_sync > replicas:
        problem = f"is {in_sync}, but there are only {replicas} replicas: nothing could ever be written"
        config.fault("cluster.minInsyncReplicas", problem)
    elif deployment.durable and in_sync == replicas:
        problem = f"is {in_sync} of {replicas} replicas: any broker's failure would stop all writers"
        config.fault("cluster.minInsyncReplicas", f"{problem}. At most {replicas - 1} here")
    if deployment.durable and in_sync < _LEAST_DURABLE_MIN_INSYNC:
        problem = (
            f"is {in_sync}: a message would be acknowledged by a single broker, and lost with that broker"
        )
        config.fault("cluster.minInsyncReplicas", problem)


def _check_quorum(
    config: Fields, deployment: DeploymentSettings, overrides: Mapping[str, str], *, dedicated: bool
) -> None:
    count = deployment.controllers
    least = _LEAST_DURABLE_QUORUM
    if count % 2 == 0:
        config.fault(
            "cluster.quorum", f"is {count}: an even number survives no more failures than {count - 1} do"
        )
    elif not dedicated and count > deployment.brokers:
        config.fault(
            "cluster.quorum",
            f"is {count}, more than there are brokers ({deployment.brokers}) to be controllers",
        )
    elif deployment.durable and count < least and not accepted(deployment, overrides):
        problem = phrase(
            f"is {count}: losing that controller's disk would lose all topics. Use at least {least}. An "
            "existing cluster cannot change its quorum; to keep it, give a reason: ",
            override_example(_QUORUM_OVERRIDE.format(count)),
        )
        config.fault("cluster.quorum", problem)


def _check_hosts(config: Fields, voters: Sequence[Host]) -> None:
    """Report a host that has a majority of the controllers."""
    for host, count in Counter(host.name for host in voters).items():
        if 2 * count > len(voters):
            problem = (
                f"has {count} of the {len(voters)} controllers on host {host}, whose failure would stop all "
                "writers. Use three hosts or more, and spread cluster.nodes over them. With only two "
                "machines, run a new platform on one: docs/production.md#on-another-machine"
            )
            config.fault("hosts", problem)


def _without_controllers(nodes: Section, config: Fields, controllers: int) -> Section:
    """Return ``cluster.nodes`` without the dedicated controllers, which take only a data folder."""
    ids = [str(FIRST_CONTROLLER_ID + number) for number in range(controllers)]
    for number in ids:
        for key, value in nodes.get(number, {}).items():
            if value and key != "dataFolder":
                config.fault(
                    f"cluster.nodes.{number}.{key}",
                    phrase("is for brokers. A controller has only ", bare_key("dataFolder")),
                )
    return {number: node for number, node in nodes.items() if number not in ids}


def _addresses(
    section: Section,
    config: Fields,
    deployment: DeploymentSettings,
    hosts: Sequence[Host],
    *,
    is_reached: bool,
) -> tuple[BrokerAddress, ...]:
    addresses = []
    numbers = [str(number) for number in range(1, deployment.brokers + 1)]
    for name in section.keys() - set(numbers):
        config.fault(f"cluster.nodes.{name}", f"is not a broker. There are {', '.join(numbers)}")
    by_name = {host.name: host for host in hosts}
    for number, default_host in enumerate(round_robin(hosts, deployment.brokers), start=1):
        node = section.get(str(number), {})
        if (chosen := node.get("host")) and chosen not in by_name:
            known = ", ".join(name for name in by_name if name) or "none"
            config.fault(
                f"cluster.nodes.{number}.host",
                phrase(f"is {chosen}, not in ", stack_key("hosts"), f" ({known})"),
            )
        host = by_name.get(chosen, default_host)
        advertised = node.get("advertisedHost") or host.advertised
        # An address that all nodes share is checked once, with the hosts.
        if advertised != host.advertised and not is_reached and not is_loopback(advertised):
            problem = phrase(
                f"is {advertised}, but clients cannot reach the ports there. Set ",
                stack_key("listeners.bindAddress"),
                " to an address that they can reach, or use a name of this host itself, such as "
                f"kafka-{number}.localhost",
            )
            config.fault(f"cluster.nodes.{number}.advertisedHost", problem)
        address = BrokerAddress(
            host=host,
            advertised_host=advertised,
            port=node.get("port") or ports.broker(number),
            jmx_port=node.get("jmxPort") or ports.FIRST_JMX + number - 1,
            is_port_chosen=bool(node.get("port")),
            is_jmx_port_chosen=bool(node.get("jmxPort")),
            rack=node.get("rack") or host.name or (f"rack-{number}" if deployment.durable else ""),
        )
        addresses.append(address)
    racks = sorted({address.rack for address in addresses})
    if deployment.durable and len(racks) < min(deployment.replication_factor, deployment.brokers):
        problem = (
            f"are in the racks {', '.join(racks)}, fewer than the {deployment.replication_factor} replicas"
        )
        config.fault("cluster.nodes", f"{problem}: one rack's failure would take several of them")
    return tuple(addresses)
