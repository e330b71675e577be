"""Typed settings of one stack, from its configuration, the site file and the environment's defaults.

All faults are reported at once, before any resource exists. ``messaging.components.plan`` turns the settings
into containers.
"""

import json
import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import pulumi
from pulumi.runtime.config import CONFIG, get_config, get_config_env, is_config_secret

from messaging.config import (
    backup_settings,
    cluster_settings,
    existing_cluster,
    exposure,
    hosts,
    keys,
    misplaced,
    mqtt_settings,
    oauth_settings,
    rules,
)
from messaging.config.backup_settings import BackupSettings, read_backup
from messaging.config.cluster_settings import Java, OwnClusterSettings, read_java_memory
from messaging.config.disk_guard_settings import DiskGuardSettings, read_disk_guard
from messaging.config.environments import DeploymentSettings
from messaging.config.existing_cluster import BACKUP, MONITORING, MQTT, UI_PRODUCT, ExistingClusterSettings
from messaging.config.fields import Fields, Section
from messaging.config.hosts import Host, is_loopback, read_hosts
from messaging.config.image_settings import Images, read_images, registry_proxy
from messaging.config.keys import AWS_IAM, CONSOLE, KAFKA_UI, LOCAL
from messaging.config.monitoring_settings import (
    SECRETS,
    MonitoringSettings,
    read_canary,
    read_monitoring,
)
from messaging.config.mqtt_settings import Mqtt, read_mqtt
from messaging.config.security import DONE, OPEN, PLAIN, SWITCHED, Security, read_security
from messaging.config.site import ADVERTISED_HOST, IMAGE_SOURCE, warning
from messaging.config.sources import SITE_FILE, SITE_KEYS, Sources
from messaging.conventions.naming import LABEL_PREFIX, Owner
from messaging.security.credentials import Login, TokenAccount
from messaging.security.oauth_logins import Bearer
from messaging.texts.documents import DocumentError, read_json, read_yaml_strings
from messaging.texts.phrases import bare_key, join_phrases, phrase, stack_key
from messaging.workspace.stack_files import PROJECT_FILE, file_name

_UI_MIB = {CONSOLE: 128, KAFKA_UI: 1024}
"""An idle console takes 32 MiB; Kafka UI is a JVM, and holds a page of messages in memory."""
_UI_ROLES = {CONSOLE: "console", KAFKA_UI: "kafkaUi", "": ""}
_BUILT_KAFKA = "iot-platform/kafka:4."
_PASSWORD = "schemaRegistryPassword"  # noqa: S105 - the name of the key


class SettingsError(pulumi.RunError):
    """The settings cannot be used; the message lists every fault."""


@dataclass(frozen=True, kw_only=True, slots=True)
class RegistryAccess:
    """The address of a Schema Registry, and the login for it."""

    url: str
    """The address for the machine on which Pulumi runs."""
    user: str | None = None
    """For basic authentication; None if no login is required."""
    password: str = field(default="", repr=False)
    login: Login | None = None
    """For the stack's own registry, if it requires a client certificate."""
    trust: str = ""
    """Authorities that sign its certificate, beside those that this system trusts. PEM."""
    bearer: Bearer | None = None
    """For a registry that asks for a token."""

    def to_inputs(self) -> dict[str, Any]:
        """Return the access as inputs of a resource."""
        inputs: dict[str, Any] = {"registryUrl": self.url}
        if self.user is not None:
            inputs |= {"registryUser": self.user, "registryPassword": pulumi.Output.secret(self.password)}
        if self.login:
            inputs["registryLogin"] = self.login.inputs
        if self.trust:
            inputs["registryTrust"] = self.trust
        if self.bearer:
            inputs["registryBearer"] = pulumi.Output.secret(json.dumps(self.bearer.settings()))
        return inputs


@dataclass(frozen=True, kw_only=True, slots=True)
class LoadBalancerSettings:
    """The load balancer in front of brokers and Schema Registries."""

    mode: str
    drain_seconds: int
    memory_mib: int


@dataclass(frozen=True, kw_only=True, slots=True)
class Settings:
    """All settings of a stack, validated and with defaults filled in."""

    owner: Owner
    environment: str
    port_offset: int
    images: Images
    host: Host
    """The only host, or the first of several."""
    cluster: OwnClusterSettings
    roll_first: str
    load_balancer: LoadBalancerSettings | None
    schema_registry: Java
    registry_access: RegistryAccess | None
    """Where schemas are registered; None for the stack's own registry."""
    ui_product: str
    """Empty if no web page runs."""
    ui_memory_mib: int
    monitoring: MonitoringSettings | None
    overrides: Mapping[str, str]
    free_disk_mib: int
    ui_other_names: tuple[str, ...] = ()
    """Names under which Kafka UI answers, besides its host's."""
    security: Security = OPEN
    existing: ExistingClusterSettings | None = None
    """The cluster that somebody else runs; None for a stack with brokers of its own."""
    adopted: tuple[str, ...] = ()
    """Existing topics that the stack takes over, in its own cluster or in somebody else's."""
    backup: BackupSettings | None = None
    """None for a stack without a continuous backup."""
    has_canary: bool = False
    disk_guard: DiskGuardSettings | None = None
    mqtt: Mqtt | None = None
    """None for a stack without a bridge."""
    other_hosts: tuple[Host, ...] = ()
    hosts_step: str = PLAIN
    """The step of the move from one host to several, named like the steps of a security transition."""
    page_host: Host | None = None
    """Where pages and monitoring run; None for the first host."""
    from_site: Mapping[str, str] = field(default_factory=dict)
    """Values that a production stack takes from the site file, by key."""
    first_broker: str = ""
    """The name under which broker 1 is deployed. It stays whatever the number of brokers becomes."""
    had_several_brokers: bool = False

    @property
    def hosts(self) -> tuple[Host, ...]:
        """All hosts, the first one before the others."""
        return (self.host, *self.other_hosts)

    @property
    def has_several_hosts(self) -> bool:
        """Whether the platform runs on several hosts, or has begun to move to them."""
        return self.hosts_step != PLAIN

    @property
    def deployment(self) -> DeploymentSettings:
        """The environment's defaults, with the stack's changes."""
        return self.cluster.deployment


def load(root: Path) -> Settings:
    """Return the settings of the stack that is being deployed."""
    config = pulumi.Config()
    sources = _sources(root, config.name, pulumi.get_stack())
    logins = (existing_cluster.PASSWORD, existing_cluster.KEY, mqtt_settings.PASSWORD, mqtt_settings.KEY)
    for key in (_PASSWORD, *logins, SECRETS, backup_settings.SECRET):
        if config.get(key) and not is_config_secret(f"{config.name}:{key}"):
            path = f"--path 'messaging:{key}.N'" if key == SECRETS else f"messaging:{key}"
            problem = f"is not encrypted. Choose another one and run: pulumi config set --secret {path}"
            sources.config.fault(key, problem)
    settings = read(sources)
    if override := cluster_settings.accepted(settings.deployment, settings.overrides):
        pulumi.info(override)
    if os.environ.get("PULUMI_BACKEND_URL") == root.as_uri():
        # The state is in this checkout, so no other machine deploys the stack.
        settings = replace(settings, from_site={})
    if message := warning(settings.from_site, settings.owner.stack):
        pulumi.warn(message)
    return settings


def of(values: Mapping[str, object], root: Path) -> Settings:
    """Return the settings for values that a program passes, with the keys of a stack's file."""
    return read(Sources(values, root, pulumi.get_stack()))


def _sources(root: Path, project: str, stack: str) -> Sources:
    """Return the configuration that Pulumi has passed, with the faults of keys that nothing would read."""
    project_file = read_yaml_strings(root / PROJECT_FILE)
    stack_file = read_yaml_strings(root / file_name(stack))
    in_place = misplaced.sort(project, stack, project_file, stack_file, _configuration(project))
    sources = Sources(in_place.values, root, stack, project)
    sources.add(file_name(stack), in_place.stack_faults)
    sources.add(PROJECT_FILE, in_place.project_faults)
    return sources


def _configuration(project: str) -> dict[str, object]:
    """Return the configuration by keys with their prefix, with structured values decoded."""
    plain = {f"{project}:{key.path}" for key in keys.TREE if key.path not in keys.SECTIONS}
    values: dict[str, object] = {}
    # pulumi.Config reads keys that it is asked for; unknown ones can only be found by looking at all.
    for name in sorted({**get_config_env(), **CONFIG.get()}):
        text = get_config(name)
        if text or (name == f"{project}:environment" and text is not None):
            values[name] = text
            if name not in plain:
                with suppress(DocumentError):
                    values[name] = read_json(text)
    return values


def read(sources: Sources) -> Settings:
    """Return the settings of some sources, or raise a SettingsError with all faults."""
    config = sources.config
    root = sources.root
    values = rules.read(config, keys.TREE)
    site = rules.read(sources.open(SITE_FILE), SITE_KEYS)
    password = values[existing_cluster.PASSWORD]
    key = values[existing_cluster.KEY]
    existing = existing_cluster.read(values["kafka"], config, root, password=password, key=key)
    source = values["images"]["source"] or site["imageSource"]
    all_hosts = read_hosts(values, config, site_host=site["advertisedHost"])
    balancer = None
    if not existing and (section := values["loadBalancer"]):  # not every environment has one
        balancer = LoadBalancerSettings(
            mode=section["mode"], drain_seconds=section["drain"], memory_mib=section["memory"]
        )
    overrides = {
        change: f"{why['reason']} (approved by {why['approvedBy']})"
        for change, why in values["overrides"].items()
    }
    is_off = bool(existing) and not existing_cluster.is_given(config, MONITORING)
    monitoring = read_monitoring(values["monitoring"], values[SECRETS], config, is_off=is_off)
    has_canary = read_canary(values["canary"], config, monitoring, is_existing=bool(existing))
    disk_guard = None if existing else read_disk_guard(values["diskGuard"])
    is_secret = sources.is_secret("security")
    security = read_security(values["security"], config, root, is_secret=is_secret)
    transition = values["listeners"]["transition"]
    offset = values["portOffset"]
    if len(all_hosts) > 1:
        hosts.check(config, security, transition, balancer.mode if balancer else "", offset=offset)
    elif transition != DONE:
        config.fault("listeners.transition", phrase("needs several hosts in ", stack_key("hosts")))
    hosts.check_names(config, security, all_hosts)
    product, ui_memory, ui_host = read_ui(values["ui"], config, all_hosts, source, existing)
    backup = read_backup(values["backup"], values[backup_settings.SECRET], config, root)
    if backup and backup.host:
        names = [host.name for host in all_hosts] if len(all_hosts) > 1 else list(values["hosts"])
        is_reachable = bool(existing or (balancer and transition in SWITCHED))
        backup_settings.check_host(backup.host, names, config, is_reachable=is_reachable)
    mqtt = read_mqtt(values, config, root, all_hosts[0], security)
    roles = [
        *(() if existing else ("kafka", "schemaRegistry")),
        *([_UI_ROLES[product]] if product else ()),
        *(["loadBalancer"] if balancer or product == KAFKA_UI or monitoring or security.has_users else ()),
        *(() if existing else registry_proxy(values["images"], source, site["images"])),
        *(keys.MONITORING_ROLES if monitoring else ()),
        *([keys.SERVICES] if has_canary or disk_guard or backup or mqtt else ()),
        *([keys.RABBITMQ] if mqtt and not mqtt.url else ()),
    ]
    images = read_images(values["images"], sources, source, site["images"], roles)
    cluster = values["cluster"]
    named_kafka = values["images"]["kafka"]
    if existing:  # it checks by itself whether it has enough brokers for the replicas
        cluster = cluster | {"brokers": max(cluster["brokers"], cluster["replicationFactor"])}
    settings = Settings(
        owner=Owner(
            project=pulumi.get_project(),
            stack=pulumi.get_stack(),
            instance=values["instance"],
            container_labels=_labels(values["docker"]["labels"]),
        ),
        environment=values["environment"],
        port_offset=offset,
        images=Images(
            source=source,
            kafka=images.get("kafka", ""),
            kafka_is_chosen=bool(named_kafka) and not named_kafka.startswith(_BUILT_KAFKA),
            schema_registry=images.get("schemaRegistry", ""),
            ui=images.get(_UI_ROLES[product], ""),
            load_balancer=images.get("loadBalancer", ""),
            monitoring={role: images[role] for role in keys.MONITORING_ROLES if role in images},
            services=images.get(keys.SERVICES, ""),
            rabbitmq=images.get(keys.RABBITMQ, ""),
            python=images.get(keys.PYTHON, ""),
            built_console=site["images"][CONSOLE],
        ),
        host=all_hosts[0],
        other_hosts=all_hosts[1:],
        hosts_step=transition if len(all_hosts) > 1 else PLAIN,
        page_host=ui_host,
        cluster=cluster_settings.read(
            cluster,
            config,
            overrides,
            hosts=all_hosts,
            is_reached=not is_loopback(all_hosts[0].bind_address),
            brokers_moved=transition == DONE,
        ),
        roll_first=values["rollFirst"],
        load_balancer=balancer,
        schema_registry=read_java_memory("schemaRegistry", values["schemaRegistry"], config),
        registry_access=read_registry(values["schemaRegistry"], values[_PASSWORD], config, root, existing),
        ui_product=product,
        ui_memory_mib=ui_memory,
        ui_other_names=values["ui"]["otherNames"],
        monitoring=monitoring,
        security=security,
        overrides=overrides,
        free_disk_mib=values["docker"]["freeDisk"],
        existing=existing,
        adopted=values["kafka"]["adopt"],
        has_canary=has_canary,
        disk_guard=disk_guard,
        backup=backup,
        mqtt=mqtt,
    )
    if settings.deployment.durable:
        settings = replace(settings, from_site=_from_site(values, settings.host, source, images))
    _check_together(settings, config)
    if report := sources.report():
        raise SettingsError(report)
    return settings


def _check_together(settings: Settings, config: Fields) -> None:
    """Report what cannot run beside an existing cluster, and what is open to the network."""
    if settings.existing:
        check_containers(settings, settings.existing, config)
    overrides = settings.overrides
    if not settings.existing:
        exposure.check_listeners(config, settings.hosts, settings.security, overrides)
    elif settings.ui_product or settings.monitoring or (settings.mqtt and not settings.mqtt.url):
        exposure.check_beside_existing(config, settings.hosts, overrides)
    if settings.backup and (
        problem := exposure.plain_store_problem(settings.backup.store.endpoint, overrides)
    ):
        config.fault("backup.endpoint", problem)


def read_ui(
    section: Section,
    config: Fields,
    all_hosts: Sequence[Host],
    source: str,
    existing: ExistingClusterSettings | None,
) -> tuple[str, int, Host | None]:
    """Read ``ui``: the product, its memory in MiB and its host."""
    own_default = CONSOLE if source == LOCAL else KAFKA_UI
    product = section["product"] or ("" if existing else own_default)
    host = next((host for host in all_hosts if host.name == section["host"]), None)
    if section["host"] and not host:
        config.fault("ui.host", phrase(f"is {section['host']}, which is not in ", stack_key("hosts")))
    return product, section["memory"] or _UI_MIB.get(product, 0), host


def read_registry(
    section: Section, password: str, config: Fields, root: Path, existing: ExistingClusterSettings | None
) -> RegistryAccess | None:
    """Read ``schemaRegistry``: how to reach an external registry; None for the stack's own."""
    url = section["url"]
    user = section["user"]
    if user and not url:
        config.fault(
            "schemaRegistry.user",
            phrase("is for an external registry. Name it in ", bare_key("schemaRegistry.url")),
        )
    if bool(user) != bool(password):
        config.fault(
            "schemaRegistry.user",
            phrase("and the secret ", bare_key(_PASSWORD), " belong together; one is missing"),
        )
    trust = existing_cluster.certificate_file(section["authority"], "schemaRegistry.authority", config, root)
    bearer = oauth_settings.bearer(section, config, existing.oauth if existing else None)
    access = RegistryAccess(url=url, user=user or None, password=password, trust=trust, bearer=bearer)
    return access if url else None


def check_containers(settings: Settings, existing: ExistingClusterSettings, config: Fields) -> None:
    """Report why the web page, Prometheus, the backup or the bridge cannot run beside an existing cluster."""
    product = settings.ui_product
    access = settings.registry_access
    if existing.credentials and isinstance(existing.credentials.account, TokenAccount):
        problem = f"cannot run with kafka.login {AWS_IAM}: no container gets this machine's AWS credentials"
        for key, is_enabled in (
            (UI_PRODUCT, product),
            (MONITORING, settings.monitoring),
            (BACKUP, settings.backup),
            (MQTT, settings.mqtt),
        ):
            if is_enabled:
                config.fault(key, problem)
    if settings.monitoring and product != CONSOLE and "kafkaExporter" not in settings.images.monitoring:
        problem = f"is true, but nothing would measure consumer lag: set {UI_PRODUCT} to {CONSOLE}"
        config.fault(MONITORING, problem)
    elif settings.monitoring and product != CONSOLE and existing.oauth:
        problem = f"is true, but kafka-exporter cannot log in by OAuth: set {UI_PRODUCT} to {CONSOLE}"
        config.fault(MONITORING, f"{problem}, which then measures consumer lag")
    only_for_console = {
        "schemaRegistry.authority": access and access.trust,
        "schemaRegistry.login": access and access.bearer,
        "kafka.audience": existing.oauth and existing.oauth.grant.audience,
    }
    if product == KAFKA_UI and (used := [key for key, value in only_for_console.items() if value]):
        names = join_phrases(" or ", map(bare_key, used))
        config.fault(UI_PRODUCT, phrase(f"is {product}, which cannot use ", names, f". Choose {CONSOLE}"))


def _from_site(values: Section, host: Host, source: str, images: Mapping[str, str]) -> dict[str, str]:
    """Return the values that come from the site file instead of the stack's, by key."""
    taken = {}
    if not (values["listeners"]["advertisedHost"] or values["hosts"]):
        taken[ADVERTISED_HOST] = host.address
    if source == LOCAL and images:
        taken |= {} if values["images"]["source"] else {IMAGE_SOURCE: LOCAL}
        taken |= {f"images.{role}": image for role, image in images.items() if not values["images"][role]}
    return taken


def _labels(fields: Fields) -> dict[str, str]:
    """Read the user's labels for all containers."""
    for name in fields.names():
        if name.startswith(LABEL_PREFIX) or not re.fullmatch(r"[\w./-]+", name, re.ASCII):
            allowed = f"letters, digits and . / _ -, and does not begin with {LABEL_PREFIX}"
            fields.fault(name, f"is not the name of a label, which has {allowed}")
    return {name: fields.plain(name) for name in fields.names()}
