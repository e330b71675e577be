"""ExistingCluster: a Kafka cluster that somebody else runs. The stack manages only what is inside it."""

from collections.abc import Mapping
from typing import Any

import pulumi
import pulumi_kafka as kafka

from messaging.components import deployed_changes
from messaging.components.deployed_comparison import recorded_sizes
from messaging.components.dynamic.existing import ExistingIdentity, login_inputs
from messaging.components.plan.platform import PlatformPlan
from messaging.config.existing_cluster import ExistingClusterSettings
from messaging.conventions import tokens
from messaging.security import aws, oauth_settings
from messaging.security.credentials import Credentials, PasswordAccount
from messaging.streams.model import Catalogue, TopicSpec

_MECHANISMS = {"PLAIN": "plain", "SCRAM-SHA-256": "scram-sha256", "SCRAM-SHA-512": "scram-sha512"}
"""The Kafka provider's name for each SASL mechanism."""


class ExistingCluster(pulumi.ComponentResource):
    """The cluster's identity, and a Kafka provider that logs in to it."""

    identity: ExistingIdentity
    """The stack's topics and schemas are ``deleted_with`` it, so `pulumi destroy` leaves them."""
    provider: kafka.Provider

    def __init__(
        self,
        name: str,
        cluster: ExistingClusterSettings,
        plan: PlatformPlan,
        catalogue: Catalogue,
        *,
        after: pulumi.Resource,
        parent: pulumi.Resource | None = None,
        prefix: str = "",
    ) -> None:
        super().__init__(tokens.EXISTING_CLUSTER, name, None, pulumi.ResourceOptions(parent=parent))
        entries = catalogue.entries
        environment = plan.settings.environment
        quotas = sorted(quota.client for entry in entries for quota in entry.quotas)
        inputs = {
            "brokers": cluster.brokers,
            "clusterId": cluster.cluster_id,
            "mustBeNamed": plan.settings.deployment.durable,
            "adopted": list(cluster.adopted),
            "without": list(cluster.without),
            "topics": {topic.name: _topic_inputs(topic) for topic in plan.topics},
            "overruled": {
                entry.name: values for entry in entries if (values := entry.overruled(environment))
            },
            "quotas": quotas,
            "login": pulumi.Output.secret(login_inputs(cluster.credentials)),
            **recorded_sizes(plan.topics, prefix),
            **deployed_changes.in_kafka(
                plan.topics, prefix, adopted=cluster.adopted, deleted=catalogue.deleted, quotas=quotas
            ),
        }
        if plan.settings.overrides:  # for the report on a pull request
            inputs["overrides"] = plan.settings.overrides
        options = pulumi.ResourceOptions(parent=self, depends_on=[after])
        self.identity = ExistingIdentity(f"{name}-identity", inputs, options)
        self.provider = kafka.Provider(
            f"{name}-provider",
            bootstrap_servers=cluster.brokers.split(","),
            **provider_login(cluster.credentials, cluster.brokers),
            opts=pulumi.ResourceOptions(parent=self, depends_on=[self.identity]),
        )
        self.register_outputs({"bootstrapServers": cluster.brokers})


def _topic_inputs(topic: TopicSpec) -> Mapping[str, object]:
    return {
        "partitions": topic.partitions,
        "replicationFactor": topic.replication_factor,
        "config": dict(topic.config),
    }


def provider_login(login: Credentials | None, brokers: str = "") -> dict[str, Any]:
    """Returns the Kafka provider's TLS and SASL arguments."""
    if login is None:
        return {"tls_enabled": False}
    arguments: dict[str, Any] = {"tls_enabled": login.is_encrypted}
    if login.trust:
        arguments["ca_cert"] = login.trust
    if login.pair:
        key, begin, certificate = login.pair.partition("-----BEGIN CERTIFICATE-----")
        arguments |= {"client_cert": begin + certificate, "client_key": pulumi.Output.secret(key)}
    if isinstance(account := login.account, PasswordAccount):
        arguments |= {
            "sasl_mechanism": _MECHANISMS[account.mechanism],
            "sasl_username": account.user,
            "sasl_password": pulumi.Output.secret(account.password),
        }
    elif oauth := login.oauth:
        arguments |= {
            "sasl_mechanism": "oauthbearer",
            "sasl_username": oauth.user,
            "sasl_password": pulumi.Output.secret(oauth.grant.secret),
            "sasl_token_url": oauth_settings.provider_url(oauth),
            "sasl_oauth_scopes": oauth.grant.scope.split() or None,
        }
    elif account:
        arguments |= {"sasl_mechanism": "aws-iam", "sasl_aws_region": aws.region_of(brokers)}
    return arguments
