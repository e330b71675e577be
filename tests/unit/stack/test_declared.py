"""What a state declares."""

from messaging.stack import declared

DYNAMIC = "pulumi-python:dynamic/messaging"


def resource(kind, **inputs):
    return {"type": kind, "urn": f"urn:{kind}", "inputs": inputs}


def test_a_state_says_what_was_made_and_what_was_to_be_made():
    topic = resource("kafka:index/topic:Topic", name="readings", replicationFactor=3.0)
    subject = resource(
        f"{DYNAMIC}:Subject", subject="readings-value", registryUrl="http://r", registryUser="u"
    )
    found = declared.read(
        [
            topic,
            subject,
            {**resource("kafka:index/topic:Topic", name="old"), "delete": True},
            resource(
                f"{DYNAMIC}:ClusterIdentity",
                topics={"readings": {}, "events": {}},
                brokers={"1": "kafka-1"},
                voters=["1@kafka-1:9093"],
            ),
            resource(
                f"{DYNAMIC}:CatalogueCheck", subjects={"events-value": "digest"}, registryUrl="http://r"
            ),
        ]
    )

    assert found.topics == {"readings": 3}
    assert found.wanted_topics == {"readings", "events"}
    assert found.subjects == {"readings-value"}
    assert found.wanted_subjects == {"readings-value", "events-value"}
    assert (found.registry, found.registry_user) == ("http://r", "u")
    assert found.brokers == {1: "kafka-1"}
    assert found.voters == {"kafka-1"}
    assert found.urns == (topic["urn"], subject["urn"])
    assert found.nodes == {"kafka-1"}
