from messaging.components.plan import platform
from messaging.streams import rights
from messaging.streams.model import Catalogue, StreamEntry


def stream(name="readings", produce=(), consume=(), repair=()):
    return StreamEntry(
        name=name,
        owner="telemetry",
        purpose="Readings.",
        low_volume=False,
        cleanup="delete",
        sizes={},
        subjects=(),
        produce=produce,
        consume=consume,
        repair=repair,
    )


def allowed(streams, user="alerts", users=None):
    granted = rights.rules(streams, users or {user: user})
    return {(rule.kind, rule.name, rule.operation, rule.pattern) for rule in granted if rule.user == user}


def test_service_that_no_stream_names_gets_no_rights():
    assert allowed([stream(produce=("gateway",))], "stranger") == set()


def test_a_consumer_reads_its_stream_and_writes_dead_letters_but_not_the_stream():
    granted = allowed([stream(consume=("alerts",))])
    assert ("Topic", "readings", "Read", "Literal") in granted
    assert ("Topic", "readings.dlq.poison", "Write", "Literal") in granted
    assert ("Topic", "readings", "Write", "Literal") not in granted
    assert ("Topic", "readings.dlq", "Read", "Literal") not in granted


def test_repair_grants_the_queues_the_stream_and_own_groups_and_transactions():
    granted = allowed([stream(repair=("support",))], "support")
    for queue in ("readings.dlq", "readings.dlq.processing_error"):
        assert {("Topic", queue, right, "Literal") for right in ("Read", "Write")} <= granted
    assert ("Topic", "readings", "Write", "Literal") in granted
    for kind, right in (("Group", "Read"), ("TransactionalID", "Write")):
        names = {
            (name, pattern)
            for type_, name, operation, pattern in granted
            if (type_, operation) == (kind, right)
        }
        assert names == {("support", "Literal"), ("support-", "Prefixed")}


def test_repair_still_grants_the_acls_of_earlier_releases():
    released = {
        *(("Topic", f"readings.dlq{queue}", "Read", "Literal") for queue in ("", ".poison")),
        ("Topic", "readings", "Write", "Literal"),
        ("TransactionalID", "support", "Write", "Prefixed"),
    }
    streams = [stream(produce=("support",), repair=("support",))]
    granted = rights.rules(streams, {"support": "support"}, wide={"support"})
    assert released <= {(rule.kind, rule.name, rule.operation, rule.pattern) for rule in granted}


def test_consumer_gets_only_the_groups_that_are_named_after_it():
    granted = allowed([stream(consume=("alerts",))])
    assert {rule for rule in granted if rule[0] == "Group"} == {
        ("Group", "alerts", "Read", "Literal"),
        ("Group", "alerts-", "Read", "Prefixed"),
    }


def test_a_second_user_has_the_same_rights_while_a_password_changes():
    streams = [stream(produce=("gateway",))]
    users = {"gateway": "gateway", "gateway-next": "gateway"}
    assert allowed(streams, "gateway", users) == allowed(streams, "gateway-next", users) != set()


def test_names_of_rules_are_unique(prod):
    own = platform.plan(prod, Catalogue(streams=())).rules
    streams = [stream(produce=("a",), consume=("a", "b"), repair=("b",)), stream("events", consume=("a",))]
    names = [rule.words for rule in (*rights.rules(streams, {"a": "a", "b": "b"}), *own)]
    assert len(names) == len(set(names))


def test_topics_that_differ_only_in_case_have_rules_of_their_own():
    streams = [stream(name, produce=("shop",)) for name in ("Orders", "orders", "BILLS")]

    rules = rights.rules(streams, {"shop": "shop"})

    assert len({rule.words for rule in rules}) == len(rules)
