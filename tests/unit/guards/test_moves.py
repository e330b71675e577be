"""What a refactored program does where a move is in doubt, and what it leaves to Pulumi."""

from functools import partial

import pulumi
import pulumi_kafka
import pytest

from messaging.components import Client, KafkaPlatform, Stream
from messaging.components.dynamic.catalogue import CatalogueCheckProvider
from messaging.components.runtime import deployed
from tests.fakes.pulumi_stack import PulumiStack
from tests.support import refactored_program, refactorings

EXISTING = {"environment": "dev", "kafka": {"brokers": "kafka.example.org:9092"}}
APPROVAL = {"reason": "it has only test messages", "approved_by": "the shop team"}
ORDERS = ("Topic", "orders")


@pytest.fixture
def stack(recording_engine, project):
    return PulumiStack()


def platform(name="shop", **args):
    return KafkaPlatform(name, EXISTING | args)


def stream(kafka, label="orders", **args):
    return Stream(label, platform=kafka, name="orders", owner="shop", purpose="Orders.", **args)


def topic(provider, label, aliases=None, options=None, **args):
    opts = pulumi.ResourceOptions(provider=provider, aliases=aliases, **options or {})
    return pulumi_kafka.Topic(
        label, opts, **{"name": "orders", "partitions": 1, "replication_factor": 1} | args
    )


def acl(provider, label, prefix="orders*", **options):
    ((type_, _, inputs),) = refactored_program.remote_children({"topics": [], "acls": [["mailer", prefix]]})
    return pulumi.CustomResource(type_, label, inputs, pulumi.ResourceOptions(provider=provider, **options))


def remote(provider, **inputs):
    opts = pulumi.ResourceOptions(providers=[provider])
    return pulumi.ComponentResource("acme:index:Remote", "remote", inputs, opts, remote=True)


def foreign():
    return pulumi_kafka.Provider("foreign", bootstrap_servers=["other.example.org:9092"])


def refusal(stack, program):
    before = dict(stack.objects)
    with pytest.raises(pulumi.RunError) as raised:
        stack.up(program)
    assert before.items() <= stack.objects.items()
    return str(raised.value)


def test_an_unchanged_program_gets_no_alias(stack):
    def program():
        kafka = platform(kafka=None, security={"profile": "tls+scram"}, services=["checkout"])
        Client("checkout", platform=kafka, consume=[stream(kafka, value='"string"')])

    stack.up(program)
    urns = set(stack.state)
    run = stack.up(program)

    assert set(stack.state) == urns
    assert not any("aliases" in resource.options for resource in run.registered)
    assert all(acl.options["deleteBeforeReplace"] for acl in run.of_type(":Acl"))  # for --replace


def test_a_platform_that_is_renamed_without_its_instance_is_refused_before_any_change(stack):
    stack.up(lambda: stream(platform(kafka=None)))

    assert 'instance="shop"' in refusal(stack, lambda: stream(platform("events", kafka=None)))
    assert stack.operations == []
    stack.up(lambda: stream(platform("events", kafka=None, instance="shop")))
    assert stack.operations == []


def test_a_new_platform_cannot_take_the_former_name_of_a_renamed_one(stack):
    stack.up(lambda: platform(kafka=None))

    reason = refusal(stack, lambda: (platform("events", kafka=None, instance="shop"), platform(instance="b")))

    assert "another name" in reason


def test_a_renamed_stack_is_told_its_old_name_only_if_it_has_containers(stack):
    other = PulumiStack()
    stack.up(lambda: platform(kafka=None))
    other.up(platform)
    stack.name = other.name = "staging"

    assert "`pulumi stack rename dev --stack staging`" in refusal(stack, lambda: platform(kafka=None))
    other.up(lambda: stream(platform()))
    assert ORDERS in other.objects


def test_a_state_that_cannot_be_read_is_read_again_and_then_stops_the_run(stack, monkeypatch):
    stack.up(lambda: stream(platform()))

    stack.failing_reads = 1
    stack.up(lambda: stream(platform("events")))
    assert stack.operations == []

    stack.failing_reads = 1
    monkeypatch.setattr(deployed, "RETRY_SECONDS", 0)
    assert "the backend does not answer" in refusal(stack, lambda: stream(platform()))


def test_a_stream_moves_between_two_platforms_of_one_cluster_but_is_never_on_both(stack):
    def program(*holders):
        for name in ("a", "b"):
            kafka = platform(name)
            if name in holders:
                stream(kafka, name)

    stack.up(partial(program, "a"))
    run = stack.up(partial(program, "b"))

    assert stack.operations == []
    assert "orders" in run.named("b-orders-check").inputs["recorded"]  # so it advises no adoption
    assert "declared twice" in refusal(stack, partial(program, "a", "b"))


def test_a_stream_on_another_cluster_is_another_stream(stack):
    def program(holder):
        platforms = {name: platform(name, kafka={"brokers": f"{name}.example.org:9092"}) for name in "ab"}
        stream(platforms[holder])

    stack.up(partial(program, "a"))
    del stack.objects[ORDERS]  # the fake has one Kafka for both

    assert "`deleted` of KafkaPlatform 'a'" in refusal(stack, partial(program, "b"))
    assert stack.operations == [("create", ORDERS)]


def test_a_topic_of_a_foreign_cluster_is_not_taken_for_a_new_streams(stack):
    stack.up(lambda: (platform(), topic(foreign(), "old")))

    stack.up(lambda: stream(platform()))

    assert stack.operations == [("create", ORDERS), ("delete", ("ForeignTopic", "orders"))]


def test_a_deletion_is_refused_if_the_state_does_not_tell_its_cluster(stack):
    stack.up(lambda: (stream(platform()), topic(foreign(), "old")))
    stack.knows_providers = False

    assert "pulumi destroy --target" in refusal(stack, lambda: stream(platform()))


def test_a_plain_topic_that_moves_and_changes_needs_an_alias(stack):
    def changed(aliases=None):
        topic(platform().kafka_provider, "new", aliases, config={"segment.ms": "60000"})

    stack.up(lambda: topic(platform().kafka_provider, "old"))
    alias = refusal(stack, changed).partition('aliases=["')[2].partition('"')[0]
    stack.up(partial(changed, [alias]))

    assert stack.operations == []


def test_a_topic_is_not_deleted_while_the_name_of_a_declared_one_is_unknown(stack):
    def renamed():
        opts = pulumi.ResourceOptions(provider=platform().kafka_provider)
        pulumi_kafka.Topic("new", opts, name=pulumi.UNKNOWN, partitions=1, replication_factor=1)

    stack.up(lambda: topic(platform().kafka_provider, "old"))

    assert "new may declare the topic orders" in refusal(stack, renamed)


def test_a_copied_alias_does_not_take_a_declared_topic(stack):
    def copied():
        provider, first = platform().kafka_provider, [pulumi.Alias(name="first")]
        refunds = topic(provider, "refunds", first, name="refunds")
        topic(provider, "orders", first, {"depends_on": [refunds]})

    stack.up(lambda: topic(platform().kafka_provider, "first"))
    stack.up(copied)

    assert stack.operations == [("create", ("Topic", "refunds"))]


def test_a_topic_that_was_only_read_leaves_without_a_copy(stack):
    def with_lookup():
        kafka = platform()
        pulumi_kafka.Topic.get(
            "lookup", stream(kafka).topic, pulumi.ResourceOptions(provider=kafka.kafka_provider)
        )

    stack.up(lambda: stream(platform()))
    urns = set(stack.state)
    stack.up(with_lookup)
    stack.up(lambda: stream(platform()))

    assert set(stack.state) == urns


@pytest.mark.parametrize("host", ["127.0.0.1", "registry.example.org"])
def test_a_stream_keeps_its_subject_on_a_platform_that_names_the_registry_differently(stack, host):
    def program(holder):
        urls = {"a": "http://localhost:8081", "b": f"http://{host}:8081"}
        platforms = {name: platform(name, schema_registry={"url": url}) for name, url in urls.items()}
        stream(platforms[holder], value='"string"')

    stack.up(partial(program, "a"))
    stack.up(partial(program, "b"))
    stack.up(partial(program, "b"))

    assert stack.of_kind("Subject") == {("orders-value",)}


def test_objects_of_one_name_in_two_clusters_stay_with_their_clusters_when_their_logical_names_swap(stack):
    def program(*labels):
        for name, label in zip("ab", labels, strict=True):
            kafka = platform(name, kafka={"brokers": f"{name}.example.org:9092"})
            acl(kafka.kafka_provider, label)  # the fake has one Kafka, in which a topic cannot exist twice

    stack.up(partial(program, "one", "two"))
    before = {urn: item["provider"] for urn, item in stack.state.items()}
    run = stack.up(partial(program, "two", "one"))

    for resource in run.of_type(":Acl"):
        assert before[resource.options["aliases"][0]["urn"]] == resource.options["provider"]


def test_a_topic_of_another_cluster_cannot_take_the_logical_name_of_a_platforms_topic(stack):
    def shifted():
        first = topic(foreign(), "topic-0", name="elsewhere")
        topic(platform().kafka_provider, "topic-1", options={"depends_on": [first]})

    stack.up(lambda: (foreign(), topic(platform().kafka_provider, "topic-0")))

    assert "logical name" in refusal(stack, shifted)


def test_a_topic_that_ignores_its_new_name_stays(stack):
    stack.up(lambda: topic(platform().kafka_provider, "plain"))

    run = stack.up(
        lambda: topic(platform().kafka_provider, "plain", options={"ignore_changes": ["*"]}, name="other")
    )

    assert [resource.name for resource in run.of_type(":Topic")] == ["plain"]


def test_topics_that_ignore_their_names_keep_their_messages_when_logical_names_shift(stack):
    def program(*names):
        provider = platform().kafka_provider
        for number, name in enumerate(names):
            topic(provider, f"topic-{number}", options={"ignore_changes": ["name"]}, name=name)

    stack.up(partial(program, "refunds", "orders"))
    stack.up(partial(program, "orders"))

    assert stack.operations == [("delete", ("Topic", "refunds"))]


def test_deleting_the_copy_of_an_acl_leaves_the_acl(stack):
    def program(*labels):
        provider = platform().kafka_provider
        for label in labels:
            acl(provider, label)

    stack.up(partial(program, "first", "second"))
    stack.up(partial(program, "first"))
    (copy,) = (urn for urn in stack.state if urn.endswith("::first~2"))
    stack.delete(stack.state.pop(copy))  # as `pulumi destroy --target` does

    assert len(stack.of_kind("Acl")) == 1


def test_a_remote_component_cannot_give_its_topic_another_name(stack):
    def children(inputs):
        yield refactored_program.TOPIC, "queue", {"name": inputs["name"]}

    stack.remote_components["acme:index:Remote"] = children
    stack.up(lambda: remote(platform().kafka_provider, name="orders"))

    assert "logical name" in refusal(stack, lambda: remote(platform().kafka_provider, name="refunds"))


@pytest.mark.parametrize("is_late", [False, True])
def test_a_remote_component_cannot_edit_an_acl_whose_old_content_is_still_declared(stack, is_late):
    def edited():
        provider = platform().kafka_provider
        component = remote(provider, topics=[], acls=[["mailer", "refunds*"]])
        acl(provider, "successor", depends_on=[component] if is_late else [])

    stack.remote_components["acme:index:Remote"] = refactored_program.remote_children
    stack.up(lambda: remote(platform().kafka_provider, topics=[], acls=[["mailer", "orders*"]]))

    with pytest.raises(pulumi.RunError, match="logical name"):
        stack.preview(edited)
    if not is_late:
        assert "logical name" in refusal(stack, edited)


def test_a_plain_topic_cannot_take_a_streams_topic(stack):
    def both():
        kafka = platform()
        topic(kafka.kafka_provider, "copy")
        stream(kafka)

    stack.up(lambda: stream(platform()))

    assert "declared twice" in refusal(stack, both)


def test_a_dead_letter_queue_is_deleted_only_with_consent_even_if_no_check_runs(stack):
    def program(queues, deleted=()):
        kafka = platform(schema_registry={"url": "https://registry.example.org"}, deleted=deleted)
        stream(kafka, value='"string"', dead_letters={"queues": queues})

    stack.up(partial(program, "general"))

    assert "add orders.dlq to" in refusal(stack, partial(program, "none"))
    stack.up(partial(program, "none", ["orders.dlq"]))
    assert stack.of_kind("Topic") == {("orders",)}


@pytest.mark.parametrize("overrides", [{}, {"orders partitions 3 -> 2": APPROVAL}])
def test_a_topic_loses_partitions_only_with_an_override_even_if_no_check_runs(stack, overrides):
    stack.up(lambda: stream(platform(kafka=None), partitions=3))

    run = stack.up(lambda: stream(platform(kafka=None, overrides=overrides), partitions=2))

    assert ("partitions" in run.named("shop-orders-topic").options["ignoreChanges"]) == (not overrides)


@pytest.mark.parametrize(
    ("argument", "noun"), [("partitions", "partitions"), ("replication_factor", "replicas")]
)
def test_a_plain_topic_shrinks_only_with_an_override(stack, argument, noun):
    def program(number, **args):
        topic(platform(**args).kafka_provider, "plain", **{argument: number})

    stack.up(partial(program, 3))

    assert f"orders {noun} 3 -> 2" in refusal(stack, partial(program, 2))
    stack.up(partial(program, 2, overrides={f"orders {noun} 3 -> 2": APPROVAL}))


def test_the_checks_of_removals_pass_streams_between_catalogue_and_components(stack):
    layout = refactorings.first_layout(EXISTING | {"schema_registry": {"url": "https://example.org"}})
    before = stack.up(partial(refactored_program.declare, layout))
    orders, audit = layout["streams"].values()
    orders["place"], audit["place"] = audit["place"], orders["place"]

    after = stack.up(partial(refactored_program.declare, layout))

    for check in ("shop-streams-check", "shop-removals-check"):
        olds, news = (run.named(check).inputs | {"subjects": {}} for run in (before, after))
        assert olds["streams"] != news["streams"]
        assert CatalogueCheckProvider().check_inputs(olds, news) == []
