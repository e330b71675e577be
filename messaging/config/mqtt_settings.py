"""The section ``mqtt``: the broker from which the bridge takes the messages of devices."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from messaging.config.existing_cluster import certificate_file
from messaging.config.fields import Fields, Section
from messaging.config.hosts import Host, is_loopback
from messaging.config.rules import FOREVER
from messaging.config.security import DONE, Security
from messaging.texts.phrases import bare_key, phrase

PASSWORD = "mqttPassword"  # noqa: S105 - a name
KEY = "mqttKey"
_EXTERNAL_BROKER_KEYS = ("user", "authority", "certificate")


@dataclass(frozen=True, kw_only=True, slots=True)
class Mqtt:
    """An MQTT broker, and the bridge's login there."""

    url: str
    """Empty for the platform's own RabbitMQ."""
    client_id: str = ""
    """Empty for an id that is derived from the stack."""
    session_seconds: int = FOREVER
    memory_mib: int = 2048
    """The memory limit of the platform's own RabbitMQ."""
    user: str = ""
    password: str = field(default="", repr=False)
    authority: str = ""
    """The broker's certificate authority, as PEM; empty for those that the system trusts."""
    pair: str = field(default="", repr=False)
    """The key and the certificate of the bridge, as PEM."""
    unsaved_routes: tuple[Mapping[str, Any], ...] = ()
    """From the state: the routes of a bridge before 0.6.0, which had no volume to save them in."""


def read_mqtt(values: Section, config: Fields, root: Path, host: Host, security: Security) -> Mqtt | None:
    """Read ``mqtt`` and its secrets from all values; None for a stack without a bridge."""
    section = values["mqtt"]
    password = values[PASSWORD]
    key = values[KEY]
    url = section["url"]
    is_production = values["environment"] == "prod"
    if not (section["enabled"] if config.section("mqtt").has_value("enabled") else url):
        return None
    for name, secret, is_set in (("user", PASSWORD, password), ("certificate", KEY, key)):
        if bool(section[name]) != bool(is_set):
            config.fault(
                f"mqtt.{name}",
                phrase("and the secret ", bare_key(secret), " belong together; one is missing"),
            )
    for name in filter(section.get, _EXTERNAL_BROKER_KEYS):
        if not url:
            config.fault(f"mqtt.{name}", "is for a broker of your own. Name it in mqtt.url")
        elif name != "user" and not url.startswith("mqtts:"):
            config.fault(f"mqtt.{name}", "is given, but mqtt.url has no TLS. It must begin with mqtts://")
    if url and config.section("mqtt").has_value("memory"):
        config.fault(
            "mqtt.memory", "is for the stack's RabbitMQ, which does not run with mqtt.url. Remove it"
        )
    if url and is_loopback(urlsplit(url).hostname or ""):
        problem = "which in a container is the container itself. Give the broker's address in the network"
        config.fault("mqtt.url", f"is {url}, {problem}")
    if is_production and url and not (section["user"] or section["certificate"]):
        config.fault("mqtt.url", "needs a login in production. Give mqtt.user or mqtt.certificate")
    if is_production and not url and security.step != DONE and not is_loopback(host.bind_address):
        problem = (
            f"would run an anonymous broker on {host.bind_address}, where anybody could write as any device"
        )
        remedy = "Finish security.transition first" if security.is_on else "Set security.profile"
        config.fault("mqtt.enabled", f"{problem}. {remedy}, so that devices log in")
    certificate = certificate_file(section["certificate"], "mqtt.certificate", config, root)
    return Mqtt(
        url=url,
        client_id=section["clientId"],
        session_seconds=section["sessionExpiry"],
        memory_mib=section["memory"],
        user=section["user"],
        password=password,
        authority=certificate_file(section["authority"], "mqtt.authority", config, root),
        pair=f"{key.strip()}\n{certificate}" if certificate else "",
    )
