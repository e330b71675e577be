"""Plans the bridge from MQTT to streams, and its rights."""

import json
from collections.abc import Iterable

from messaging.components.plan import health_checks, rabbitmq, service_settings
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.service import ServicePlan
from messaging.components.plan.topology import Topology
from messaging.config.mqtt_settings import Mqtt
from messaging.config.rules import FOREVER
from messaging.config.security import SWITCHED
from messaging.config.settings import Settings
from messaging.conventions.naming import BRIDGE
from messaging.devices import rabbit_rules
from messaging.security import own_users
from messaging.security.credentials import FOLDER
from messaging.services.settings_file import PORT
from messaging.streams import rights
from messaging.streams.devices.route import Route
from messaging.streams.model import LARGEST_BYTES, StreamEntry
from messaging.streams.rights import AclRule

_MEMORY_MIB = 256
_STATE = "/var/lib/bridge"


def service(settings: Settings, cluster: Topology, streams: Iterable[StreamEntry]) -> ServicePlan | None:
    """Returns the bridge, if the stack has one. Only its secret files and rights depend on the streams."""
    if not (mqtt := settings.mqtt):
        return None
    name = container_name(settings)
    largest = int(float(settings.cluster.kafka_settings.get("message.max.bytes", LARGEST_BYTES)))
    routes = [Route.of_stream(stream, largest) for stream in streams if stream.mqtt_topic]
    patterns = {route.pattern.text for route in routes}
    unsaved = [route for route in mqtt.unsaved_routes if route["pattern"] not in patterns]
    values = {
        "kafka": service_settings.kafka(settings, cluster)
        | service_settings.registry(settings, settings.host),
        "mqtt": _login_at_url(settings, mqtt) if mqtt.url else _login_at_rabbitmq(settings),
        **({"sessionSeconds": mqtt.session_seconds} if mqtt.url and mqtt.session_seconds != FOREVER else {}),
        **({} if mqtt.url else {"isStackBroker": True}),
        "stateFolder": _STATE,
        "routes": [route.to_plain() for route in routes],
        **({"unsavedRoutes": unsaved} if unsaved else {}),
    }
    bridge = Blueprint(
        name=name,
        role=BRIDGE,
        image=settings.images.services,
        network=cluster.network,
        host=settings.host,
        memory_mib=_MEMORY_MIB,
        health=health_checks.http(PORT, "/health"),
        command=("python3", "-m", "messaging.services.bridge"),
        environment=service_settings.environment(settings),
        secret_files=service_settings.files(values),
        data_volume=f"{name}-data",
        data_folder=_STATE,
        user=own_users.BRIDGE if settings.security.is_on else "",
        is_confined=True,
    )
    own_url = rabbitmq.url(settings.security, settings.host.advertised, settings.port_offset)
    return ServicePlan(
        containers=(bridge,),
        metrics={BRIDGE: (f"{name}:{PORT}",)},
        rules=_rules(routes),
        outputs={"mqttUrl": mqtt.url or own_url},
    )


def dropped_routes(deployed_file: str, streams: Iterable[StreamEntry]) -> dict[str, str]:
    """Returns the deployed patterns whose queued messages none of ``streams`` would get, by former stream."""
    patterns = {stream.name: stream.mqtt_topic for stream in streams if stream.mqtt_topic}
    return {
        route["stream"]: route["pattern"]
        for route in json.loads(deployed_file or "{}").get("routes", ())
        if route["stream"] not in patterns and route["pattern"] not in patterns.values()
    }


def client_id(settings: Settings) -> str:
    """Returns the name of the bridge's session at the broker in ``mqtt.url``."""
    chosen = settings.mqtt.client_id if settings.mqtt else ""
    return chosen or f"{settings.owner.project}-{settings.owner.stack}-{container_name(settings)}"


def container_name(settings: Settings) -> str:
    """Returns the name of the bridge's container."""
    return settings.owner.name(f"mqtt-bridge{settings.deployment.suffix}")


def _login_at_url(settings: Settings, mqtt: Mqtt) -> dict[str, str]:
    return {
        "url": mqtt.url,
        "clientId": client_id(settings),
        "user": mqtt.user,
        "password": mqtt.password,
        "authority": mqtt.authority,
        "pair": mqtt.pair,
    }


def _login_at_rabbitmq(settings: Settings) -> dict[str, str]:
    url = rabbitmq.url(settings.security, rabbitmq.container_name(settings))
    login = {"url": url, "clientId": rabbit_rules.BRIDGE}
    if settings.security.step not in SWITCHED:
        return login | {"user": rabbit_rules.BRIDGE_WITHOUT_LOGIN}
    return login | {
        "authorityFile": f"{FOLDER}/{rabbit_rules.AUTHORITY_FILE}",
        "pairFile": f"{FOLDER}/{rabbit_rules.PAIR_FILE}",
    }


def _rules(routes: Iterable[Route]) -> tuple[AclRule, ...]:
    """Returns the bridge's rights: to write to the streams that it fills, and to one queue of each."""
    return tuple(
        AclRule(own_users.BRIDGE, rights.TOPIC, topic, "Write")
        for route in routes
        for topic in (route.stream, route.queue)
    )
