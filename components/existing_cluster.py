"""ExistingCluster: a Kafka cluster that somebody else runs. Only what is inside it is made, and no broker.

The web page and Prometheus run beside it where a stack asks for them.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pulumi
import pulumi_kafka as kafka

from components.access import acl
from components.container import ServiceArgs
from components.docker_hosts import DockerHosts
from components.dynamic.existing import ExistingIdentity, login_inputs
from components.event_stream import StreamCatalogue, make_streams
from components.plan import kafka_ui, topology
from components.plan import monitoring as monitoring_plan
from components.plan.platform import Platform
from components.services import KafkaUI, Monitoring
from components.target import Target
from messaging.config.settings import RegistryAccess
from messaging.errors import MessagingError
from messaging.naming import MONITORING, UI
from messaging.security import aws
from messaging.security.credentials import PasswordAccount
from messaging.streams import rights, topics
from messaging.streams.topics import Promises

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from messaging.config.existing_cluster import ExistingCluster as Cluster
    from messaging.config.settings import Settings
    from messaging.streams.model import Catalogue, Quota, Topic
    from messaging.streams.rights import Rule

_MECHANISMS = {"PLAIN": "plain", "SCRAM-SHA-256": "scram-sha256", "SCRAM-SHA-512": "scram-sha512"}
"""The Kafka provider's names of logins, by SASL's."""
_PLATFORM = "the-platform"
"""In the names of the rules that let this program itself in."""
_MOST_BROKERS = 2**15
"""How many there are, only the cluster knows: its own check judges the replicas."""


class ExistingCluster(pulumi.ComponentResource):
    """What streams need of a cluster: which one it is, and a provider that logs in there."""

    identity: ExistingIdentity
    """Whatever the stack has in the cluster is ``deleted_with`` it, and so stays there."""
    provider: kafka.Provider

    def __init__(
        self,
        name: str,
        cluster: Cluster,
        topics: Sequence[Topic],
        quotas: Sequence[Quota],
        *,
        overruled: Mapping[str, Mapping[str, str]],
        must_be_named: bool,
        depends_on: Sequence[pulumi.Resource],
    ) -> None:
        """Declares it; ``must_be_named``: the stack's file has to say its id.

        ``overruled`` has, by topic, the values that entries state for settings that they inherit.
        """
        super().__init__("messaging:index:ExistingCluster", name)
        inputs = {
            "brokers": cluster.brokers,
            "clusterId": cluster.cluster_id,
            "mustBeNamed": must_be_named,
            "adopted": list(cluster.adopted),
            "without": list(cluster.without),
            "topics": {topic.name: _inputs(topic) for topic in topics},
            "overruled": overruled,
            "quotas": sorted(quota.client for quota in quotas),
            "login": pulumi.Output.secret(login_inputs(cluster.credentials)),
        }
        own = pulumi.ResourceOptions(parent=self, depends_on=depends_on)
        self.identity = ExistingIdentity(f"{name}-identity", inputs, own)
        self.provider = kafka.Provider(
            f"{name}-provider",
            bootstrap_servers=cluster.brokers.split(","),
            **_login(cluster),
            opts=pulumi.ResourceOptions(parent=self, depends_on=[self.identity]),
        )
        self.register_outputs({"bootstrapServers": cluster.brokers})


class Rights(pulumi.ComponentResource):
    """What the catalogue allows services, as ACLs. `pulumi destroy` removes them."""

    def __init__(self, name: str, cluster: ExistingCluster, existing: Cluster, rules: Sequence[Rule]) -> None:
        super().__init__("messaging:index:Rights", name, None, pulumi.ResourceOptions(parent=cluster))
        inside = pulumi.ResourceOptions(parent=self, provider=cluster.provider)
        # Where a topic without rules is open, its first rule shuts out everybody else, this program, too.
        own = [
            acl(replace(rule, user=_PLATFORM, operation="All"), existing.own_principal, inside)
            for rule in {(rule.kind, rule.name, rule.pattern): rule for rule in rules}.values()
        ]
        others = pulumi.ResourceOptions.merge(inside, pulumi.ResourceOptions(depends_on=own))
        for rule in rules:
            acl(rule, existing.principal(rule.user), others)
        self.register_outputs({})


def _inputs(topic: Topic) -> Mapping[str, object]:
    return {
        "partitions": topic.partitions,
        "replicationFactor": topic.replication_factor,
        "config": dict(topic.config),
    }


def _login(cluster: Cluster) -> dict[str, pulumi.Input[str] | pulumi.Input[bool]]:
    """How the Kafka provider logs in."""
    login = cluster.credentials
    if login is None:
        return {"tls_enabled": False}
    found: dict[str, pulumi.Input[str] | pulumi.Input[bool]] = {"tls_enabled": login.is_encrypted}
    if login.trust:
        found["ca_cert"] = login.trust
    if login.pair:
        key, begin, certificate = login.pair.partition("-----BEGIN CERTIFICATE-----")
        found |= {"client_cert": begin + certificate, "client_key": pulumi.Output.secret(key)}
    if isinstance(account := login.account, PasswordAccount):
        found |= {
            "sasl_mechanism": _MECHANISMS[account.mechanism],
            "sasl_username": account.user,
            "sasl_password": pulumi.Output.secret(account.password),
        }
    elif account:
        found |= {"sasl_mechanism": "aws-iam", "sasl_aws_region": aws.region_of(cluster.brokers)}
    return found


def declare(settings: Settings, existing: Cluster, catalogue: Catalogue) -> None:
    """Declares everything that a stack has in such a cluster, and its outputs."""
    access = settings.registry_access
    if access is None and catalogue.subjects:
        raise MessagingError(
            "messaging:schemaRegistry.url is missing: the registry for the schemas of "
            "schemas/streams.yaml. Topics under `topics` there need none"
        )
    access = access or RegistryAccess(url="")
    planned = _plan(settings, existing, catalogue)
    wanted = [topic for group in planned.values() for topic in group]
    quotas = [quota for entry in catalogue.entries for quota in entry.quotas]
    streams = StreamCatalogue("streams", catalogue, access, is_external=True)
    overruled = {
        entry.name: values for entry in catalogue.entries if (values := entry.overruled(settings.environment))
    }
    cluster = ExistingCluster(
        "kafka",
        existing,
        wanted,
        quotas,
        overruled=overruled,
        must_be_named=settings.level.durable,
        depends_on=[streams.checked],
    )
    target = Target(
        provider=cluster.provider,
        registry=access,
        identity=cluster.identity,
        depends_on=[],
        protect_data=settings.level.protect_data,
        adopted=existing.adopted,
        without=existing.without,
    )
    make_streams(catalogue, planned, target)
    _run_beside(settings, planned, cluster)
    if existing.has_rights:
        services = rights.users(catalogue.entries, {})
        Rights("rights", cluster, existing, rights.rules(catalogue.entries, services))
    pulumi.export("bootstrapServers", existing.brokers)
    if access.url:
        pulumi.export("schemaRegistryUrl", access.url)
    pulumi.export("clusterId", cluster.identity.id)
    pulumi.export("topics", [topic.name for topic in wanted])


def _run_beside(
    settings: Settings, streams: Mapping[str, tuple[Topic, ...]], cluster: ExistingCluster
) -> None:
    """The containers that the stack asks for, on a Docker host that has no broker of its own."""
    nowhere = replace(topology.plan(settings), nodes=())
    services = {UI: kafka_ui.service(settings, nowhere)} if settings.ui_product else {}
    names = [topic.name for group in streams.values() for topic in group]
    if monitoring := monitoring_plan.service(settings, nowhere, services.values(), names):
        services[MONITORING] = monitoring
    if not services:
        return
    planned = Platform(settings=settings, topology=nowhere, nodes=(), services=services, streams=streams)
    hosts = DockerHosts("docker", planned)
    on_host = pulumi.ResourceOptions(providers=[hosts.providers[settings.host.name]])
    for role, service in services.items():
        args = ServiceArgs(service, settings, [*hosts.ready, cluster.identity], hosts.providers)
        if role == UI:
            KafkaUI("kafka-ui", args, on_host)
        else:
            Monitoring(role, args, on_host)
    for page in planned.pages:
        if page.output:
            pulumi.export(page.output, page.url(settings))


def _plan(settings: Settings, existing: Cluster, catalogue: Catalogue) -> dict[str, tuple[Topic, ...]]:
    """The topics of each stream, without the settings that the cluster decides alone."""
    level = settings.level
    promises = Promises(
        brokers=_MOST_BROKERS,
        replication_factor=level.replication_factor,
        min_insync_replicas=level.min_insync_replicas,
        is_durable=level.durable,
        has_other_topics=True,
    )
    planned = {
        stream: tuple(_less(topic, existing.without) for topic in group)
        for stream, group in topics.plan(catalogue.entries, settings.environment, promises).items()
    }
    known = {topic.name for group in planned.values() for topic in group}
    if strange := [name for name in existing.adopted if name not in known]:
        raise MessagingError(
            f"messaging:kafka.adopt has topics that are not in schemas/streams.yaml: {', '.join(strange)}. "
            "Write their entries first, or take the names out of the list"
        )
    return planned


def _less(topic: Topic, without: Sequence[str]) -> Topic:
    return replace(topic, config={name: value for name, value in topic.config.items() if name not in without})
