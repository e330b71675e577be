"""Plans the RabbitMQ of a stack that has a bridge and no other MQTT broker.

One plan serves the public image and the built one. It depends on neither streams nor devices, so a change of
those never restarts the broker. ``rabbitmq_amendments.erl`` changes what no setting can.
"""

import json
from collections.abc import Iterable
from pathlib import Path

from messaging.components.plan import service_logins
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.service import ServicePlan
from messaging.components.plan.topology import Topology
from messaging.config.security import DONE, SWITCHED, Security
from messaging.config.settings import Settings
from messaging.conventions import ports
from messaging.conventions.naming import MQTT
from messaging.devices import rabbit_rules
from messaging.security import own_users
from messaging.security.credentials import FOLDER
from messaging.streams.devices.route import LARGEST_PACKET
from messaging.streams.model import StreamEntry

DATA = "/var/lib/rabbitmq"
_FILES = "/etc/messaging"
_SCRIPTS = ("rabbitmq.sh", "rabbitmq_amend.escript", "rabbitmq_amendments.erl")
_READY = "/var/log/rabbitmq/ready"
_LOG_BYTES = 32_000_000
"""The size of the write-ahead log, which is also held in memory. The default is 512 MiB."""
_WEEK_MS = 7 * 86_400_000
COMMAND = ("sh", f"{_FILES}/rabbitmq.sh", _READY)
ENVIRONMENT = {
    "RABBITMQ_CONFIG_FILE": f"{_FILES}/rabbitmq.conf",
    # This folder does not exist, so the public image's own settings do not apply.
    "RABBITMQ_CONFIG_FILES": f"{_FILES}/conf.d",
    "RABBITMQ_ENABLED_PLUGINS_FILE": f"{_FILES}/enabled_plugins",
    # The data is stored under this name. With the default, a renamed container would start empty.
    "RABBITMQ_NODENAME": "rabbit@localhost",
    # Erlang's own ports stay inside the container.
    "ERL_EPMD_ADDRESS": "127.0.0.1",
    "RABBITMQ_CTL_ERL_ARGS": "-kernel inet_dist_use_interface {127,0,0,1}",
    # By default each scheduler is bound to one processor, which Kafka's nodes may keep busy.
    "RABBITMQ_SCHEDULER_BIND_TYPE": "u",
    # Later versions read this instead of `raft.wal_max_size_bytes`, and 4.0 refuses its key in the file.
    "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": f"-rabbit quorum_wal_max_size_bytes {_LOG_BYTES}",
    # A dump would hold messages and keys, and fill the volume.
    "ERL_CRASH_DUMP_SECONDS": "0",
}


def service(settings: Settings, cluster: Topology, _streams: Iterable[StreamEntry]) -> ServicePlan | None:
    """Returns RabbitMQ, if the stack has one."""
    if not settings.mqtt or settings.mqtt.url:
        return None
    name = container_name(settings)
    listeners = listener_ports(settings.security)
    container = Blueprint(
        name=name,
        role=MQTT,
        image=settings.images.rabbitmq,
        network=cluster.network,
        host=settings.host,
        memory_mib=settings.mqtt.memory_mib,
        health=health(listeners),
        environment=ENVIRONMENT | service_logins.variables(settings),
        command=COMMAND,
        files=files(settings.mqtt.memory_mib, listeners),
        ports={port: port + settings.port_offset for port in listeners},
        # Each device takes one, and Docker 29 allows 1,024.
        open_files=settings.deployment.open_files,
        data_volume=f"{name}-data",
        data_folder=DATA,
        user=own_users.MQTT_BROKER if settings.security.is_on else "",
    )
    return ServicePlan(containers=(container,), metrics={MQTT: (f"{name}:{ports.MQTT_METRICS}",)})


def container_name(settings: Settings) -> str:
    """Returns the container to which the bridge connects without ``mqtt.url``."""
    return settings.owner.name(f"rabbitmq{settings.deployment.suffix}")


def listener_ports(security: Security) -> tuple[int, ...]:
    """Returns the container's MQTT ports. During a transition, devices without certificates still get in."""
    if not security.is_on:
        return (ports.MQTT,)
    return (ports.MQTT_TLS,) if security.step == DONE else (ports.MQTT, ports.MQTT_TLS)


def url(security: Security, host: str, offset: int = 0) -> str:
    """Returns the address that the bridge and devices should use."""
    if security.step in SWITCHED:
        return f"mqtts://{host}:{ports.MQTT_TLS + offset}"
    return f"mqtt://{host}:{ports.MQTT + offset}"


def health(listeners: Iterable[int]) -> tuple[str, ...]:
    """Checks that the queue and the permissions have been imported, and that each listener accepts."""
    accepts = (f": <>/dev/tcp/127.0.0.1/{port}" for port in listeners)
    return "CMD", "bash", "-c", " && ".join((f"[ -e {_READY} ]", *accepts))


def files(memory_mib: int, listeners: tuple[int, ...]) -> dict[str, str]:
    """Returns the container's files."""
    steps = rabbit_rules.boot_definitions(allows_anonymous=ports.MQTT in listeners)
    contents = {
        "rabbitmq.conf": _config(memory_mib) + _listeners(listeners),
        "enabled_plugins": "[rabbitmq_mqtt, rabbitmq_prometheus].\n",
        **{f"definitions/{number}.json": json.dumps(step) for number, step in enumerate(steps, start=1)},
        **{name: Path(__file__).with_name(name).read_text(encoding="utf-8") for name in _SCRIPTS},
    }
    return {f"{_FILES}/{name}": text for name, text in contents.items()}


def _config(memory_mib: int) -> str:
    return f"""\
listeners.tcp = none
distribution.listener.interface = 127.0.0.1
prometheus.tcp.port = {ports.MQTT_METRICS}
management_agent.disable_metrics_collector = true

# With definitions, RabbitMQ creates no user `guest`.
definitions.import_backend = local_filesystem
definitions.local.path = {_FILES}/definitions

# The default deletes the bridge's queue after one day without the bridge.
mqtt.max_session_expiry_interval_seconds = infinity
# The bridge acknowledges nothing while Kafka is away. After this time, it gets its messages again.
consumer_timeout = {_WEEK_MS}
# Messages on their way to a subscriber. The default is 10, whatever the bridge asks for.
mqtt.prefetch = 1000
# A larger packet is refused, not acknowledged.
mqtt.max_packet_size_authenticated = {LARGEST_PACKET}
max_message_size = {LARGEST_PACKET}
# All devices connect at once after a restart.
mqtt.tcp_listen_options.backlog = 4096
# With the defaults of 5 and 10 seconds, their handshakes would time out together, again and again.
ssl_handshake_timeout = 60000
mqtt.login_timeout = 60000

# At these limits RabbitMQ stops reading from devices. It does not see the container's own limit.
total_memory_available_override_value = {memory_mib * 2**20}
vm_memory_high_watermark.relative = 0.6
disk_free_limit.absolute = 256MiB
raft.wal_max_size_bytes = {_LOG_BYTES}

log.console = true
log.console.use_colors = off
log.file = false
log.connection.level = warning
"""


def _listeners(listeners: tuple[int, ...]) -> str:
    if ports.MQTT in listeners:
        plain = f"mqtt.listeners.tcp.default = {ports.MQTT}\nmqtt.allow_anonymous = true\n"
    else:
        plain = "mqtt.listeners.tcp = none\nmqtt.allow_anonymous = false\n"
    if ports.MQTT_TLS not in listeners:
        return plain
    return f"""{plain}
mqtt.listeners.ssl.default = {ports.MQTT_TLS}
ssl_options.cacertfile = {FOLDER}/{rabbit_rules.AUTHORITY_FILE}
ssl_options.certfile = {FOLDER}/{rabbit_rules.PAIR_FILE}
ssl_options.keyfile = {FOLDER}/{rabbit_rules.PAIR_FILE}
ssl_options.verify = verify_peer
ssl_options.fail_if_no_peer_cert = true
# A certificate's common name is the user, and its DNS name is the only client id that it may use.
mqtt.ssl_cert_login = true
ssl_cert_login_from = common_name
mqtt.ssl_cert_client_id_from = subject_alternative_name
"""
