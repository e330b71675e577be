"""Default connections, settings against data loss, and a check that reports all faults at once."""

import inspect
import logging
import math
import os
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any
from urllib.parse import urlsplit

import confluent_kafka

from messaging.client.errors import SettingsError
from messaging.conventions import client_addresses, client_settings
from messaging.conventions.client_timeouts import METADATA, REFRESH, TIMEOUTS
from messaging.registry.client import RegistryClient, UnreachableError
from messaging.security import oauth_logins, oauth_settings
from messaging.security.credentials import Credentials, Files, NoCredentialsError
from messaging.security.secret_variables import settings_in

KAFKA: Mapping[str, Any] = {"bootstrap.servers": "localhost:9092"}
"""The development platform's address."""
REGISTRY: Mapping[str, str] = {"url": "http://localhost:8081"}
_TEXTS = ("ssl.ca.pem", "ssl.certificate.pem", "ssl.key.pem")
_FILES = ("ssl.ca.location", "ssl.certificate.location", "ssl.key.location")
_KAFKA_VARIABLES = {
    f"KAFKA_{name.replace('.', '_').upper()}": name
    for name in (
        "bootstrap.servers",
        "client.id",
        "security.protocol",
        "sasl.mechanism",
        "sasl.username",
        "sasl.password",
        *_TEXTS,
        *_FILES,
        *oauth_settings.OF_KAFKA,
    )
}
_REGISTRY_VARIABLES = {
    "SCHEMA_REGISTRY_URL": "url",
    "SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO": "basic.auth.user.info",
    **{
        f"SCHEMA_REGISTRY_{name.replace('.', '_').upper()}": name
        for name in (*_TEXTS, *_FILES, *oauth_settings.OF_REGISTRY)
    },
}
PRODUCER: dict[str, Any] = {**client_settings.PRODUCER}
DEAD_LETTER_PRODUCER: dict[str, Any] = PRODUCER | {"linger.ms": 0}
"""Overrides the application's settings: a dead letter must be durable before the offset is stored."""
CONSUMER: dict[str, Any] = {
    **client_settings.CONSUMER,
    **TIMEOUTS,
    # Enough to stay busy, and not much to fetch again when a partition is paused.
    "queued.min.messages": 10_000,
    # By default, librdkafka stops fetching for a second whenever that queue was full.
    "fetch.queue.backoff.ms": 10,
}
FIXED: dict[str, Any] = {
    "enable.auto.commit": True,
    **client_settings.STORE_AFTER_PROCESSING,
    "enable.partition.eof": True,
}
"""Settings that at-least-once delivery requires."""
_WITHOUT_EFFECT = {
    "on_delivery": "send() returns the delivery: wait for it, or use its add_done_callback",
    "delivery.report.only.error": "this client needs a report on each message",
    "transactional.id": "this client has no transactions",
}
"""Settings that this client cannot honour, each with the reason."""
_AGAINST_PACING = {
    *("linger.ms", "queue.buffering.max.ms", "partitioner", "default.topic.config"),
    *("queue.buffering.max.messages", "queue.buffering.max.kbytes"),
}
_PACED_DELIVERY_SECONDS = 10
"""A shorter delivery timeout could be over while a message is held."""
_OF_SASL = ("sasl.username", "sasl.password", "sasl.oauthbearer.client.id", "oauth_cb")
_OF_PRODUCERS = {"acks", "retries", "enable.idempotence", "compression.type", "partitioner", "linger.ms"}
_OF_CONSUMERS = {
    *("auto.offset.reset", "session.timeout.ms", "heartbeat.interval.ms", "max.poll.interval.ms"),
    *("group.instance.id", "group.protocol", "group.remote.assignor", "partition.assignment.strategy"),
    *("check.crcs", "auto.commit.interval.ms"),
}
_OF_REGISTRY = {"url", "basic.auth.user.info", *_TEXTS, *_FILES, *oauth_settings.OF_REGISTRY}


def _refuse_address(name: str, given: object, example: Mapping[str, Any]) -> None:
    if isinstance(given, str):
        right = dict.fromkeys(example, "...")
        raise TypeError(f"{name} must be a dict of settings, not an address. Pass {name}={right}")


def complete(
    kafka: Mapping[str, Any] | None, registry: Mapping[str, str] | None
) -> tuple[dict[str, Any], dict[str, str]]:
    """Fills in missing settings from the environment, or else from the development platform.

    Ignores the environment's settings for a cluster or registry whose address the program gives.
    """
    _refuse_address("kafka", kafka, KAFKA)
    _refuse_address("registry", registry, REGISTRY)
    kafka = dict(kafka or {})
    registry = dict(registry or {})
    if "bootstrap.servers" not in kafka:
        kafka = {**KAFKA, **_environment(_KAFKA_VARIABLES), **kafka}
    kafka = client_addresses.family(str(kafka["bootstrap.servers"])) | kafka
    if "url" not in registry:
        registry = {**REGISTRY, **_environment(_REGISTRY_VARIABLES), **registry}
    if not registry.keys() & {*_TEXTS, *_FILES}:
        registry |= {name: kafka[name] for name in (*_TEXTS, *_FILES) if name in kafka}
    return kafka, oauth_settings.inherited(registry, kafka)


def _environment(variables: Mapping[str, str]) -> dict[str, str]:
    try:
        return settings_in(os.environ, variables)
    except ValueError as error:
        raise SettingsError(str(error)) from None


def delivery_seconds(kafka: Mapping[str, Any]) -> float:
    """How long a message may take until it counts as refused. For librdkafka, 0 means for ever."""
    return int(kafka.get("delivery.timeout.ms", kafka.get("message.timeout.ms", 300_000))) / 1000 or math.inf


def queue_limits(kafka: Mapping[str, Any]) -> tuple[float, int]:
    """How many messages and bytes may wait in a producer. The defaults are librdkafka's."""
    messages = int(kafka.get("queue.buffering.max.messages", 100_000)) or math.inf
    return messages, int(kafka.get("queue.buffering.max.kbytes", 1024**2)) * 1024


def is_idempotent(kafka: Mapping[str, Any]) -> bool:
    """Whether a producer with these settings writes a message once, however often it repeats a request."""
    return str(kafka.get("enable.idempotence")).lower() in ("true", "t", "1")


def producer(kafka: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the settings for confluent-kafka's producer; it repeats requests early only if that is safe."""
    settings = {**PRODUCER, **kafka}
    settings.pop("on_commit", None)  # a producer ignores the other settings of consumers, but refuses this
    if is_idempotent(settings):
        settings.pop("max.in.flight", None)  # another name for the setting
        return {**TIMEOUTS, **settings, **client_settings.ONE_IN_FLIGHT}
    return settings


def may_pace(kafka: Mapping[str, Any]) -> bool:
    """Whether the application leaves it to the producer when to send, and how much to keep."""
    is_patient = delivery_seconds(kafka) >= _PACED_DELIVERY_SECONDS
    return is_patient and is_idempotent({**PRODUCER, **kafka}) and _AGAINST_PACING.isdisjoint(kafka)


def consumer(kafka: Mapping[str, Any], group: str) -> dict[str, Any]:
    """Returns the settings for confluent-kafka's consumer, without those of producers."""
    own = {name: value for name, value in kafka.items() if name not in _OF_PRODUCERS}
    cooperative = {"partition.assignment.strategy": "cooperative-sticky"}
    shared = {} if own.get("group.protocol") == "consumer" else cooperative
    fetches = {} if "message.max.bytes" in own else dict(client_settings.FETCHES)
    metadata = {} if REFRESH in own else dict(METADATA)
    return CONSUMER | fetches | metadata | shared | own | FIXED | {"group.id": group}


def table(kafka: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the settings for a table's consumer, which neither joins a group nor commits.

    librdkafka still needs a group's name, and looks for its coordinator. Kafka logs each refusal of that.
    """
    user = kafka.get("sasl.username") or kafka.get("client.id") or "messaging"
    own = {"enable.auto.commit": False, "auto.offset.reset": "error", "isolation.level": "read_committed"}
    return consumer(kafka, kafka.get("group.id") or f"{user}-table") | own


def other_group(kafka: Mapping[str, Any], group: str) -> str:
    """The error message if `group.id` names another consumer group; otherwise empty."""
    if kafka.get("group.id") in (None, group):
        return ""
    return f"group.id is {kafka['group.id']}, but the group is {group}: remove group.id, or make them equal"


def dead_letter_producer(kafka: Mapping[str, Any]) -> dict[str, Any]:
    """Derives the dead letter producer's settings from the consumer's."""
    own = {name: value for name, value in kafka.items() if name not in _OF_CONSUMERS}
    return producer(own | DEAD_LETTER_PRODUCER)


def admin(kafka: Mapping[str, Any]) -> dict[str, Any]:
    """Derives the settings of a silent admin client from the consumer's, which reports any outage itself."""
    noisy = {"debug", "logger", "error_cb", "stats_cb", "throttle_cb", "statistics.interval.ms", "on_commit"}
    own = {name: value for name, value in kafka.items() if name not in noisy | _OF_CONSUMERS | _OF_PRODUCERS}
    return {**TIMEOUTS, **own, "log_level": 0}


def registry(config: Mapping[str, str]) -> RegistryClient:
    """Creates the registry's client; raises a SettingsError if a certificate file cannot be read."""
    user, _, password = config.get("basic.auth.user.info", "").partition(":")
    try:
        login = _login(config)
        if bearer := oauth_settings.bearer(config, []):
            login = replace(login.credentials() if login else Credentials(), bearer=bearer)
        return RegistryClient(config["url"], user=(user, password) if user else None, login=login)
    except (UnreachableError, NoCredentialsError) as error:
        raise SettingsError(str(error)) from None


def _login(settings: Mapping[str, str]) -> Credentials | Files | None:
    trust, certificate, key = (settings.get(name, "") for name in _TEXTS)
    if trust or certificate:
        pair = f"{key}\n{certificate}" if certificate else ""
        return Credentials(trust=trust, pair=pair, trusts_system=True)
    trust, certificate, key = (settings.get(name, "") for name in _FILES)
    files = Files(trust=trust, certificate=certificate, key=key, trusts_system=True)
    return files if trust or certificate else None


def check(kafka: Mapping[str, Any], registry: Mapping[str, str], *other_faults: str) -> None:
    """Raises a SettingsError that lists all faults of the settings, and `other_faults`."""
    faults = [problem for problem in other_faults if problem]
    if not kafka.get("bootstrap.servers"):
        faults.append("kafka has no bootstrap.servers, such as localhost:9092")
    faults += [
        f"{name} is {kafka[name]}: this client needs {needed}"
        for name, needed in FIXED.items()
        if str(kafka.get(name, needed)).lower() != str(needed).lower()
    ]
    faults += _ignored(kafka)
    oauth_account(kafka, faults)
    oauth_settings.bearer(registry, faults)
    addresses = [urlsplit(address.strip()) for address in registry.get("url", "").split(",")]
    if any(address.scheme not in ("http", "https") or not address.netloc for address in addresses):
        faults.append(f"the registry's url must look like http://localhost:8081, got {registry.get('url')!r}")
    faults += [f"registry has no setting {name}" for name in registry if name not in _OF_REGISTRY]
    if faults:
        raise SettingsError("; ".join(faults))


def oauth_account(kafka: Mapping[str, Any], faults: list[str]) -> oauth_logins.OAuthAccount | None:
    """The OAuth account for which this client fetches tokens.

    None without OAuth, or if the application or librdkafka fetches the tokens.
    """
    given = {name for name, value in kafka.items() if value and name.startswith(oauth_logins.SASL)}
    if not given or given - {*oauth_settings.OF_KAFKA} or kafka.get("oauth_cb"):
        return None
    mechanism = str(kafka.get("sasl.mechanism") or kafka.get("sasl.mechanisms") or "missing")
    if mechanism.upper() != oauth_logins.MECHANISM:
        faults.append(
            f"sasl.mechanism is {mechanism}: set it to OAUTHBEARER, or remove {', '.join(sorted(given))}"
        )
    return oauth_settings.account(kafka, faults)


def _ignored(kafka: Mapping[str, Any]) -> list[str]:
    faults = [
        f"remove {name}: {reason}"
        for name, reason in _WITHOUT_EFFECT.items()
        if kafka.get(name) and kafka[name] != "false"
    ]
    protocol = str(kafka.get("security.protocol", "PLAINTEXT")).upper()
    login = [name for name in _OF_SASL if kafka.get(name)]
    if login and not protocol.startswith("SASL"):
        faults.append(
            f"security.protocol is {protocol}, which ignores {' and '.join(login)}: "
            "set it to SASL_SSL or SASL_PLAINTEXT, or remove the login"
        )
    return faults


def create_client(client: Callable[..., Any], kafka: dict[str, Any]) -> Any:
    """Creates a client of confluent-kafka; raises a SettingsError if it rejects a setting."""
    try:
        return client(kafka, logger=kafka.get("logger") or logging.getLogger("messaging.client.kafka"))
    except (confluent_kafka.KafkaException, ValueError, TypeError) as error:
        first = error.args[0] if error.args else error
        reason = first.str() if isinstance(first, confluent_kafka.KafkaError) else first
        raise SettingsError(str(reason)) from None


def takes_one(function: Any) -> bool:
    """Whether a function accepts one argument. If a handler did not, every message would be a dead letter."""
    try:
        inspect.signature(function, follow_wrapped=False).bind(None)
    except ValueError:  # some built-in functions have no signature
        return True
    except TypeError:
        return False
    return True
