"""Plans the bridge from MQTT to streams, its rights, and the Mosquitto of a stack without another broker."""

from collections.abc import Iterable

from components.plan import health_checks, service_settings
from components.plan.blueprint import Blueprint
from components.plan.service import Service
from components.plan.topology import Topology
from messaging import ports
from messaging.config.settings import Settings
from messaging.naming import BRIDGE, MQTT
from messaging.security import own_users
from messaging.services.payloads import LARGEST_PACKET
from messaging.services.settings_file import PORT
from messaging.streams import rights
from messaging.streams.dead_letters import DeadLetterClass, queue_name
from messaging.streams.model import LARGEST_BYTES, Stream
from messaging.streams.rights import Rule

_BRIDGE_MIB, _MOSQUITTO_MIB = 256, 512
_CONFIG, _DATA = "/etc/mosquitto.conf", "/mosquitto/data"
_MOSQUITTO = f"""\
listener {ports.MQTT}
allow_anonymous true
# The bridge's queue has no limit, also for QoS 0. A larger packet is refused, not acknowledged.
max_queued_messages 0
queue_qos0_messages true
upgrade_outgoing_qos true
# What is on its way to the bridge is in memory twice.
max_inflight_bytes {LARGEST_PACKET}
max_packet_size {LARGEST_PACKET}
persistence true
persistence_location {_DATA}/
autosave_interval 10
connection_messages false
log_type error
log_type warning
log_type notice
"""


def services(settings: Settings, cluster: Topology, streams: Iterable[Stream]) -> dict[str, Service]:
    """Returns the bridge and Mosquitto by role, as far as the stack has them."""
    if not (mqtt := settings.mqtt):
        return {}
    streams, owner = [stream for stream in streams if stream.mqtt_topic], settings.owner
    name, broker = (owner.name(f"{it}{settings.level.suffix}") for it in ("mqtt-bridge", "mosquitto"))
    largest = settings.cluster.kafka_settings.get("message.max.bytes", LARGEST_BYTES)
    values = {
        "kafka": service_settings.kafka(settings, cluster)
        | service_settings.registry(settings, settings.host),
        "mqtt": {
            "url": mqtt.url or f"mqtt://{broker}:{ports.MQTT}",
            "clientId": mqtt.client_id or f"{owner.project}-{owner.stack}-{name}",
            "user": mqtt.user,
            "password": mqtt.password,
            "authority": mqtt.authority,
            "pair": mqtt.pair,
        },
        "routes": [
            {
                "stream": stream.name,
                "pattern": stream.mqtt_topic,
                "queue": _queue(stream),
                "has_key_schema": any(it.name == f"{stream.name}-key" for it in stream.subjects),
                "limit": int(float(stream.settings.get("max.message.bytes", largest))),
            }
            for stream in streams
        ],
    }
    bridge = Blueprint(
        name=name,
        role=BRIDGE,
        image=settings.images.services,
        network=cluster.network,
        host=settings.host,
        memory_mib=_BRIDGE_MIB,
        health=health_checks.http(PORT, "/health"),
        command=("python3", "-m", "messaging.services.bridge"),
        environment=service_settings.ENVIRONMENT,
        secret_files=service_settings.files(values),
        user=own_users.BRIDGE if settings.security.is_on else "",
        is_confined=True,
    )
    planned = Service(containers=(bridge,), metrics={BRIDGE: (f"{name}:{PORT}",)}, rules=rules(streams))
    return {BRIDGE: planned} | ({} if mqtt.url else {MQTT: _mosquitto(broker, settings, cluster)})


def rules(streams: Iterable[Stream]) -> tuple[Rule, ...]:
    """Returns the bridge's rights: to write to the streams that it fills, and to one queue of each."""
    return tuple(
        Rule(own_users.BRIDGE, rights.TOPIC, topic, "Write", has_twin=True)  # no stack has an older name
        for stream in streams
        if stream.mqtt_topic
        for topic in (stream.name, _queue(stream))
    )


def outputs(settings: Settings) -> dict[str, str]:
    """Returns the address at which devices publish, as an output of the stack."""
    own = f"mqtt://{settings.host.address}:{ports.MQTT + settings.port_offset}"
    return {"mqttUrl": settings.mqtt.url or own} if settings.mqtt else {}


def _queue(stream: Stream) -> str:
    has_own = DeadLetterClass.VALIDATION_ERROR in stream.queues
    return queue_name(stream.name, DeadLetterClass.VALIDATION_ERROR if has_own else DeadLetterClass.GENERAL)


def _mosquitto(name: str, settings: Settings, cluster: Topology) -> Service:
    container = Blueprint(
        name=name,
        role=MQTT,
        image=settings.images.mosquitto,
        network=cluster.network,
        host=settings.host,
        memory_mib=_MOSQUITTO_MIB,
        health=("CMD", "mosquitto_sub", "-E", "-t", "health"),
        command=("mosquitto", "-c", _CONFIG),
        files={_CONFIG: _MOSQUITTO},
        ports={ports.MQTT: ports.MQTT + settings.port_offset},
        data_volume=f"{name}-data",
        data_folder=_DATA,
    )
    return Service(containers=(container,))
