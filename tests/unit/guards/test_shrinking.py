"""Every guard of a shrinking topic asks for the same override, and takes no other."""

import pytest

from messaging.components.dynamic import identity, topics
from messaging.components.moves import shrinking
from messaging.errors import MessagingError
from messaging.kafka.wanted_topics import Size
from messaging.plugins.kafka.package import KafkaPackage

NOUNS = {"partitions": "partitions", "replicationFactor": "replicas"}
FOUR = {"name": "orders.eu", "partitions": 4, "replicationFactor": 4}


def by_the_cluster_or_a_stream(before, after, overrides):
    changes = identity.shrinking_topics({"orders.eu": before}, {"orders.eu": after})
    return list(identity.overridable_refusals(changes, dict.fromkeys(overrides, "a reason")))


def by_asking_kafka(before, after, overrides):
    recorded = {"orders.eu": {"state": before, "wanted": after}}
    return [
        *topics.shrinking({"orders.eu": before["partitions"]}, {"orders.eu": after["partitions"]}, overrides),
        *topics.fewer_replicas({"orders.eu": Size.of(before)}, recorded, overrides),
    ]


def by_the_state_of_a_stream(before, after, overrides):
    return list(shrinking.unapproved(before, after, overrides).values())


def by_the_state_of_a_plain_topic(before, after, overrides):
    try:
        shrinking.guard_plain_topic(before, after, overrides, ())
    except MessagingError as error:
        return [str(error)]
    return []


BY_STATE = (by_the_state_of_a_stream, by_the_state_of_a_plain_topic)
GUARDS = (by_the_cluster_or_a_stream, by_asking_kafka, *BY_STATE)


@pytest.mark.parametrize("key", NOUNS)
@pytest.mark.parametrize("guard", GUARDS)
def test_a_topic_shrinks_only_with_the_override_that_names_this_loss(guard, key):
    noun = NOUNS[key]
    (other_noun,) = {*NOUNS.values()} - {noun}
    two = FOUR | {key: 2}
    others = [
        f"orders.eu {noun} 3 -> 2",  # approved before the topic grew
        f"orders.eu {noun} 4 -> 3",
        f"orders.eu {noun} 4 -> 20",
        f"orders.eu {other_noun} 4 -> 2",
        f"orders-eu {noun} 4 -> 2",
        f"old.orders.eu {noun} 4 -> 2",
    ]

    assert len(guard(FOUR, two, others)) == 1
    assert guard(FOUR, two, [f"orders.eu {noun} 4 -> 2"]) == []
    assert guard(FOUR, FOUR, []) == guard(two, FOUR, []) == []
    # Only a state can lag behind Kafka, whose number the override names.
    assert (guard(FOUR, two, [f"orders.eu {noun} 6 -> 2"]) == []) == (guard in BY_STATE)


@pytest.mark.parametrize("key", NOUNS)
def test_a_plain_topic_keeps_what_a_refresh_in_the_same_run_may_find_unless_an_override_allows_the_loss(key):
    def ignored(wanted, *overrides):
        return {*shrinking.guard_plain_topic(FOUR, wanted, overrides, ())}

    assert ignored(FOUR) == ignored(FOUR, f"orders.eu {NOUNS[key]} 6 -> 3") == NOUNS.keys()
    assert ignored(FOUR, f"orders.eu {NOUNS[key]} 6 -> 4") == NOUNS.keys() - {key}
    assert ignored(FOUR | {key: 5}) == NOUNS.keys() - {key}


def test_the_plugin_refuses_only_the_loss_of_partitions_that_the_program_has_not_seen():
    topic = KafkaPackage().resources["kafka:index/topic:Topic"]
    two = FOUR | {"partitions": 2}

    assert topic.refusal(two, FOUR, two)
    assert not topic.refusal(FOUR, FOUR, two)
    assert not topic.refusal(two, two, two | {"replicationFactor": 2})
