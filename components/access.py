"""Turns a rule of the catalogue into one of Kafka's."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pulumi
import pulumi_kafka as kafka

if TYPE_CHECKING:
    from messaging.streams.rights import Rule


def acl(rule: Rule, principal: str, options: pulumi.ResourceOptions) -> kafka.Acl:
    """The rule for whom the cluster calls so."""
    if rule.former_words:
        # Under a new name it would be created, and then deleted with the old resource.
        alias = pulumi.ResourceOptions(aliases=[pulumi.Alias(name=rule.former_words)])
        options = pulumi.ResourceOptions.merge(options, alias)
    return kafka.Acl(
        rule.words,
        acl_principal=principal,
        acl_host="*",
        acl_operation=rule.operation,
        acl_permission_type="Allow",
        acl_resource_type=rule.kind,
        acl_resource_name=rule.name,
        resource_pattern_type_filter=rule.pattern,
        opts=options,
    )
