"""How the kafka plugin handles transient errors."""

from concurrent.futures import Future
from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from confluent_kafka import KafkaError, KafkaException

from messaging.plugins.kafka import cluster
from messaging.plugins.kafka import topic as topic_module
from messaging.plugins.kafka.topic import Topic
from messaging.plugins.provider.resource import AS_OFFICIAL, ProviderError


class Admin:
    """An admin client whose first `times` requests fail with the error `code`."""

    def __init__(self, code, times):
        self.code = code
        self.times = times

    def list_offsets(self, *_, **__):
        answer = Future()
        self.times -= 1
        if self.times < 0:
            answer.set_result("offsets")
        else:
            answer.set_exception(KafkaException(KafkaError(self.code)))
        return answer


@pytest.fixture
def ask_with_errors(monkeypatch):
    def ask(code, times):
        monkeypatch.setattr(cluster.Cluster, "admin", Admin(code, times))
        return cluster.Cluster().ask("cannot look", "list_offsets", {})

    return ask


@pytest.mark.parametrize("code", [KafkaError.FENCED_LEADER_EPOCH, KafkaError.NOT_LEADER_FOR_PARTITION])
def test_request_is_retried_during_a_leader_election(ask_with_errors, code):
    assert ask_with_errors(code, 3) == "offsets"


def test_request_is_retried_however_often_the_client_gives_up_its_connection(ask_with_errors):
    assert ask_with_errors(KafkaError._DESTROY_BROKER, 3) == "offsets"


def test_retries_end_after_their_time(ask_with_errors, monkeypatch):
    monkeypatch.setattr(cluster, "_REPEAT_SECONDS", 0.1)

    with pytest.raises(ProviderError, match="cannot look: "):
        ask_with_errors(KafkaError._DESTROY_BROKER, 1000)


def test_authorization_error_is_raised_without_a_retry(ask_with_errors):
    with pytest.raises(ProviderError, match="cannot look: "):
        ask_with_errors(KafkaError.TOPIC_AUTHORIZATION_FAILED, 1)


@pytest.mark.parametrize("end", [0, 1])
def test_a_topic_that_brokers_learn_of_late_is_adopted_unless_it_has_messages(end):
    declared = {"name": "orders", "partitions": 1, "replicationFactor": 3, "config": {"retention.ms": "1"}}
    shown = iter([None, declared | {"config": {}}, declared, declared])
    answers = {"create_topics": iter([None]), "list_offsets": iter([None, {0: SimpleNamespace(offset=end)}])}
    topic = Topic({}, SimpleNamespace(ask=lambda _, request, *__, **___: next(answers[request])))
    topic.read = lambda *_: next(shown)
    topic._config = lambda _: None
    topic.diff = lambda old, new: old != new

    with pytest.raises(ProviderError, match="exists already") if end else nullcontext():
        topic.request_change({}, declared)


@pytest.mark.parametrize(("config", "error"), [(None, "do not know it"), ({}, "exists already")])
def test_a_topic_that_a_broker_does_not_know_is_not_called_foreign(monkeypatch, config, error):
    monkeypatch.setattr(topic_module, "SECONDS", 0.2)
    declared = {"name": "orders", "partitions": 1, "replicationFactor": 3, "config": {"retention.ms": "1"}}
    topic = Topic({}, SimpleNamespace(ask=lambda *_, **__: None))
    topic.read = lambda *_: declared | {"config": {}}
    topic._config = lambda _: config

    with pytest.raises(ProviderError, match=error):
        topic.request_change({}, declared)


@pytest.mark.parametrize("was_there", [False, True])
def test_like_the_official_plugin_it_adopts_only_the_topic_of_its_own_repeated_request(
    monkeypatch, was_there
):
    monkeypatch.setenv(AS_OFFICIAL, "yes")
    declared = {"name": "orders", "partitions": 1, "replicationFactor": 1}
    answers = {
        "describe_topics": {"orders": SimpleNamespace(partitions=[0])} if was_there else None,
        "create_topics": None,
        "list_offsets": {0: SimpleNamespace(offset=0)},
    }
    topic = Topic({"properties": {}}, SimpleNamespace(ask=lambda _, request, *__, **___: answers[request]))
    topic.read = lambda *_: declared

    with pytest.raises(ProviderError, match="exists already") if was_there else nullcontext():
        topic.request_change({}, declared)
    with pytest.raises(ProviderError, match="exists already"):
        topic.request_change({}, declared)  # a second resource for the same topic
