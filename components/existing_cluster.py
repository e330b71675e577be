"""ExistingCluster: a Kafka cluster that somebody else runs. The stack manages only what is inside it."""

from collections.abc import Mapping

import pulumi
import pulumi_kafka as kafka

from components.dynamic.existing import ExistingIdentity, login_inputs
from components.plan.platform import Platform
from messaging import tokens
from messaging.config.existing_cluster import ExistingCluster as Cluster
from messaging.security import aws
from messaging.security.credentials import PasswordAccount
from messaging.streams.model import Catalogue, Topic

_MECHANISMS = {"PLAIN": "plain", "SCRAM-SHA-256": "scram-sha256", "SCRAM-SHA-512": "scram-sha512"}
"""The Kafka provider's names of logins, by SASL's."""


class ExistingCluster(pulumi.ComponentResource):
    """What streams need of a cluster: which one it is, and a provider that logs in there."""

    identity: ExistingIdentity
    """Whatever the stack has in the cluster is ``deleted_with`` it, and so stays there."""
    provider: kafka.Provider

    def __init__(
        self, name: str, cluster: Cluster, plan: Platform, catalogue: Catalogue, *, after: pulumi.Resource
    ) -> None:
        super().__init__(tokens.EXISTING_CLUSTER, name)
        entries, environment = catalogue.entries, plan.settings.environment
        inputs = {
            "brokers": cluster.brokers,
            "clusterId": cluster.cluster_id,
            "mustBeNamed": plan.settings.level.durable,
            "adopted": list(cluster.adopted),
            "without": list(cluster.without),
            "topics": {topic.name: _inputs(topic) for topic in plan.topics},
            "overruled": {
                entry.name: values for entry in entries if (values := entry.overruled(environment))
            },
            "quotas": sorted(quota.client for entry in entries for quota in entry.quotas),
            "login": pulumi.Output.secret(login_inputs(cluster.credentials)),
        }
        own = pulumi.ResourceOptions(parent=self, depends_on=[after])
        self.identity = ExistingIdentity(f"{name}-identity", inputs, own)
        self.provider = kafka.Provider(
            f"{name}-provider",
            bootstrap_servers=cluster.brokers.split(","),
            **_login(cluster),
            opts=pulumi.ResourceOptions(parent=self, depends_on=[self.identity]),
        )
        self.register_outputs({"bootstrapServers": cluster.brokers})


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
