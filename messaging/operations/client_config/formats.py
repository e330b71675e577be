"""The forms in which applications take their settings: what `messaging client-config` prints. Pure."""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from messaging.security.client_settings import CONNECTION
from messaging.security.java_settings import escaped, java

Setting = str | int | bool

_MURMUR = {"partitioner": "murmur2_random"}
"""Java's clients place keys like this; librdkafka's would not without being told."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Registry:
    """What clients need to know of a Schema Registry."""

    url: str
    user_info: str = field(default="", repr=False)
    """Who logs in there, as `user:password`; empty if nobody has to."""
    is_like_brokers: bool = False
    """Whether it takes and shows the brokers' certificates."""
    trust: str = ""
    """Who signs its certificate, if that is an authority of its own. PEM."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Connection:
    """How an application connects, and as whom."""

    settings: Mapping[str, Setting] = field(repr=False)
    """Of a producer, by librdkafka's names."""
    registry: Registry
    group: str = ""
    """The consumer group that its user may have; empty if it may have any, or none."""

    @property
    def kafka(self) -> dict[str, Setting]:
        """What the platform's own clients need: all else they choose themselves."""
        return {name: self.settings[name] for name in CONNECTION if name in self.settings}


def _env(connection: Connection) -> str:
    registry = connection.registry
    values = {
        f"KAFKA_{name.replace('.', '_').upper()}": str(connection.settings.get(name, "")).strip()
        for name in CONNECTION
    }
    values["SCHEMA_REGISTRY_URL"] = registry.url
    values["SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO"] = registry.user_info
    values["SCHEMA_REGISTRY_SSL_CA_PEM"] = registry.trust.strip()
    # The same shell may have variables of another stack, which the clients would read, too.
    others = " ".join(name for name, value in values.items() if not value)
    exports = [f"export {name}={_quoted(value)}" for name, value in values.items() if value]
    return "\n".join([f"unset {others}", *exports])


def groups(connection: Connection) -> str:
    """How the consumer groups of the user must be named."""
    return f"consumer groups of this user must be named {connection.group} or {connection.group}-..."


def _comment(connection: Connection) -> list[str]:
    """For files that producers read, too, and tools that choose a group for each call."""
    return [f"# {groups(connection)}"] if connection.group else []


def _quoted(text: str) -> str:
    """For a POSIX shell."""
    return "'" + text.replace("'", "'\"'\"'") + "'"


def _java(connection: Connection) -> str:
    registry, lines = connection.registry, java(connection.settings)
    asked = {"schema.registry.url": registry.url} if registry.url else {}
    if registry.is_like_brokers:
        asked |= {f"schema.registry.{name}": one for name, one in lines.items() if name.startswith("ssl.")}
    if registry.trust:
        of_registry = java({"ssl.ca.pem": registry.trust})
        asked |= {f"schema.registry.{name}": value for name, value in of_registry.items()}
    if registry.user_info:
        asked |= {"basic.auth.credentials.source": "USER_INFO", "basic.auth.user.info": registry.user_info}
    # In a file of properties, a line's end is written as two characters.
    written = [f"{name}={escaped(value)}" for name, value in (lines | asked).items()]
    return "\n".join([*written, *_comment(connection)])


def _kcat(connection: Connection) -> str:
    settings = connection.settings
    # It takes no line's end in a value, so each certificate is a file of its own.
    texts = {name: str(value).strip() for name, value in settings.items() if name.endswith(".pem")}
    lines = {name: _plain(value) for name, value in settings.items() if name not in texts}
    lines |= {name.replace(".pem", ".location"): name[4:] for name in texts} | _MURMUR
    files = [f"# The file {name[4:]}:\n{text}".replace("\n", "\n# ") for name, text in texts.items()]
    return "\n".join((*(f"{name}={value}" for name, value in lines.items()), *_comment(connection), *files))


def _python(connection: Connection) -> str:
    settings, registry = connection.settings, connection.registry
    more = {name: value for name, value in {**settings, **_MURMUR}.items() if name not in connection.kafka}
    lines = [
        "# The platform's own clients: Producer(kafka, schema_registry)",
        f"kafka = {{\n{_entries(connection.kafka)}}}",
        "# confluent-kafka:",
        f"producer = {{\n    **kafka,\n{_entries(more)}}}",
    ]
    address = {"url": registry.url}
    if registry.is_like_brokers:
        # Clients of the registry take certificates from files alone.
        names = [name for name in settings if name.endswith(".pem")]
        lines += [f'pathlib.Path("{name[4:]}").write_text(kafka["{name}"])' for name in names]
        address |= {name.replace(".pem", ".location"): name[4:] for name in names}
    if registry.trust:
        lines.append(f'pathlib.Path("registry-ca.pem").write_text({registry.trust!r})')
        address["ssl.ca.location"] = "registry-ca.pem"
    if registry.user_info:
        address["basic.auth.user.info"] = registry.user_info
    lines.append(f"schema_registry = {address}")
    if connection.group:
        lines.append(f"group = {connection.group!r}")
    return "\n".join(["import pathlib\n"] * any("pathlib" in line for line in lines) + lines)


def _entries(settings: Mapping[str, Setting]) -> str:
    return "".join(f"    {name!r}: {value!r},\n" for name, value in settings.items())


def _nodejs(connection: Connection) -> str:
    settings, registry = connection.settings, connection.registry
    surely = bool(settings["enable.idempotence"])
    client: dict[str, Any] = {
        "brokers": str(settings["bootstrap.servers"]).split(","),
        "retry": {"initialRetryTime": 100, "retries": 8},
    }
    names = {"ca": "ssl.ca.pem", "cert": "ssl.certificate.pem", "key": "ssl.key.pem"}
    shown = {ours: settings[theirs] for ours, theirs in names.items() if theirs in settings}
    if str(settings.get("security.protocol", "")).endswith("SSL"):
        client["ssl"] = shown or True
    if "sasl.username" in settings:
        account = {"username": settings["sasl.username"], "password": settings["sasl.password"]}
        client["sasl"] = {"mechanism": str(settings["sasl.mechanism"]).lower(), **account}
    access: dict[str, Any] = {"ssl": shown} if registry.is_like_brokers and shown else {}
    if registry.trust:
        access["ssl"] = {"ca": registry.trust}
    if registry.user_info:
        user, _, password = registry.user_info.partition(":")
        access["auth"] = {"username": user, "password": password}
    in_flight = settings.get("max.in.flight.requests.per.connection", 5)
    parts: dict[str, Any] = {
        "client": client,
        "producer": {"idempotent": surely, "maxInFlightRequests": in_flight},
        "send": {"acks": -1 if surely else 1},
        "schemaRegistry": {"host": registry.url} | access,
        "librdkafka": connection.kafka,
    }
    if connection.group:
        parts["group"] = connection.group
    lines = [f"const {name} = {json.dumps(part)};" for name, part in parts.items()]
    own = "// The platform's own clients: new Producer(librdkafka, { schemaRegistry }). Else: kafkajs"
    return "\n".join([own, *lines])


def _plain(value: str | int | bool) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


FORMATS: Mapping[str, Callable[[Connection], str]] = {
    "env": _env,
    "python": _python,
    "java": _java,
    "nodejs": _nodejs,
    "kcat": _kcat,
}
"""By what the application is written with."""
