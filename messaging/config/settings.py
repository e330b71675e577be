"""Typed settings of one stack: its configuration, then the site's own file, then the environment's defaults.

Everything that can be wrong is found here, all of it at once, before any resource exists. What the settings
mean for containers and topics is decided by the pure modules under ``components``.
"""

import os
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import pulumi
import yaml
from pulumi.runtime.config import CONFIG, get_config_env, is_config_secret

import messaging
from messaging.config import cluster_settings, existing_cluster, hosts, keys, monitoring_settings, rules
from messaging.config.cluster_settings import Cluster, Java, java
from messaging.config.environments import LEVELS, Level
from messaging.config.existing_cluster import ExistingCluster
from messaging.config.fields import Fault, Fields
from messaging.config.hosts import Host, is_loopback
from messaging.config.keys import CONSOLE, KAFKA_UI, LOCAL, REGISTRY
from messaging.config.monitoring_settings import SECRETS, Monitoring
from messaging.config.rules import Key, choice
from messaging.config.security import DONE, OPEN, PLAIN, Security, read_security
from messaging.config.site import ADVERTISED_HOST, IMAGE_SOURCE, LOCALHOST, warning
from messaging.documents import DocumentError, read_json, read_yaml_file
from messaging.naming import Owner
from messaging.security.credentials import Login

SITE_FILE = ".site.yaml"
"""What this machine decided; written by ``make``, not in git."""
PINS_FILE = "images/registry.yaml"
"""The public images, by role. A project without one has those of the package."""

_UI_MIB = {CONSOLE: 128, KAFKA_UI: 512}
"""The console takes 32 before anybody asks; Kafka UI is a JVM."""
_PAGES = {CONSOLE: "console", KAFKA_UI: "kafkaUi", "": ""}
"""The roles of their images."""
_SITE = rules.nested(
    [
        Key("imageSource", choice(LOCAL, REGISTRY), "", REGISTRY),
        Key("advertisedHost", keys.HOST, "", LOCALHOST),
        *(Key(f"images.{role}", keys.IMAGE, "") for role in (*keys.ROLES, "monitoring")),
    ]
)
_BUILT_KAFKA = "iot-platform/kafka:4."
_PASSWORD = "schemaRegistryPassword"  # noqa: S105 - the name of the key


class SettingsError(pulumi.RunError):
    """The settings cannot be used; the message lists every fault."""


@dataclass(frozen=True, kw_only=True, slots=True)
class RegistryAccess:
    """Where a Schema Registry is, and who asks it."""

    url: str
    """As reached from where Pulumi runs."""
    user: str | None = None
    """For basic authentication; None where anybody may ask."""
    password: str = field(default="", repr=False)
    login: Login | None = None
    """For the stack's own, where that asks for a certificate."""
    trust: str = ""
    """Authorities that sign its certificate, beside those that this system trusts. PEM."""

    def to_inputs(self) -> dict[str, Any]:
        """The access as inputs of a resource."""
        inputs: dict[str, Any] = {"registryUrl": self.url}
        if self.user is not None:
            inputs |= {"registryUser": self.user, "registryPassword": pulumi.Output.secret(self.password)}
        if self.login:
            inputs["registryLogin"] = self.login.inputs
        if self.trust:
            inputs["registryTrust"] = self.trust
        return inputs


@dataclass(frozen=True, kw_only=True, slots=True)
class Images:
    """Which images run, as complete references."""

    source: str
    kafka: str
    kafka_is_chosen: bool
    """Whether the stack names another one than a build of this project."""
    schema_registry: str
    ui: str
    load_balancer: str
    """Empty for a platform without one."""
    monitoring: Mapping[str, str]
    """By role; empty for a platform without it, and without those that the source does not have."""


@dataclass(frozen=True, kw_only=True, slots=True)
class LoadBalancer:
    """What stands before brokers and Schema Registries."""

    mode: str
    drain_seconds: int
    memory_mib: int


@dataclass(frozen=True, kw_only=True, slots=True)
class Settings:
    """Everything that a stack may decide."""

    owner: Owner
    environment: str
    port_offset: int
    images: Images
    host: Host
    """The only one, or the first of several."""
    cluster: Cluster
    roll_first: str
    load_balancer: LoadBalancer | None
    schema_registry: Java
    registry_access: RegistryAccess | None
    """Where schemas are registered; None for the stack's own registry."""
    ui_product: str
    """Empty if no web page runs."""
    ui_memory_mib: int
    monitoring: Monitoring | None
    overrides: Mapping[str, str]
    free_disk_mib: int
    security: Security = OPEN
    existing: ExistingCluster | None = None
    """The cluster that somebody else runs; None for a stack with brokers of its own."""
    other_hosts: tuple[Host, ...] = ()
    spread: str = PLAIN
    """How far the nodes have listeners for each other on several hosts, in the steps of security."""
    page_host: Host | None = None
    """Where pages and monitoring run; None for the first host."""
    from_site: Mapping[str, str] = field(default_factory=dict)
    """What a production stack's file leaves to this machine, by key."""

    @property
    def hosts(self) -> tuple[Host, ...]:
        """All hosts, the first one before the others."""
        return (self.host, *self.other_hosts)

    @property
    def level(self) -> Level:
        """The environment's, with what the stack says otherwise."""
        return self.cluster.level


def load(root: Path) -> Settings:
    """The settings of the stack that is being deployed."""
    config = pulumi.Config()
    reading = _Reading(_configuration(config), root)
    secrets = {
        key: f"messaging:{key}" for key in (_PASSWORD, existing_cluster.PASSWORD, existing_cluster.KEY)
    }
    for key, path in (secrets | {SECRETS: f"--path 'messaging:{SECRETS}.N'"}).items():
        if config.get(key) and not is_config_secret(f"{config.name}:{key}"):
            told = f"is not encrypted. Choose another one and run: pulumi config set --secret {path}"
            reading.config.fault(key, told)
    settings = reading.settings()
    if told := cluster_settings.accepted(settings.level, settings.overrides):
        pulumi.info(told)
    if os.environ.get("PULUMI_BACKEND_URL") == root.as_uri():
        # The state is in this checkout, so no other machine deploys the stack.
        settings = replace(settings, from_site={})
    if told := warning(settings.from_site, settings.owner.stack):
        pulumi.warn(told)
    return settings


def of(values: Mapping[str, object], root: Path) -> Settings:
    """The settings that a program gives by itself, by the keys of a stack's file."""
    return _Reading(dict(values), root).settings()


def _configuration(config: pulumi.Config) -> dict[str, object]:
    """The project's configuration by key, structured values decoded."""
    values: dict[str, object] = {}
    # pulumi.Config reads keys that it is asked for; unknown ones can only be found by looking at all.
    for full_name in sorted({**get_config_env(), **CONFIG.get()}):
        namespace, _, name = full_name.partition(":")
        text = config.get(name) if namespace == config.name else None
        if text or (name == "environment" and text is not None):
            values[name] = text
            if name in keys.SECTIONS:
                with suppress(DocumentError):
                    values[name] = read_json(text)
    return values


class _Reading:
    """One pass over the sources of settings, which collects the faults of each."""

    def __init__(self, values: dict[str, object], root: Path) -> None:
        self._stack_file = f"Pulumi.{pulumi.get_stack()}.yaml"
        self._root = root
        self._faults: dict[str, list[Fault]] = {self._stack_file: [], SITE_FILE: [], PINS_FILE: []}
        flat = [name for name in values if name.partition(".")[0] in keys.SECTIONS and "." in name]
        known = {name: value for name, value in values.items() if name not in flat}
        environment = choice(*LEVELS).read(Fields(known, []), "environment", None)
        self.config = Fields(known, self._faults[self._stack_file], environment=environment)
        for name in flat:
            told = f"is not known. To set one key inside: pulumi config set --path 'messaging:{name}' VALUE"
            self.config.fault(name, told)

    def settings(self) -> Settings:
        config, said = self.config, rules.read(self.config, keys.TREE)
        site = rules.read(Fields(self._document(SITE_FILE), self._faults[SITE_FILE]), _SITE)
        existing = existing_cluster.read(
            said["kafka"],
            config,
            self._root,
            password=said[existing_cluster.PASSWORD],
            key=said[existing_cluster.KEY],
        )
        source, product = said["images"]["source"] or site["imageSource"], said["ui"]["product"]
        if not (product or existing):
            product = CONSOLE if source == LOCAL else KAFKA_UI
        advertised = said["listeners"]["advertisedHost"] or site["advertisedHost"]
        bind = said["listeners"]["bindAddress"]
        several = hosts.read(said["hosts"], config, first=said["docker"]["host"], bind_address=bind)
        if several:
            if advertised_by_all := said["listeners"]["advertisedHost"]:
                problem = f"is {advertised_by_all}, but each host has an address of its own: hosts.N.address"
                config.fault("listeners.advertisedHost", problem)
        elif is_loopback(bind) and not is_loopback(advertised):
            told = (
                f"is {bind}, so clients cannot reach {advertised}. Use an address that they can "
                "reach, such as 0.0.0.0"
            )
            config.fault("listeners.bindAddress", told)
        balancer = None
        if (balanced := said["loadBalancer"]) and not existing:
            mode, drain, memory = balanced["mode"], balanced["drain"], balanced["memory"]
            balancer = LoadBalancer(mode=mode, drain_seconds=drain, memory_mib=memory)
        overrides = {
            change: f"{why['reason']} (approved by {why['approvedBy']})"
            for change, why in said["overrides"].items()
        }
        cluster = said["cluster"]
        if existing:
            # How many brokers there are, the cluster itself says.
            cluster = cluster | {"brokers": max(cluster["brokers"], cluster["replicationFactor"])}
        watched = said["monitoring"]
        if existing and not existing_cluster.is_given(config, existing_cluster.MONITORING):
            watched = watched | {"enabled": False}
        monitoring = monitoring_settings.read(watched, said[SECRETS], config)
        is_secret = is_config_secret(f"{pulumi.get_project()}:security")
        security = read_security(said["security"], config, self._root, is_secret=is_secret)
        first, *others = several or (
            Host(engine=said["docker"]["host"], address=advertised, bind_address=bind),
        )
        transition = said["listeners"]["transition"]
        if others:
            mode = balancer.mode if balancer else ""
            hosts.check(config, security, transition, mode, overrides, offset=said["portOffset"])
        elif transition != DONE:
            config.fault("listeners.transition", "needs several hosts in messaging:hosts")
        named = {host.name: host for host in (first, *others)}
        if (page_host := said["ui"]["host"]) and page_host not in named:
            config.fault("ui.host", f"is {page_host}, no host of messaging:hosts")
        settings = Settings(
            owner=Owner(project=pulumi.get_project(), stack=pulumi.get_stack(), instance=said["instance"]),
            environment=said["environment"],
            port_offset=said["portOffset"],
            images=self._images(
                source,
                said["images"],
                site["images"],
                _PAGES[product],
                own=() if existing else ("kafka", "schemaRegistry"),
                balanced=balancer is not None,
                monitored=monitoring is not None,
            ),
            host=first,
            other_hosts=tuple(others),
            spread=transition if others else PLAIN,
            page_host=named.get(page_host),
            cluster=cluster_settings.read(
                cluster,
                config,
                overrides,
                hosts=(first, *others),
                is_reached=not is_loopback(first.bind_address),
                is_spread=transition == DONE,
            ),
            roll_first=said["rollFirst"],
            load_balancer=balancer,
            schema_registry=java("schemaRegistry", said["schemaRegistry"], config),
            registry_access=_registry_access(config, said["schemaRegistry"], said[_PASSWORD], self._root),
            ui_product=product,
            ui_memory_mib=said["ui"]["memory"] or _UI_MIB.get(product, 0),
            monitoring=monitoring,
            security=security,
            overrides=overrides,
            free_disk_mib=said["docker"]["freeDisk"],
            existing=existing,
        )
        if settings.level.durable:
            settings = replace(settings, from_site=_from_site(said, settings))
        if existing:
            existing_cluster.check_containers(settings, existing, config)
        if wrong := {file: faults for file, faults in self._faults.items() if faults}:
            raise SettingsError("\n\n".join(self._told(file, faults) for file, faults in wrong.items()))
        return settings

    def _images(
        self,
        source: str,
        said: Mapping[str, str],
        built: Mapping[str, str],
        page: str,
        *,
        own: tuple[str, ...],
        balanced: bool,
        monitored: bool,
    ) -> Images:
        """The images of the roles that this stack has: named by the stack, else those of the source."""
        together = dict.fromkeys(keys.BUILT_TOGETHER, built["monitoring"])
        offered = {**together, **{role: image for role, image in built.items() if image}}
        if source == REGISTRY:
            pinned = self._document(PINS_FILE) or read_yaml_file(messaging.DATA / PINS_FILE)
            pins = Fields(pinned, self._faults[PINS_FILE])
            offered = {role: keys.IMAGE.read(pins, role, "") for role in pins.names() if role in keys.ROLES}
        chosen = {role: said[role] or offered.get(role, "") for role in keys.ROLES}
        needed = [*own, *([page] if page else []), *(["loadBalancer"] if balanced else [])]
        for role in (*needed, *(keys.BUILT_TOGETHER if monitored else [])):
            if not chosen[role]:
                place, way = PINS_FILE, "Name one"
                if source == LOCAL:
                    place, way = SITE_FILE, "`MESSAGING_IMAGE_SOURCE=local messaging ready` builds all"
                self.config.fault(f"images.{role}", f"is missing, and there is none in {place}. {way}")
        return Images(
            source=source,
            kafka=chosen["kafka"],
            kafka_is_chosen=bool(said["kafka"]) and not said["kafka"].startswith(_BUILT_KAFKA),
            schema_registry=chosen["schemaRegistry"],
            ui=chosen[page] if page else "",
            load_balancer=chosen["loadBalancer"] if balanced else "",
            monitoring={role: chosen[role] for role in keys.MONITORING_ROLES if monitored and chosen[role]},
        )

    def _document(self, file: str) -> object:
        """What is in a file of the project; nothing if it has none."""
        try:
            return read_yaml_file(self._root / file) if (self._root / file).exists() else None
        except DocumentError as error:
            self._faults[file].append(Fault((), f"cannot be read: {error}"))
            return None

    def _told(self, file: str, faults: list[Fault]) -> str:
        prefix = "messaging:" if file == self._stack_file else ""
        lines = [f"{file} has {'1 fault' if len(faults) == 1 else f'{len(faults)} faults'}:"]
        example: dict[str, Any] = {}
        for fault in faults:
            name = prefix + ".".join(fault.path) if fault.path else "the file"
            lines.append(f"  - {name} {fault.problem}.")
            if fault.example not in (None, "", ()):
                *above, last = prefix + fault.path[0], *fault.path[1:]
                place = example
                for key in above:
                    place = place.setdefault(key, {})
                place[last] = fault.example
        if example:
            text = yaml.safe_dump({"config": example} if prefix else example, sort_keys=False)
            lines += [f"For instance, in {file}:", *(f"  {line}" for line in text.splitlines())]
        return "\n".join(lines)


def _from_site(said: Mapping[str, Any], settings: Settings) -> dict[str, str]:
    images = settings.images
    values = {}
    if not (said["listeners"]["advertisedHost"] or said["hosts"]):
        values[ADVERTISED_HOST] = settings.host.address
    own = {} if settings.existing else {"kafka": images.kafka, "schemaRegistry": images.schema_registry}
    used = own | {_PAGES[settings.ui_product]: images.ui, "loadBalancer": images.load_balancer}
    used = {role: image for role, image in (used | dict(images.monitoring)).items() if image}
    if images.source == LOCAL and used:
        values |= {} if said["images"]["source"] else {IMAGE_SOURCE: LOCAL}
        values |= {f"images.{role}": image for role, image in used.items() if not said["images"][role]}
    return values


def _registry_access(
    config: Fields, said: Mapping[str, str], password: str, root: Path
) -> RegistryAccess | None:
    """A registry elsewhere, with its password as the secret that it is in the configuration."""
    url, user = said["url"], said["user"]
    if user and not url:
        config.fault(
            "schemaRegistry.user", "is given, but the stack's own registry asks nobody. Name another in url"
        )
    if bool(user) != bool(password):
        config.fault(
            "schemaRegistry.user", f"and the secret {_PASSWORD} belong together, and one of them is missing"
        )
    trust = existing_cluster.certificate_file(said["authority"], "schemaRegistry.authority", config, root)
    return RegistryAccess(url=url, user=user or None, password=password, trust=trust) if url else None
