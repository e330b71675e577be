"""Team: the logins with which another stack and its applications use one prefix of a platform.

They are ordinary logins, like those of services. The authority ``own`` signs none of them, so the listeners
and ports of nodes and operators refuse them during the TLS handshake.
"""

from typing import Any

import pulumi

from messaging.components.access import acl, credential
from messaging.components.certificates import Certificates
from messaging.components.declarations import Declarations, refusal
from messaging.components.dynamic.password import Password
from messaging.components.kafka_cluster import KafkaCluster
from messaging.components.plan import haproxy_teams
from messaging.components.plan import teams as team_plan
from messaging.components.plan.platform import PlatformPlan, promises
from messaging.components.runtime import sdk, unknown
from messaging.config.security import SCRAM
from messaging.conventions import tokens
from messaging.security import own_users, team_access, teams


class Team(pulumi.ComponentResource):
    """A team's two logins with their ACLs: one for its stack, one for its applications."""

    access: pulumi.Output[dict[str, Any]]
    """What the team's stack passes to ``SharedPlatform``. A secret."""
    digests: pulumi.Output[haproxy_teams.TeamLogins]
    """The digests by which HAProxy recognizes the two logins."""

    def __init__(
        self,
        name: str,
        team: str,
        *,
        plan: PlatformPlan,
        cluster: KafkaCluster,
        certificates: Certificates,
        users: pulumi.Resource | None,
        anchor: pulumi.Resource | None,
        parent: pulumi.Resource | None,
    ) -> None:
        opts = pulumi.ResourceOptions(parent=parent, providers=[cluster.provider])
        super().__init__(tokens.TEAM, name, {"prefix": teams.prefix(team)}, opts)
        self._name = name
        self._certificates = certificates
        self._in_kafka = pulumi.ResourceOptions(parent=self, deleted_with=cluster.identity, depends_on=anchor)
        with_users = pulumi.ResourceOptions(parent=self, deleted_with=users)
        for rule in team_plan.rules(team):
            acl(rule, f"User:{rule.user}", with_users, f"{name}.")
        stack = self._login("stack", teams.stack_user(team))
        applications = self._login("applications", teams.application_user(team))
        passwords = pulumi.Output.all(stack["password"], applications["password"])
        self.digests = pulumi.Output.unsecret(
            passwords.apply(lambda both: haproxy_teams.logins_of(team, *both))
        )
        limits = promises(plan.settings)
        outputs = plan.outputs
        access = {
            "version": team_access.VERSION,
            "team": team,
            "environment": plan.settings.environment,
            "clusterId": plan.topology.cluster_id,
            "bootstrapServers": outputs["bootstrapServers"],
            "schemaRegistryUrl": outputs.get("schemaRegistryUrls") or outputs["schemaRegistryUrl"],
            "authorities": certificates.trust,
            "brokers": limits.brokers,
            "replicationFactor": limits.replication_factor,
            "minInsyncReplicas": limits.min_insync_replicas,
            "largestBytes": limits.largest_bytes,
            "durable": limits.is_durable,
            "protectData": plan.settings.deployment.protect_data,
            "stack": stack,
            "applications": applications,
        }
        self.access = pulumi.Output.secret(unknown.hide(access))
        self.register_outputs({"prefix": teams.prefix(team)})

    def _login(self, role: str, user: str) -> dict[str, Any]:
        generated = Password(f"{self._name}.{role}-password", {}, pulumi.ResourceOptions(parent=self))
        password = generated.value
        self._certificates.generated.append((generated, password))
        login = {"username": user, "password": password}
        if self._certificates.profile != SCRAM:
            issued = self._certificates.client_certificate(user)
            return login | {"certificate": issued.certificate, "key": issued.key}
        credential(f"{self._name}.{role}-credential", user, password, self._in_kafka)
        return login


def declare_team(
    team: str,
    declarations: Declarations,
    plan: PlatformPlan,
    cluster: object,
    certificates: Certificates | None,
) -> Team:
    """Declares a team of a platform, or raises with all reasons why the platform cannot have it."""
    faults = list(team_plan.faults(team, plan.settings, certificates.logins if certificates else ()))
    faults += team_plan.taken(team, declarations.names) if isinstance(team, str) else ()
    if sdk.is_inside_apply():
        faults.append("it is called inside `apply`, which a preview may skip. Call it outside")
    if faults or certificates is None or not isinstance(cluster, KafkaCluster):
        raise refusal(f"{declarations.label}, team", team if isinstance(team, str) else "?", faults)
    declarations.teams.append(team)
    name = f"{declarations.target.prefix}team.{team}"
    return Team(
        name,
        team,
        plan=plan,
        cluster=cluster,
        certificates=certificates,
        users=declarations.applications.users,
        anchor=declarations.applications.credentials.get(own_users.ANCHOR),
        parent=declarations.platform,
    )
