"""Finds the project and platform of a command: by the stack's outputs, or by addresses.

State files are read directly, because starting Pulumi would take longer than most commands; other backends
are asked through Pulumi.
"""

import difflib
import os
from collections.abc import Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, closing, nullcontext
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from messaging.cli.output import options
from messaging.errors import CommandError
from messaging.naming import Owner
from messaging.security import client_settings
from messaging.security.credentials import Credentials, Login
from messaging.stack.state_file import find_project, outputs_in, read_file
from messaging.stack_files import PROJECT_FILE, configuration, file_name, short_name
from messaging.text import read_text

if TYPE_CHECKING:
    from messaging.registry.client import RegistryClient

_REGISTRY_PASSWORD = "schemaRegistryPassword"  # noqa: S105 - the name of the key


def owner_of(stack: str) -> Owner:
    """The owner of a stack's Docker objects, as their labels name it."""
    project, instance = configured(stack, "instance")
    if not isinstance(instance, str | None):
        raise CommandError(f"{project}:instance is {instance!r}: a text is needed, such as team-a")
    return Owner(project=project, stack=short_name(stack), instance=instance or "")


def engine_of(stack: str) -> str:
    """The address of the stack's Docker engine; empty for the environment's."""
    project, section = configured(stack, "docker")
    engine = mapping(section).get("host", "")
    if not isinstance(engine, str):
        raise CommandError(
            f"{project}:docker.host is {engine!r}: an address is needed, such as tcp://HOST:2375"
        )
    return engine


def configured(stack: str, key: str) -> tuple[str, object]:
    """The project's name and a configuration value of the stack, or of the project."""
    folder = find_project()
    file = folder / file_name(stack)
    if not file.exists():
        stacks = sorted(path.name.split(".")[1] for path in folder.glob("Pulumi.*.yaml"))
        raise CommandError(f"there is no stack {stack}: {file} is missing. Known: {', '.join(stacks)}")
    return str(document(folder / PROJECT_FILE).get("name")), configuration_of(stack).get(key)


def configuration_of(stack: str) -> Mapping[str, Any]:
    """A stack's configuration by keys without prefix; only the project's if the stack has no file."""
    folder = find_project()
    file = folder / file_name(stack)
    return configuration(document(folder / PROJECT_FILE), document(file) if file.exists() else {})


def document(file: Path) -> Mapping[str, Any]:
    """The mapping in a YAML file; empty if there is none."""
    # loaded late: some callers only need the folder
    from messaging.documents import DocumentError, read_yaml_file

    try:
        return mapping(read_yaml_file(file))
    except DocumentError as error:
        raise CommandError(f"{file} cannot be read: {error}") from None


def text_in(file: Path) -> str:
    """The content of a user's text file."""
    try:
        return read_text(file)
    except (OSError, ValueError) as error:
        raise CommandError(f"{file} cannot be read: {error}") from None


def unknown(kind: str, name: str, known: Iterable[str]) -> CommandError:
    """An error for a missing object, with similar names."""
    near = difflib.get_close_matches(name, list(known), n=3, cutoff=0.5)
    meant = f". Did you mean {' or '.join(near)}?" if near else f". `messaging {kind} list` has them all"
    return CommandError(f"there is no {kind} {name}{meant}")


def mapping(value: object) -> Mapping[str, Any]:
    """The value if it is a mapping, otherwise an empty one."""
    return value if isinstance(value, dict) else {}


@dataclass(frozen=True, kw_only=True, slots=True)
class Platform:
    """A Kafka cluster with its Schema Registry."""

    name: str
    brokers: str
    """Bootstrap servers: ``host:port``, separated by commas."""
    operators: str = ""
    """Bootstrap servers for the platform's own programs, if they have a listener of their own."""
    login: Credentials | Login | None = None
    registry: str = ""
    """The Schema Registry's address; empty if there is none."""
    registry_login: Credentials | Login | None = None
    registry_user: tuple[str, str] | None = field(default=None, repr=False)
    """User and password for the registry."""
    is_foreign: bool = False
    """Whether the command line named its addresses, so that no stack is known."""
    is_existing: bool = False
    """Whether the stack only uses an existing cluster."""
    cluster_id: str = ""
    topics: tuple[str, ...] = ()
    """The topics of the catalogue."""

    @property
    def stack_name(self) -> str:
        """The name of its stack; empty for the cluster of ``--brokers``."""
        return "" if self.is_foreign else options.stack

    def registry_client(self) -> AbstractContextManager["RegistryClient | None"]:
        """Return a client for the Schema Registry, to be closed by `with`; None if there is no registry."""
        return registry_of(self)


def platform_of(stack: str) -> Platform:
    """The platform of a stack, or of the addresses on the command line."""
    if settings := _client_settings():
        return _foreign(settings)
    if existing := existing_cluster(stack):
        return existing
    outputs = outputs_of(stack)
    if "bootstrapServers" not in outputs:
        raise CommandError(f"the stack {stack} is not there yet. Make it: `pulumi up --stack {stack}`")
    own = outputs.get("operators") or {}
    return Platform(
        name=f"the stack {stack}",
        brokers=str(outputs["bootstrapServers"]),
        operators=own.get("servers", ""),
        login=Login.of(own),
        registry=page("schemaRegistryUrl", outputs),
        cluster_id=str(outputs.get("clusterId", "")),
        topics=tuple(outputs.get("topics", ())),
    )


def existing_cluster(stack: str) -> Platform | None:
    """The existing cluster that a stack uses; None for a stack with its own brokers.

    The stack's configuration is sufficient, so this works before the first update.
    """
    if not runs_elsewhere(stack):
        return None
    from messaging.stack.existing import platform

    return platform(stack, outputs_of(stack))


def runs_elsewhere(stack: str) -> bool:
    """Whether a stack uses an existing cluster."""
    return bool(mapping(configuration_of(stack).get("kafka")).get("brokers", "") != "")


def _client_settings() -> Mapping[str, str]:
    """Client settings for a cluster without a stack; empty if the command has a stack."""
    variables = client_settings.in_environment(os.environ)
    is_named = options.brokers or options.client_config or options.properties
    if not is_named and ("bootstrap.servers" not in variables or _is_in_project()):
        return {}
    settings = {}
    if options.client_config:
        settings = client_settings.parse(text_in(Path(options.client_config).expanduser()))
    settings |= client_settings.options(options.properties)
    if options.brokers:
        settings["bootstrap.servers"] = options.brokers
    if options.registry:
        settings[f"{client_settings.REGISTRY}url"] = options.registry
    return client_settings.joined(settings, variables)


def _is_in_project() -> bool:
    try:
        find_project()
    except CommandError:
        return False
    return True


def _foreign(settings: Mapping[str, str]) -> Platform:
    access = client_settings.access(settings)
    return Platform(
        name=access.brokers,
        brokers=access.brokers,
        login=access.login,
        registry=access.registry,
        registry_login=access.registry_login,
        registry_user=access.registry_user,
        is_foreign=True,
    )


def registry_of(platform: Platform) -> AbstractContextManager["RegistryClient | None"]:
    """A client for the platform's Schema Registry, closed by `with`; None if there is none."""
    from messaging.registry.client import RegistryClient

    if not platform.registry:
        return nullcontext()
    user = platform.registry_user if platform.is_foreign else _registry_user(options.stack)
    login = platform.registry_login or _registry_login(platform)
    return closing(RegistryClient(platform.registry, user=user, login=login))


def _registry_login(platform: Platform) -> Credentials | Login | None:
    """The login for a registry without its own: the brokers', unless the registry is external."""
    if platform.is_foreign:
        return platform.login
    if mapping(configuration_of(options.stack).get("schemaRegistry")).get("authority"):
        from messaging.stack.existing import registry_trust

        if trust := registry_trust(options.stack):
            return Credentials(trust=trust, trusts_system=True)
    return None if platform.is_existing else platform.login


def _registry_user(stack: str) -> tuple[str, str] | None:
    """User and password for a stack's external registry."""
    config = configuration_of(stack)
    if _REGISTRY_PASSWORD not in config:
        return None
    from messaging.stack import pulumi_cli

    user = mapping(config.get("schemaRegistry")).get("user") or ""
    return str(user), pulumi_cli.configuration(stack).get(_REGISTRY_PASSWORD, "")


def page(name: str, outputs: Mapping[str, Any]) -> str:
    """An output's address for the platform's own programs; empty if there is none."""
    return str({**outputs, **(outputs.get("operators") or {})}[name]) if name in outputs else ""


def outputs_of(stack: str) -> Mapping[str, Any]:
    """The outputs of a stack; empty if it was never deployed."""
    return outputs_in(resources_of(stack))


def resources_of(stack: str) -> Sequence[Mapping[str, Any]]:
    """The resources in a stack's state; empty if it was never deployed."""
    if (kept := read_file(find_project(), stack)) is not None:
        return kept
    owner_of(stack)  # fails for an unknown stack
    from messaging.stack import state  # loaded late: an ordinary state file does not need it

    return (state.deployment(stack) or {}).get("resources") or ()
