"""Plans the Mosquitto of a stack that has a bridge and no other MQTT broker.

Mosquitto has no limit or expiry for single clients, and without one any session can fill its memory. So all
get the limit that the memory allows, and a script reads in the log whose queue is full.
``persistent_client_expiration`` would end the bridge's session, too.
"""

from collections.abc import Iterable
from pathlib import Path

from messaging.components.plan import bridge
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.service import ServicePlan
from messaging.components.plan.topology import Topology
from messaging.config.settings import Settings
from messaging.conventions import ports
from messaging.conventions.naming import MQTT
from messaging.streams import mqtt_losses
from messaging.streams.devices.route import LARGEST_PACKET
from messaging.streams.model import StreamEntry

_CONFIG = "/etc/mosquitto.conf"
_SCRIPT = "/etc/mosquitto.sh"
_DATA = "/mosquitto/data"
_MESSAGES_PER_MIB = 1100
"""Queued messages for each MiB of memory. A message takes about 400 bytes in addition to its payload."""
_PAYLOAD_SHARE = 7 / 16


def service(settings: Settings, cluster: Topology, _streams: Iterable[StreamEntry]) -> ServicePlan | None:
    """Returns Mosquitto, if the stack has one."""
    if not settings.mqtt or settings.mqtt.url:
        return None
    name = bridge.mosquitto_name(settings)
    container = Blueprint(
        name=name,
        role=MQTT,
        image=settings.images.mosquitto,
        network=cluster.network,
        host=settings.host,
        memory_mib=settings.mqtt.memory_mib,
        health=("CMD", "mosquitto_sub", "-E", "-t", "health"),
        command=command(bridge.client_id(settings)),
        files=files(settings.mqtt.memory_mib),
        ports={ports.MQTT: ports.MQTT + settings.port_offset},
        # Each device takes one. Mosquitto does not raise its own limit, which Docker 29 sets to 1,024.
        open_files=settings.deployment.open_files,
        data_volume=f"{name}-data",
        data_folder=_DATA,
    )
    return ServicePlan(containers=(container,))


def command(bridge_id: str) -> tuple[str, ...]:
    """Returns the container's command. Its script never ends the MQTT session of ``bridge_id``."""
    return ("sh", _SCRIPT, _CONFIG, _DATA, mqtt_losses.REPORTS, bridge_id)


def files(memory_mib: int) -> dict[str, str]:
    """Returns the container's files, with limits under which a full queue fits its memory."""
    config = f"""\
listener {ports.MQTT}
allow_anonymous true
# The limits of each session's queue, which takes QoS 0, too.
max_queued_messages {memory_mib * _MESSAGES_PER_MIB}
max_queued_bytes {int(memory_mib * 2**20 * _PAYLOAD_SHARE)}
queue_qos0_messages true
upgrade_outgoing_qos true
# What is on its way to the bridge is in memory twice.
max_inflight_bytes {LARGEST_PACKET}
# A larger packet is refused, not acknowledged.
max_packet_size {LARGEST_PACKET}
persistence true
persistence_location {_DATA}/
autosave_interval 10
connection_messages false
log_type error
log_type warning
log_type notice
# A failed save is logged at this level.
log_type information
"""
    return {_CONFIG: config, _SCRIPT: Path(__file__).with_suffix(".sh").read_text(encoding="utf-8")}
