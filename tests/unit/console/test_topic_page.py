"""What a topic's page says about the topic, and which groups count as a user's."""

import html
import json
import re
from dataclasses import replace

import pytest

from messaging.admin.model import ConfigEntry
from messaging.console.__main__ import from_environment
from messaging.console.app import create_app
from messaging.kafka.model import Group

DEV = "/clusters/dev"
DAY = 86_400_000
FOREVER = 2**63 - 1


@pytest.fixture
def owners(tmp_path):
    file = tmp_path / "owners.json"
    file.write_text(json.dumps({"orders": {"owner": "shop", "purpose": "Orders <b>as</b> placed."}}))
    return file


@pytest.fixture
def client(kafka, registry, owners):
    for topic in ("orders", "orders.dlq", "orders.dlq.poison", "orders-eu"):
        kafka.add_topic(topic)
    for subject in ("orders-value", "orders-eu-value"):
        registry.versions[subject] = ['"string"']
    variables = {"NAME": "dev", "BOOTSTRAPSERVERS": "kafka-dev:9092", "OWNERS": str(owners)}
    (cluster,) = from_environment({f"KAFKA_CLUSTERS_0_{name}": text for name, text in variables.items()})[0]
    return create_app((replace(cluster, kafka=kafka, registry=registry.client()),)).test_client()


def text_of(client, path):
    response = client.get(f"{DEV}/{path}")
    assert response.status_code == 200
    return " ".join(html.unescape(re.sub(r"<[^>]+>", " ", response.text)).split())


def links_of(client, path):
    return set(re.findall(rf'href="{DEV}/([^"]+)"', client.get(f"{DEV}/{path}").text))


def configure_topic(kafka, values):
    kafka.config = tuple(
        ConfigEntry(name=name, value=str(value), source="topic config", default=False, read_only=False)
        for name, value in values.items()
    )


def test_a_stream_and_its_queues_show_its_owner_and_purpose_as_text(client):
    assert "Owner shop Purpose Orders <b>as</b> placed." in text_of(client, "topics/orders")
    assert "Owner shop Stream's purpose Orders" in text_of(client, "topics/orders.dlq.poison")
    assert "Owner This stack declares no stream" in text_of(client, "topics/orders-eu")


def test_a_changed_purpose_is_shown_without_a_restart(client, owners):
    text_of(client, "topics/orders")

    owners.write_text(json.dumps({"orders": {"owner": "sales", "purpose": "Paid orders."}}))

    assert "Owner sales Purpose Paid orders." in text_of(client, "topics/orders")


@pytest.mark.parametrize("content", [None, '{"orders": {"own', '{"orders": "shop"}'])
def test_a_missing_or_damaged_file_of_owners_is_reported_and_the_page_works(client, owners, content):
    owners.unlink()
    if content:
        owners.write_text(content)

    text = text_of(client, "topics/orders")

    assert "The owner could not be read." in text
    assert "declares no stream" not in text
    assert "Partitions" in text


def test_a_topic_links_to_the_schemas_and_queues_that_it_has(client):
    links = links_of(client, "topics/orders")

    assert {link for link in links if link.startswith(("subject?", "dead-letters/"))} == {
        "subject?name=orders-value",
        "dead-letters/orders/general",
        "dead-letters/orders/poison",
    }
    assert {"topics/orders", "subject?name=orders-value"} <= links_of(client, "topics/orders.dlq")


@pytest.mark.parametrize(
    ("policy", "milliseconds", "size", "shown"),
    [
        ("delete", 7 * DAY, -1, "7 days"),
        ("delete", DAY, 2**30, "1 day or 1.0 GiB per partition"),
        ("delete", 3 * DAY // 2, -1, "36 hours"),
        ("delete", -1, -1, "forever"),
        ("delete", -1, 2**20, "1.0 MiB per partition"),
        ("compact", 7 * DAY, -1, "compacted"),
        ("compact,delete", 7 * DAY, -1, "compacted, 7 days"),
    ],
)
def test_the_retention_says_when_kafka_deletes_messages(client, kafka, policy, milliseconds, size, shown):
    configure_topic(kafka, {"cleanup.policy": policy, "retention.ms": milliseconds, "retention.bytes": size})

    assert f"Retention {shown} Schemas" in text_of(client, "topics/orders")


@pytest.mark.parametrize(
    ("name", "value", "shown"),
    [
        ("retention.ms", 7 * DAY, "7 days (604800000)"),
        ("retention.bytes", -1, "no limit (-1)"),
        ("segment.bytes", 2**30, "1.0 GiB (1073741824)"),
        ("flush.ms", FOREVER, f"no limit ({FOREVER})"),
        ("local.retention.ms", -2, "-2"),
        ("min.insync.replicas", 2, "2"),
    ],
)
def test_durations_and_sizes_are_shown_with_units_beside_kafkas_value(client, kafka, name, value, shown):
    configure_topic(kafka, {name: value})

    assert f"{name} {shown} topic config" in text_of(client, "topics/orders")


def test_the_registrys_groups_without_offsets_are_neither_listed_nor_counted(client, kafka):
    names = (
        "apicurio-06970060-3cec-4fac-975e-ab5dadcb17c5",
        "schema-registry",
        "schema-registry-audit",
        "new",
    )
    kafka.found_groups += [Group(id=name, state="empty") for name in names]
    kafka.offsets["schema-registry-audit"] = {("orders", 0): 0}

    listed = {link for link in links_of(client, "groups") if link.startswith("group?")}

    assert listed == {"group?id=schema-registry-audit", "group?id=new"}
    assert "Consumer groups 2" in text_of(client, "groups")
    assert "Consumer groups 2" in text_of(client, "")
    assert "group?id=schema-registry" in links_of(client, "groups?all=1")
