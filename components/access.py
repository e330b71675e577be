"""Users and Rights: who may log in to a cluster, and their ACLs."""

import os
from dataclasses import replace
from typing import TYPE_CHECKING

import pulumi
import pulumi_kafka as kafka

from messaging.components.dynamic.provider import STAND_IN_TEXT
from messaging.components.runtime import deployed
from messaging.config.security import SCRAM
from messaging.conventions import tokens
from messaging.security import team_access
from messaging.security.own_users import ANCHOR
from messaging.streams.rights import CLUSTER

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from messaging.components.certificates import Certificates
    from messaging.components.existing_cluster import ExistingCluster
    from messaging.components.kafka_cluster import KafkaCluster
    from messaging.config.existing_cluster import ExistingClusterSettings
    from messaging.streams.rights import AclRule

_PLATFORM = "the-platform"
"""Takes the place of a user's name in the logical names of this program's own ACLs."""


class Users(pulumi.ComponentResource):
    """The users of the stack's own cluster, with their ACLs. Kafka denies everything else."""

    service_acls: list[pulumi.Resource]
    """The ACLs of the platform's own services, which depend on them."""
    credentials: dict[str, pulumi.Resource]
    """The SCRAM credential of each user."""

    def __init__(
        self,
        name: str,
        cluster: KafkaCluster,
        certificates: Certificates,
        *,
        own: Sequence[AclRule],
        rules: Iterable[AclRule],
        prefix: str = "",
        parent: pulumi.Resource | None = None,
    ) -> None:
        """Declares the users. ``own`` are the rules of the platform's services, ``rules`` all others."""
        opts = pulumi.ResourceOptions(parent=parent, providers=[cluster.provider])
        super().__init__(tokens.USERS, name, None, opts)
        options = pulumi.ResourceOptions(parent=self, deleted_with=cluster.identity)
        # Brokers without users have no authorizer, and refuse to delete an ACL.
        self._options = pulumi.ResourceOptions(parent=self, deleted_with=self)
        self._prefix = prefix
        acls = {rule: acl(rule, f"User:{rule.user}", self._options, prefix) for rule in (*own, *rules)}
        self.service_acls = [acls[rule] for rule in own]
        self.credentials = {}
        if (password := certificates.anchor_password) is not None:
            self.credentials[ANCHOR] = anchor = credential(
                f"{prefix}{ANCHOR}-credential", ANCHOR, password, options
            )
            options = options.merge(pulumi.ResourceOptions(depends_on=[anchor]))
        if certificates.profile == SCRAM:
            for user, login in certificates.logins.items():
                self.credentials[user] = credential(
                    f"{prefix}{user}-credential", user, login["password"], options
                )
        self.register_outputs({})

    def grant(self, rules: Iterable[AclRule]) -> None:
        """Declares further ACLs, once the program has declared all streams."""
        for rule in rules:
            acl(rule, f"User:{rule.user}", self._options, self._prefix)


class Rights(pulumi.ComponentResource):
    """The catalogue's access rules as ACLs in an existing cluster. `pulumi destroy` removes them."""

    def __init__(
        self,
        name: str,
        cluster: ExistingCluster,
        existing: ExistingClusterSettings,
        rules: Sequence[AclRule],
        prefix: str = "",
        *,
        platform: pulumi.Resource | None = None,
    ) -> None:
        super().__init__(tokens.RIGHTS, name, None, pulumi.ResourceOptions(parent=cluster))
        self._existing = existing
        self._kafka = cluster.provider
        self._prefix = prefix
        self._platform = platform
        self._own: dict[AclRule, pulumi.Resource] = {}
        self.grant(rules)
        self.register_outputs({})

    def grant(self, rules: Sequence[AclRule]) -> None:
        """Declares the ACLs of ``rules``. They wait for this program's own ACLs on the same resources."""
        own = self._own_acls(rules, parent=self)
        options = pulumi.ResourceOptions(parent=self, provider=self._kafka, depends_on=own)
        for rule in rules:
            acl(rule, self._existing.principal(rule.user), options, self._prefix)

    def before_client(self, rules: Sequence[AclRule]) -> list[pulumi.Resource]:
        """Returns this program's own ACLs, which must exist before those of a ``Client``."""
        return self._own_acls(rules, parent=self._platform)

    def _own_acls(self, rules: Sequence[AclRule], *, parent: pulumi.Resource | None) -> list[pulumi.Resource]:
        if inspectors := sorted({rule.user for rule in rules if rule.kind == CLUSTER}):
            raise pulumi.RunError(
                f"{', '.join(inspectors)} cannot have `inspect` on an existing cluster: an ACL on all topics "
                "can lock out every client that has none. Remove it, and ask the cluster's operator for that "
                "right"
            )
        options = pulumi.ResourceOptions(parent=parent, provider=self._kafka)
        principal = self._existing.principal(self._existing.user)
        needed = own_rules(rules)
        for rule in needed:
            if rule not in self._own:
                self._own[rule] = acl(rule, principal, options, self._prefix)
        return [self._own[rule] for rule in needed]


def credential(
    name: str, user: str, password: pulumi.Input[str], options: pulumi.ResourceOptions
) -> kafka.UserScramCredential:
    """Declares a user's SCRAM credential. A new password replaces it.

    If an update in place fails, the plugin saves the new password as set, and never sets it.
    """
    # The official plugin crashes if it previews an unknown password, but a stand-in spoils a saved plan.
    # So our `pulumi` sets this variable for a plan: plugins then preview no creation.
    previews_creation = os.environ.get("PULUMI_DISABLE_PROVIDER_PREVIEW", "").lower() not in {"1", "true"}
    planned = pulumi.Output.secret(password)
    if previews_creation or deployed.has(tokens.CREDENTIAL, name):
        planned = planned.apply(
            lambda value: value if isinstance(value, str) else STAND_IN_TEXT, run_with_unknowns=True
        )
    replacing = pulumi.ResourceOptions(replace_on_changes=["password"], delete_before_replace=True)
    return kafka.UserScramCredential(
        name,
        username=user,
        password=planned,
        scram_mechanism=team_access.MECHANISM,
        scram_iterations=8192,
        opts=pulumi.ResourceOptions.merge(options, replacing),
    )


def own_rules(rules: Iterable[AclRule]) -> list[AclRule]:
    """Returns this program's own rules: a topic's first ACL can lock out every client that has none."""
    distinct = {(rule.kind, rule.name, rule.pattern): rule for rule in rules}
    return [replace(rule, user=_PLATFORM, operation="All") for rule in distinct.values()]


def acl(rule: AclRule, principal: str, options: pulumi.ResourceOptions, prefix: str = "") -> kafka.Acl:
    """Declares the ACL that grants a rule to a principal."""
    return kafka.Acl(
        prefix + rule.words,
        acl_principal=principal,
        acl_host="*",
        acl_operation=rule.operation,
        acl_permission_type="Allow",
        acl_resource_type=rule.kind,
        acl_resource_name=rule.name,
        resource_pattern_type_filter=rule.pattern,
        opts=options,
    )
