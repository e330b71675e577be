"""The replicas of topics that services create themselves."""

from dataclasses import replace

from messaging.conventions.naming import OFFSETS_TOPIC
from messaging.operations.health import access
from tests.unit.operations.health.test_access import ACL, INPUTS
from tests.unit.operations.health.test_cluster import NAMES, facts, judge, up, view


def may_create(user, prefix):
    rule = {"aclOperation": "Create", "resourcePatternTypeFilter": "Prefixed"}
    return ACL | {"inputs": INPUTS | rule | {"aclPrincipal": f"User:{user}", "aclResourceName": prefix}}


def test_health_names_only_a_services_topics_that_have_fewer_replicas_than_the_default():
    whole = view(1, 2, 3)
    (three,) = whole.partitions
    one = replace(three, replicas=(1,), in_sync=(1,), min_in_sync=1)
    topics = {OFFSETS_TOPIC: three, "app-good": three, "app-state": one, "billing.x": one, "scratch": one}
    node = up(replace(whole, partitions=tuple(replace(like, topic=name) for name, like in topics.items())))
    prefixes = access.managed_prefixes(
        [ACL, may_create("app", "app-"), may_create("team.billing", "billing.")]
    )

    (finding,) = judge(facts(node, node, node), NAMES, managed_prefixes=prefixes).findings

    assert finding.cause == "1 topic with fewer replicas than the default: app-state (1 of 3)"
    assert finding.cure == "messaging rebalance --stack prod --copies 3 --execute"
