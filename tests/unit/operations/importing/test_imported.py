"""Topics of a cluster as entries of the catalogue."""

import json
from contextlib import closing
from typing import TYPE_CHECKING, Any

import pytest

from messaging.guardrails.rule import RULES
from messaging.operations.importing.entries import FoundTopic, obstacles, policy_remark, topic_entry
from messaging.operations.importing.schemas import FoundSchemas, UnfitError
from messaging.registry.client import RegistryClient, SchemaReference
from messaging.registry.subject import Pin
from messaging.streams.catalogue import loading
from messaging.streams.model import Catalogue, topics
from tests.fakes import confluent_registry
from tests.unit.policies import judging

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.fakes.registry import FakeRegistry

EMPTY = Catalogue(streams=())
IN_FORCE = {
    "cleanup.policy": "delete",
    "compression.type": "producer",
    "min.insync.replicas": "1",
    "retention.ms": "604800000",
}


def topic(**stated: str) -> FoundTopic:
    settings = {name.replace("_", "."): value for name, value in stated.items()}
    return FoundTopic(name="Orders", partitions=3, replicas=3, stated=settings, in_force=IN_FORCE | settings)


def reasons(existing: FoundTopic, environment: str = "dev") -> str:
    return "; ".join(obstacles(existing, topic_entry(existing, "shop", environment), environment))


@pytest.mark.parametrize(
    ("found", "words"),
    [
        (topic(min_insync_replicas="4"), "minInsyncReplicas is 4, and there are 3 replicas"),
        (topic(cleanup_policy=""), "cannot express cleanup.policy"),
        (topic(segment_bytes="1000"), "settings.segment.bytes is 1000"),
        (topic(confluent_placement="x"), "no setting confluent.placement"),
    ],
)
def test_import_names_each_setting_that_the_catalogue_cannot_express(found: FoundTopic, words: str) -> None:
    assert words in reasons(found)


@pytest.mark.parametrize("limit", ["", "1000", "86400000", str(2**63 - 1)])
def test_import_keeps_a_topics_age_limit_or_its_absence(limit: str) -> None:
    existing = topic(retention_ms="86400000", **({"message_timestamp_before_max_ms": limit} if limit else {}))

    entry, _ = loading.plain_topic(existing.name, topic_entry(existing, "shop", "dev"))

    (planned,) = topics(entry, "dev", min_insync_replicas=1, replication_factor=3)
    assert planned.config == existing.stated


@pytest.mark.parametrize("cleanup", ["delete", "compact", "compact,delete"])
@pytest.mark.parametrize("kept", [-1, 0, 1500, 86_400_000, 86_700_500, 10**12 + 1000, 2**63 - 1])
def test_import_keeps_any_retention_unchanged(cleanup: str, kept: int) -> None:
    existing = topic(cleanup_policy=cleanup, retention_ms=str(kept))

    entry, faults = loading.plain_topic(existing.name, topic_entry(existing, "shop", "dev"))

    assert (faults, reasons(existing)) == ([], "")
    assert topics(entry, "dev", min_insync_replicas=1, replication_factor=1)[0].config == existing.stated


def test_throttles_of_a_reassignment_are_no_part_of_an_entry() -> None:
    moved = topic(leader_replication_throttled_replicas="0:1", follower_replication_throttled_replicas="")

    assert reasons(moved) == ""
    assert topic_entry(moved, "shop", "dev") == topic_entry(topic(), "shop", "dev")


def test_import_for_production_refuses_a_topic_without_a_spare_replica() -> None:
    assert reasons(topic(min_insync_replicas="3")) == ""
    assert "prod needs more than 3" in reasons(topic(min_insync_replicas="3"), "prod")


def test_import_sets_replicas_only_for_the_imported_environment() -> None:
    entry = topic_entry(topic(min_insync_replicas="2"), "shop", "prod")

    assert entry["environments"] == {
        "dev": {"partitions": 3, "retention": "7d"},
        "prod": {"partitions": 3, "retention": "7d", "replicas": 3, "minInsyncReplicas": 2},
    }


@pytest.fixture
def client(registry: FakeRegistry) -> Iterator[RegistryClient]:
    registry_client = RegistryClient(registry.url)
    yield registry_client
    registry_client.close()


def record(name: str, type_: str = "string") -> str:
    fields: Any = [{"name": "of", "type": type_}]
    return json.dumps({"type": "record", "name": name, "fields": fields})


def test_schema_is_imported_with_its_shared_types_under_a_free_file_name(client: RegistryClient) -> None:
    client.register("shop.Geo", record("shop.Geo"))
    geo = SchemaReference(name="shop.Geo", subject="shop.Geo", version=1)
    client.register("orders-value", record("Order", "shop.Geo"), [geo])

    schemas = FoundSchemas(client, EMPTY, ["orders.avsc"])
    subject = schemas.subject("orders-value", "orders")

    assert subject.file == "orders.2.avsc", "a file that is there is never written"
    assert [*subject.references] == [*schemas.types] == ["shop.Geo"]


def test_json_schema_whose_reference_has_a_slash_is_not_imported() -> None:
    geo = SchemaReference(name="core/geo.json", subject="geo", version=1)
    with confluent_registry.running() as registry, closing(RegistryClient(registry.url)) as client:
        client.register("geo", json.dumps({"type": "number"}), kind="JSON")
        client.register("orders-value", json.dumps({"items": {"$ref": geo.name}}), [geo], kind="JSON")

        with pytest.raises(UnfitError, match=r"core/geo\.json.*slashes"):
            FoundSchemas(client, EMPTY, ()).subject("orders-value", "orders")


def test_older_version_of_a_shared_type_is_pinned_or_refused_if_another_is_in_use(
    client: RegistryClient,
) -> None:
    client.register("shop.Geo", record("shop.Geo"))
    client.register("shop.Geo", record("shop.Geo", "bytes"))
    for version, subject in ((1, "old-value"), (2, "new-value")):
        geo = SchemaReference(name="shop.Geo", subject="shop.Geo", version=version)
        client.register(subject, record("Order", "shop.Geo"), [geo])
    schemas = FoundSchemas(client, EMPTY, ())

    assert schemas.subject("new-value", "new.avsc").references
    with pytest.raises(UnfitError, match=r"version 1 of shop\.Geo"):
        schemas.subject("old-value", "old.avsc")
    alone = FoundSchemas(client, EMPTY, ())
    assert "string" in alone.subject("old-value", "old.avsc").references["shop.Geo"].text
    assert alone.pins == {"shop.Geo": Pin(subject="shop.Geo", version=1)}


@pytest.mark.parametrize(
    "stated",
    [
        {},
        {"min_insync_replicas": "1"},
        {"retention_ms": "86400000"},
        {"retention_ms": "86399000"},
        {"retention_ms": "-1"},
        {"retention_bytes": "1000000"},
        {"retention_bytes": "1000000", "cleanup_policy": "compact"},
        {"unclean_leader_election_enable": "true"},
    ],
    ids=str,
)
def test_import_warns_exactly_if_production_policies_would_refuse_the_topic(stated: dict[str, str]) -> None:
    existing = topic(**{"min_insync_replicas": "2"} | stated)
    declared = [judging.topic(config={**existing.in_force})]

    assert bool(policy_remark(existing, "prod")) == any(judging.said(policy, declared) for policy in RULES)
    assert not policy_remark(existing, "dev")
