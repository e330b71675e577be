"""Tests which changes ClusterIdentity refuses because they would lose data."""

from contextlib import nullcontext

import pytest

from messaging.components.dynamic import identity
from messaging.components.dynamic.identity import ClusterIdentityProvider, refusals
from messaging.docker.docker_engine import NoAnswerError

FACTS = {
    "clusterId": "one",
    "voters": ["1@kafka-1:9093", "2@kafka-2:9093", "3@kafka-3:9093"],
    "processRoles": "combined",
    "brokers": {"1": "kafka-1", "2": "kafka-2", "3": "kafka-3"},
    "data": {
        "kafka-1": {"/data": "kafka-1-data"},
        "kafka-2": {"/data": "kafka-2-data"},
        "kafka-3": {"/data": "kafka-3-data"},
    },
    "imageSource": "local",
    "registryProduct": "Apicurio",
    "kafkaRelease": "4.1",
    "topics": {"readings": {"partitions": 6, "replicationFactor": 3}},
    "overrides": {},
}


class Engine:
    """A Docker engine with volumes of these sizes; None for one of another driver."""

    def __init__(self, sizes):
        self.sizes = sizes

    def df(self):
        volumes = [
            {"Name": name, "UsageData": None if size is None else {"Size": size}}
            for name, size in self.sizes.items()
        ]
        return {"Volumes": volumes}


def topics(partitions, replicas):
    return {"topics": {"readings": {"partitions": partitions, "replicationFactor": replicas}}}


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"clusterId": "two"}, ("messaging:instance",)),
        ({"voters": ["1@kafka-1:9093"]}, ("3@kafka-3:9093", "would become 1@kafka-1:9093")),
        (
            {"brokers": {"1": "kafka"}},
            ("broker 1 is kafka-1 and would become kafka",),
        ),
        ({"imageSource": "registry"}, ("'local'", "'registry'", "source: local")),
        ({"registryProduct": "Confluent"}, ("Apicurio", "Confluent", "images.schemaRegistry")),
        (
            {"kafkaRelease": "3.9"},
            (
                "brokers run Kafka 4.1 and would run 3.9",
                "do not start any more",
                "{'Kafka 4.1 -> 3.9': {reason",
            ),
        ),
        (topics(3, 3), ("readings has 6 partitions and would have 3", "Put 6 back")),
        (topics(6, 1), ("readings has 3 replicas and would have 1", "Put 3 back")),
    ],
    ids=lambda value: next(iter(value)) if isinstance(value, dict) else "",
)
def test_change_that_would_lose_data_is_refused(change, words):
    reasons = list(refusals(FACTS, FACTS | change))

    assert len(reasons) == 1
    assert all(word in reasons[0] for word in words)


@pytest.mark.parametrize(
    "change",
    [
        {},
        {"brokers": {"1": "kafka-1", "2": "kafka-2"}},
        {"data": {"kafka-1": {"/data": "kafka-1-data"}}},
        {"data": FACTS["data"] | {"kafka-4": {"/data": "kafka-4-data"}}},
        {"brokers": FACTS["brokers"] | {"4": "kafka-4"}},
        {"kafkaRelease": "4.10"},
        {"kafkaRelease": ""},
        {"kafkaRelease": "3.9", "overrides": {"Kafka 4.1 -> 3.9": "not finished (approved by Ada)"}},
        topics(12, 3),
        topics(6.0, 3.0),
        {"topics": {}},
        {"topics": FACTS["topics"] | {"new": {"partitions": 1, "replicationFactor": 1}}},
    ],
)
def test_change_that_keeps_the_data_passes(change):
    assert list(refusals(FACTS, FACTS | change)) == []


def test_override_allows_only_the_change_that_it_names(capsys):
    shrunk = topics(3, 2) | {"overrides": {"readings partitions 6 -> 3": "no data yet (approved by Ada)"}}

    (refused,) = refusals(FACTS, FACTS | shrunk)

    assert "readings has 3 replicas and would have 2" in refused
    assert "messaging:overrides: {'readings replicas 3 -> 2': {reason: ..., approvedBy: ...}}" in refused
    expected = (
        "accepted by messaging:overrides: readings partitions 6 -> 3, because no data yet (approved by Ada)"
    )
    assert expected in capsys.readouterr().out
    again = topics(2, 3) | {"overrides": {"readings partitions 6 -> 3": "no data yet (approved by Ada)"}}
    assert "readings has 6 partitions and would have 2" in next(refusals(FACTS, FACTS | again))


def test_all_refusals_are_reported_at_once():
    change = {"imageSource": "registry", "kafkaRelease": "3.9"} | topics(1, 1)

    assert len(list(refusals(FACTS, FACTS | change))) == 4


def test_changed_cluster_id_is_one_refusal_even_if_the_voters_change_too():
    change = {"clusterId": "two", "voters": ["1@a-kafka-1:9093"]}

    assert len(list(refusals(FACTS, FACTS | change))) == 1


@pytest.mark.parametrize(
    ("sizes", "refused"),
    [
        ({}, False),
        ({"kafka-1-data": 0, "another": 7}, False),
        ({"kafka-1-data": 0, "kafka-2-data": 1}, True),
        ({"kafka-1-data": None}, True),
        (None, True),
    ],
    ids=["no volume", "empty ones", "one with data", "one that nobody measures", "no engine"],
)
def test_unsafe_change_is_refused_only_if_a_volume_may_have_data(monkeypatch, sizes, refused):
    asked = []

    def connected(address):
        asked.append(address)
        if sizes is None:
            raise NoAnswerError("nobody answers")
        return nullcontext(Engine(sizes))

    monkeypatch.setattr(identity, "connected", connected)
    news = FACTS | {"imageSource": "registry", "dockerHost": "tcp://there:2375"}

    checked = ClusterIdentityProvider().check(FACTS, news)

    assert len(checked.failures or ()) == refused
    assert asked == ["tcp://there:2375"]
    assert "dockerHost" not in checked.inputs, "it is no part of the identity"


def test_check_of_a_new_stack_passes():
    assert ClusterIdentityProvider().check({}, dict(FACTS)).failures == []


def test_a_change_that_passes_is_never_a_replacement():
    result = ClusterIdentityProvider().diff("one", FACTS, FACTS | topics(12, 3))

    assert result.changes is True
    assert result.replaces == []


@pytest.mark.parametrize(("usage", "refused"), [({"Volumes": None}, False), ({"VolumeUsage": {}}, True)])
def test_unsafe_change_is_refused_if_dockers_api_omits_the_volume_list(monkeypatch, usage, refused):
    monkeypatch.setattr(Engine, "df", lambda _: usage)
    monkeypatch.setattr(identity, "connected", lambda _: nullcontext(Engine({})))

    checked = ClusterIdentityProvider().check(FACTS, FACTS | {"imageSource": "registry"})

    assert len(checked.failures or ()) == refused


def test_data_in_folders_counts_although_docker_does_not_measure_it(monkeypatch):
    monkeypatch.setattr(identity, "connected", lambda _: nullcontext(Engine({})))
    olds = FACTS | {"hasFolders": True}

    assert ClusterIdentityProvider().check(olds, olds | {"clusterId": "two"}).failures
