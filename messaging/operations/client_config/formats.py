"""Formats an application's settings for its client library."""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

import yaml

from messaging.conventions import client_addresses
from messaging.conventions.client_timeouts import FETCH_BYTES, METADATA, REFRESH_MS, REQUEST, TIMEOUTS
from messaging.errors import CommandError
from messaging.security import client_files, oauth_settings
from messaging.security.client_settings import CONNECTION
from messaging.security.java_settings import escaped, java_properties

Setting = str | int | bool

_MURMUR = {"partitioner": "murmur2_random"}
"""The partitioner of Java's clients. librdkafka's default differs."""
_CHECKSUMS = {"check.crcs": True}
_JAVA_BATCHES = {"max.in.flight.requests.per.connection": 1, "linger.ms": 5, "batch.size": 131_072}
"""Java puts all of a broker's partitions into one request. More would only queue, each with its own syncs."""
_OWN = (*CONNECTION, "client.id")
"""The settings that the platform's own clients read from the environment."""
_SECRETS = {"sasl.password", "ssl.key.pem", "sasl.oauthbearer.client.secret"}
_AUDIENCE = "sasl.oauthbearer.audience"
_ENDPOINT = "sasl.oauthbearer.token.endpoint.url"
_KAFKAJS_MARGIN_MS = 1000
"""Added to the timeout for kafkajs, whose consumers let a broker wait 5 s for new messages."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Registry:
    """What clients need to know of a Schema Registry."""

    url: str
    user_info: str = field(default="", repr=False)
    """The login, as `user:password`; empty if none is needed."""
    is_like_brokers: bool = False
    """Whether it uses the same CA and client certificates as the brokers."""
    trust: str = ""
    """Its CA certificates as PEM, if they differ from the brokers'."""
    bearer: Mapping[str, str] = field(default_factory=dict, repr=False)
    """The settings for its token; empty if none is needed."""


@dataclass(frozen=True, kw_only=True, slots=True)
class ClientConfig:
    """The settings with which an application connects."""

    settings: Mapping[str, Setting] = field(repr=False)
    """Producer settings, by librdkafka's names."""
    registry: Registry
    group: str = ""
    """The consumer group that the user's ACLs allow; empty if no ACL names one."""
    other_groups: tuple[str, ...] = ()
    """Further groups that they allow; a prefix ends with a star."""
    network: str = ""
    """The Docker network in which the addresses are valid; empty if they do not depend on one."""

    @property
    def kafka(self) -> dict[str, Setting]:
        """The connection settings; the platform's own clients choose all others themselves."""
        return {name: self.settings[name] for name in _OWN if name in self.settings}

    @property
    def has_secret(self) -> bool:
        """Whether the settings include a password or a key."""
        return bool(self.registry.user_info or self.registry.bearer or self.settings.keys() & _SECRETS)

    @property
    def family(self) -> dict[str, str]:
        """What librdkafka needs to reach these addresses without a refused connection."""
        return client_addresses.family(str(self.settings["bootstrap.servers"]))

    @property
    def consumer(self) -> dict[str, Setting]:
        """What a consumer needs beside the connection settings."""
        timeouts = {name: self.settings[name] for name in TIMEOUTS if name in self.settings}
        return _CHECKSUMS | (timeouts | {"fetch.max.bytes": FETCH_BYTES} if timeouts else {})


def _variables(config: ClientConfig) -> dict[str, str]:
    registry = config.registry
    values = {
        f"KAFKA_{name.replace('.', '_').upper()}": str(config.settings.get(name, "")).strip() for name in _OWN
    }
    values["SCHEMA_REGISTRY_URL"] = registry.url
    values["SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO"] = registry.user_info
    values["SCHEMA_REGISTRY_SSL_CA_PEM"] = registry.trust.strip()
    for name in oauth_settings.OF_REGISTRY:
        values[f"SCHEMA_REGISTRY_{name.replace('.', '_').upper()}"] = registry.bearer.get(name, "").strip()
    return values


def compose(config: ClientConfig, service: str) -> str:
    """Return a file that Compose merges with the application's own. Secrets become files in the container."""
    values, files = client_files.with_files({name: text for name, text in _variables(config).items() if text})
    names = {path: f"{service}-kafka-{path.rpartition('/')[2]}" for path in files}
    own: dict[str, Any] = {"environment": values}
    document: dict[str, Any] = {"services": {service: own}}
    if config.network:
        own["networks"] = ["default", "messaging"]
        document["networks"] = {"messaging": {"name": config.network, "external": True}}
    if files:
        own["configs"] = [{"source": name, "target": path} for path, name in names.items()]
        document["configs"] = {names[path]: {"content": text} for path, text in files.items()}
    # Compose would take a dollar sign for the beginning of a variable.
    text = yaml.safe_dump(document, sort_keys=False).replace("$", "$$")
    return "\n".join([*_comment(config), text.rstrip()])


def _env(config: ClientConfig) -> str:
    values = _variables(config)
    # The same shell may have variables of another stack, which the clients would read, too.
    others = " ".join(name for name, value in values.items() if not value)
    exports = [f"export {name}={_quoted(value)}" for name, value in values.items() if value]
    return "\n".join([f"unset {others}", *exports])


def group_rule(config: ClientConfig) -> str:
    """Say how the user's consumer groups must be named."""
    names = (config.group, f"{config.group}-*", *config.other_groups)
    return f"consumer groups of this user must be named {' or '.join(names).replace('*', '...')}"


def _comment(config: ClientConfig) -> list[str]:
    """Return the group rule as a comment, for files that cannot set a group."""
    return [f"# {group_rule(config)}"] if config.group else []


def _quoted(text: str) -> str:
    """Quote a text for a POSIX shell."""
    return "'" + text.replace("'", "'\"'\"'") + "'"


def _refuse_audience(config: ClientConfig, client: str) -> None:
    if _AUDIENCE in config.settings:
        raise CommandError(
            f"{client} cannot ask for the audience {config.settings[_AUDIENCE]}. Make it the default "
            "at the identity provider and leave it out here, or use --for env, python or nodejs"
        )


def _java(config: ClientConfig) -> str:
    _refuse_audience(config, "Kafka's Java client")
    registry = config.registry
    lines = java_properties(
        {**config.settings, **_JAVA_BATCHES, **config.consumer, "metadata.max.age.ms": REFRESH_MS}
    )
    extra = {"schema.registry.url": registry.url} if registry.url else {}
    if registry.is_like_brokers:
        extra |= {
            f"schema.registry.{name}": value for name, value in lines.items() if name.startswith("ssl.")
        }
    if registry.trust:
        of_registry = java_properties({"ssl.ca.pem": registry.trust})
        extra |= {f"schema.registry.{name}": value for name, value in of_registry.items()}
    if registry.user_info:
        extra |= {"basic.auth.credentials.source": "USER_INFO", "basic.auth.user.info": registry.user_info}
    extra |= {name: value for name, value in registry.bearer.items() if name.startswith("bearer.")}
    # In a file of properties, a newline must be escaped.
    written = [f"{name}={escaped(value)}" for name, value in (lines | extra).items()]
    if url := config.settings.get(_ENDPOINT):
        written.append(f"# start Java with -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={url}")
    return "\n".join([*written, *_comment(config)])


def _kcat(config: ClientConfig) -> str:
    _refuse_audience(config, "kcat")
    settings = {**config.settings, **METADATA, **_CHECKSUMS}
    # kcat takes no newline in a value, so each certificate is a file of its own.
    texts = {name: str(value).strip() for name, value in settings.items() if name.endswith(".pem")}
    lines = {name: str(value) for name, value in settings.items() if name not in texts}
    lines |= {name: str(value).lower() for name, value in settings.items() if isinstance(value, bool)}
    lines |= {name.replace(".pem", ".location"): name.removeprefix("ssl.") for name in texts} | _MURMUR
    lines |= config.family
    files = [
        f"# The file {name.removeprefix('ssl.')}:\n{text}".replace("\n", "\n# ")
        for name, text in texts.items()
    ]
    return "\n".join((*(f"{name}={value}" for name, value in lines.items()), *_comment(config), *files))


def _python(config: ClientConfig) -> str:
    settings = config.settings
    registry = config.registry
    more = {name: value for name, value in {**settings, **_MURMUR}.items() if name not in config.kafka}
    lines = [
        "# The platform's own clients: Producer(kafka, schema_registry)",
        f"kafka = {{\n{_entries(config.kafka)}}}",
        "# confluent-kafka:",
        f"producer = {{\n    **kafka,\n{_entries(more | config.family)}}}",
        f"consumer = {{\n    **kafka,\n{_entries({**config.consumer, **METADATA, **config.family})}}}",
    ]
    if _AUDIENCE in settings:
        lines[2:] = ["# confluent-kafka alone cannot ask for an audience: it needs an oauth_cb"]
    address = {"url": registry.url, **registry.bearer}
    if registry.is_like_brokers:
        # Clients of the registry take certificates from files alone.
        names = [name for name in settings if name.endswith(".pem")]
        if "ssl.key.pem" in names:
            lines.append('pathlib.Path("key.pem").touch(mode=0o600)')
        lines += [f'pathlib.Path("{name[4:]}").write_text(kafka["{name}"])' for name in names]
        address |= {name.replace(".pem", ".location"): name[4:] for name in names}
    if registry.trust:
        lines.append(f'pathlib.Path("registry-ca.pem").write_text({registry.trust!r})')
        address["ssl.ca.location"] = "registry-ca.pem"
    if registry.user_info:
        address["basic.auth.user.info"] = registry.user_info
    lines.append(f"schema_registry = {address}")
    if config.group:
        lines.append(f"group = {config.group!r}")
    return "\n".join(["import pathlib\n"] * any("pathlib" in line for line in lines) + lines)


def _entries(settings: Mapping[str, Setting]) -> str:
    return "".join(f"    {name!r}: {value!r},\n" for name, value in settings.items())


def _nodejs(config: ClientConfig) -> str:
    settings = config.settings
    registry = config.registry
    client: dict[str, Any] = {
        "brokers": str(settings["bootstrap.servers"]).split(","),
        "retry": {"initialRetryTime": 100, "retries": 8},
    }
    if "client.id" in settings:
        client["clientId"] = settings["client.id"]
    if REQUEST in settings:
        client["requestTimeout"] = int(settings[REQUEST]) + _KAFKAJS_MARGIN_MS
    names = {"ca": "ssl.ca.pem", "cert": "ssl.certificate.pem", "key": "ssl.key.pem"}
    certificates = {option: settings[setting] for option, setting in names.items() if setting in settings}
    if str(settings.get("security.protocol", "")).endswith("SSL"):
        client["ssl"] = certificates or True
    if "sasl.username" in settings:
        account = {"username": settings["sasl.username"], "password": settings["sasl.password"]}
        client["sasl"] = {"mechanism": str(settings["sasl.mechanism"]).lower(), **account}
    access: dict[str, Any] = {"ssl": certificates} if registry.is_like_brokers and certificates else {}
    if registry.trust:
        access["ssl"] = {"ca": registry.trust}
    if registry.user_info:
        user, _, password = registry.user_info.partition(":")
        access["auth"] = {"username": user, "password": password}
    in_flight = settings.get("max.in.flight.requests.per.connection", 5)
    parts: dict[str, Any] = {
        "client": client,
        "producer": {"idempotent": True, "maxInFlightRequests": in_flight},
        "consumerOptions": {"metadataMaxAge": REFRESH_MS},
        "send": {"acks": -1},
        "schemaRegistry": {"host": registry.url, **registry.bearer} | access,
        "librdkafka": config.kafka,
    }
    if config.group:
        parts["group"] = config.group
    lines = [f"const {name} = {json.dumps(part)};" for name, part in parts.items()]
    own = "// The platform's own clients: new Producer(librdkafka, { schemaRegistry }). Else: kafkajs"
    if _ENDPOINT in settings:
        lines.append("// kafkajs fetches no tokens: add sasl with an oauthBearerProvider to its client")
    return "\n".join([own, *lines])


FORMATS: Mapping[str, Callable[[ClientConfig], str]] = {
    "env": _env,
    "python": _python,
    "java": _java,
    "nodejs": _nodejs,
    "kcat": _kcat,
}
"""Formats by the value of ``--for``."""
