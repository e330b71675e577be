"""Formats an application's settings for its client library."""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

import yaml

from messaging.conventions import client_addresses
from messaging.conventions.client_settings import (
    CONSUMER,
    FETCHES,
    PLAIN_PRODUCER,
    STORE_AFTER_PROCESSING,
    Setting,
)
from messaging.conventions.client_timeouts import METADATA, REFRESH, REFRESH_MS, TIMEOUTS
from messaging.errors import CommandError
from messaging.security import client_files, oauth_settings
from messaging.security.client_settings import CONNECTION
from messaging.security.java_settings import escaped, java_properties

_PRODUCER = {**PLAIN_PRODUCER, **TIMEOUTS}
_CONSUMER = {**CONSUMER, **TIMEOUTS, **FETCHES, **METADATA}
_NOT_IN_JAVA = ("partitioner", "message.max.bytes", "receive.message.max.bytes", REFRESH)
"""librdkafka's settings that Java lacks. Its partitioner is the right one already."""
_JAVA = {"batch.size": 131_072, "metadata.max.age.ms": REFRESH_MS}
_OWN = (*CONNECTION, "client.id")
"""The settings that the platform's own clients read from the environment."""
_SECRETS = {"sasl.password", "ssl.key.pem", "sasl.oauthbearer.client.secret"}
_AUDIENCE = "sasl.oauthbearer.audience"
_ENDPOINT = "sasl.oauthbearer.token.endpoint.url"
_NODE_LIBRARY = "@confluentinc/kafka-javascript"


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
    """Addresses and login, by librdkafka's names."""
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

    def for_librdkafka(self, role: Mapping[str, Setting]) -> dict[str, Setting]:
        """What plain librdkafka needs in a producer's or a consumer's role, beside `kafka`."""
        others = {name: value for name, value in self.settings.items() if name not in _OWN}
        return {**others, **role, **self.family}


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
    both = {name: value for name, value in (_PRODUCER | _CONSUMER).items() if name not in _NOT_IN_JAVA}
    lines = java_properties({**config.settings, **both, **_JAVA})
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
    settings = {**config.settings, **_PRODUCER, **_CONSUMER}
    del settings["message.max.bytes"]  # one file serves both roles, and a consumer would fetch that much
    # kcat takes no newline in a value, so each certificate is a file of its own.
    texts = {name: str(value).strip() for name, value in settings.items() if name.endswith(".pem")}
    lines = {name: str(value) for name, value in settings.items() if name not in texts}
    lines |= {name: str(value).lower() for name, value in settings.items() if isinstance(value, bool)}
    lines |= {name.replace(".pem", ".location"): name.removeprefix("ssl.") for name in texts}
    lines |= config.family
    files = [
        f"# The file {name.removeprefix('ssl.')}:\n{text}".replace("\n", "\n# ")
        for name, text in texts.items()
    ]
    return "\n".join((*(f"{name}={value}" for name, value in lines.items()), *_comment(config), *files))


def _python(config: ClientConfig) -> str:
    settings = config.settings
    registry = config.registry
    consumer = config.for_librdkafka({**_CONSUMER, **STORE_AFTER_PROCESSING})
    lines = [
        "# The platform's own clients: Producer(kafka, schema_registry)",
        f"kafka = {{\n{_entries(config.kafka)}}}",
        "# confluent-kafka:",
        f"producer = {{\n    **kafka,\n{_entries(config.for_librdkafka(_PRODUCER))}}}",
        "# Call store_offsets(message) after processing each message, or the group commits nothing.",
        f"consumer = {{\n    **kafka,\n{_entries(consumer)}}}",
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
    names = {"ca": "ssl.ca.pem", "cert": "ssl.certificate.pem", "key": "ssl.key.pem"}
    certificates = {option: settings[setting] for option, setting in names.items() if setting in settings}
    access: dict[str, Any] = {"ssl": certificates} if registry.is_like_brokers and certificates else {}
    if registry.trust:
        access["ssl"] = {"ca": registry.trust}
    if registry.user_info:
        user, _, password = registry.user_info.partition(":")
        access["auth"] = {"username": user, "password": password}
    lines = [
        "// The platform's own clients: new Producer(librdkafka, { schemaRegistry })",
        f"const librdkafka = {json.dumps(config.kafka)};",
        f"const schemaRegistry = {json.dumps({'host': registry.url, **registry.bearer} | access)};",
    ]
    if config.group:
        lines.append(f"const group = {json.dumps(config.group)};")
    if _AUDIENCE in settings:
        return "\n".join([*lines, f"// {_NODE_LIBRARY} alone cannot ask for an audience"])
    # That interface stores an offset after its handler has returned, and refuses a setting for it.
    lines.append(f"// {_NODE_LIBRARY}: new KafkaJS.Kafka().producer(producer), or .consumer(consumer)")
    for name, role in (("producer", _PRODUCER), ("consumer", _CONSUMER)):
        entries = (
            f"  {json.dumps(key)}: {json.dumps(value)}," for key, value in config.for_librdkafka(role).items()
        )
        lines += [f"const {name} = {{", "  ...librdkafka,", *entries, "};"]
    return "\n".join(lines)


FORMATS: Mapping[str, Callable[[ClientConfig], str]] = {
    "env": _env,
    "python": _python,
    "java": _java,
    "nodejs": _nodejs,
    "kcat": _kcat,
}
"""Formats by the value of ``--for``."""
