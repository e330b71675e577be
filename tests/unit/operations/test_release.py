"""Releasing a topic removes it from the state. tests/support/importing.py tests that with real Pulumi."""

import pytest

from messaging.components.dynamic.catalogue import CatalogueCheckProvider
from messaging.errors import CommandError
from messaging.operations.release import without_entry

DYNAMIC = "pulumi-python:dynamic/messaging:"


def urn(name):
    return f"urn:pulumi:dev::shop::any:index:Type::{name}"


def resource(type_, name, parent="", /, **inputs):
    return {
        "urn": urn(name),
        "type": type_,
        "id": inputs.get("name"),
        "parent": urn(parent),
        "inputs": inputs,
    }


def state(*more):
    topic = "kafka:index/topic:Topic"
    return {
        "resources": [
            resource(f"{DYNAMIC}CatalogueCheck", "check", streams=["a", "b"], subjects={"a-value": "1"}),
            resource(f"{DYNAMIC}ExistingIdentity", "identity", topics=["a", "a.dlq", "b"], quotas=["shop"]),
            resource("messaging:index:EventStream", "a"),
            resource(topic, "a-topic", "a", name="a"),
            resource(topic, "a.dlq-topic", "a", name="a.dlq"),
            resource("kafka:index/quota:Quota", "a-shop-quota", "a", entityName="shop"),
            resource("messaging:index:EventStream", "b"),
            resource(topic, "b-topic", "b", name="b"),
            *more,
        ]
    }


def removal_of_a(olds):
    news = {"streams": ["b"], "deleted": [], "subjects": {}}
    return [failure.reason for failure in CatalogueCheckProvider().check(olds, news).failures]


def test_released_stream_leaves_the_state_and_may_be_removed_from_the_catalogue():
    (refusal,) = removal_of_a(state()["resources"][0]["inputs"])
    assert "messaging topic release a" in refusal

    after, topics = without_entry(state(), "a", "dev")

    check, identity, *others = after["resources"]
    assert topics == ["a", "a.dlq"]
    assert [other["urn"] for other in others] == [urn("b"), urn("b-topic")]
    assert identity["inputs"] == {"topics": ["b"], "quotas": []}
    assert removal_of_a(check["inputs"]) == []


@pytest.mark.parametrize(
    ("before", "name", "words"),
    [
        (state(), "a.dlq", "no stream or plain topic a.dlq"),
        ({}, "a", "no stream or plain topic a"),
        (state() | {"pending_operations": [{}]}, "a", "unfinished.*repair --stack dev"),
    ],
)
def test_a_release_that_would_break_the_state_is_refused(before, name, words):
    with pytest.raises(CommandError, match=words):
        without_entry(before, name, "dev")


def test_release_keeps_dependent_resources_and_drops_their_dependency():
    guard = resource(f"{DYNAMIC}EngineGuard", "guard") | {"dependencies": [urn("a-topic"), urn("b-topic")]}

    after, _ = without_entry(state(guard), "a", "dev")

    assert after["resources"][-1] == guard | {"dependencies": [urn("b-topic")]}
