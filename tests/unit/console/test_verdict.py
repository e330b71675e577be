"""The verdict on the first page and the overview, and the links and commands of alerts."""

import re
from types import SimpleNamespace

import pytest

from messaging.admin.backup_status import BackupStatus
from messaging.admin.prometheus import Prometheus
from messaging.admin.timed_reads import ReadResult
from messaging.console.app import create_app
from messaging.console.verdict import judge
from messaging.console.views import ConsoleCluster
from messaging.kafka.model import Group, PartitionMetadata, TopicMetadata

OVERVIEW = "/clusters/dev"
both_pages = pytest.mark.parametrize("path", ["/", OVERVIEW])


def alert(name="DeadLetters", summary="", action="", **labels):
    labels = {"alertname": name, "severity": "warning"} | labels
    annotations = {"summary": summary, "action": action}
    return {"state": "firing", "labels": labels, "annotations": annotations, "activeAt": "2026"}


@pytest.fixture
def fire(registry):
    """Sets the firing alerts. The fake registry's server stands in for Prometheus, too."""

    def answer_with(*alerts):
        data = {"alerts": [alert("Watchdog"), *alerts]}
        registry.instead["/api/v1/alerts"] = (200, {"status": "success", "data": data})

    answer_with()
    return answer_with


@pytest.fixture
def client(kafka, registry, fire):
    kafka.add_topic("orders")
    sources = {"registry": registry.client(), "prometheus": Prometheus(registry.url)}
    return create_app((ConsoleCluster(name="dev", kafka=kafka, **sources),)).test_client()


def verdict(page):
    """The colour and the text of the badge beside the cluster's name."""
    return re.search(r'dev(?:</a>)?\s+<span class="badge (\w+)">([^<]+)</span></h[12]>', page).groups()


def three_brokers(kafka, *, down=()):
    up = tuple(number for number in (1, 2, 3) if number not in down)
    kafka.brokers = tuple(SimpleNamespace(id=number, host=f"kafka-{number}", port=9092) for number in up)
    partitions = tuple(
        PartitionMetadata(id=number, leader=up[number % len(up)], replicas=(1, 2, 3), isr=up)
        for number in range(3)
    )
    kafka.topics["orders"] = TopicMetadata(name="orders", partitions=partitions)


@both_pages
def test_firing_alerts_are_in_the_verdict_with_their_number_and_a_link(client, fire, path):
    assert verdict(client.get(path).text) == ("ok", "healthy")

    fire(*[alert()] * 5)
    page = client.get(path).text
    assert verdict(page) == ("warn", "degraded")
    assert f'<a href="{OVERVIEW}/monitoring">5 alerts firing</a>' in page

    fire(alert(severity="critical"))
    assert verdict(client.get(path).text) == ("bad", "degraded")


@both_pages
def test_a_registry_that_fails_is_in_the_verdict(client, registry, path):
    registry.instead["/subjects"] = (404, {"message": "no"})

    page = client.get(path).text

    assert verdict(page) == ("bad", "degraded")
    assert "The Schema Registry is down" in page


@both_pages
def test_a_cluster_whose_alerts_cannot_be_read_is_not_called_healthy(client, registry, path):
    registry.instead.clear()

    page = client.get(path).text

    assert verdict(page) == ("warn", "partly unknown")
    assert "Alerts could not be read" in page


def test_the_overview_counts_queues_that_it_could_not_read(client, kafka):
    kafka.add_topic("orders.dlq")
    kafka.no_offsets = "the leader is away"

    page = client.get(OVERVIEW).text

    assert verdict(page) == ("warn", "partly unknown")
    assert "Some dead letter queues could not be read" in page


@pytest.mark.parametrize(
    ("fault", "kind"),
    [
        ({"is_behind": True}, "bad"),
        ({"damage": ("a",)}, "bad"),
        ({"retired": "a"}, "bad"),
        ({"gaps": ("a",)}, "warn"),
        ({"error": "a"}, "warn"),
        ({}, "ok"),
    ],
)
def test_a_fault_of_the_backup_is_in_the_verdict(fault, kind):
    summary = {"absent": [], "offline": 0, "under_replicated": 0}

    assert judge({"summary": ReadResult(summary), "backup": ReadResult(BackupStatus(**fault))}).kind == kind


@both_pages
def test_alerts_are_still_counted_while_kafka_is_unreachable(client, kafka, fire, path):
    kafka.down = "no broker answers"
    fire(alert())

    page = client.get(path).text

    assert verdict(page) == ("bad", "Kafka unreachable")
    assert "1 alert firing" in page


def test_json_has_the_verdict_beside_its_other_keys(client, fire):
    fire(alert())

    home = client.get("/api/clusters").json

    assert home.keys() == {"title", "dev", "verdicts", "errors"}
    assert home["verdicts"]["dev"] == client.get(f"/api{OVERVIEW}").json["verdict"]
    assert home["verdicts"]["dev"]["text"] == "degraded"


def test_the_overview_lists_several_brokers(client, kafka):
    three_brokers(kafka)

    page = client.get(OVERVIEW).text

    assert verdict(page) == ("ok", "healthy")
    assert re.findall(r"kafka-(\d):9092", page) == ["1", "2", "3"]


def test_pages_name_a_broker_that_is_down_and_go_on_working(client, kafka):
    three_brokers(kafka, down=(2,))
    kafka.add_record("orders", b"still here")
    kafka.found_groups = [Group(id="billing", state="empty")]
    kafka.offsets = {"billing": {("orders", 0): 0}}

    for path in ("/", OVERVIEW):
        page = client.get(path).text
        assert verdict(page) == ("bad", "degraded")
        assert ("Broker 2 is down" in page, "3 under-replicated partitions" in page) == (True, True)
    for path, text in {
        "topics": "3 under-replicated",
        "topics/orders": "billing",
        "topics/orders/messages": "still here",
        "group?id=billing": "orders",
    }.items():
        answer = client.get(f"{OVERVIEW}/{path}")
        assert (answer.status_code, text in answer.text) == (200, True), path


@both_pages
def test_a_partition_without_a_leader_decides_the_verdict(client, kafka, path):
    kafka.add_topic("alone", leader=None)

    assert verdict(client.get(path).text) == ("bad", "partitions offline")


@pytest.mark.parametrize(
    ("labels", "links"),
    [
        ({"consumergroup": "billing", "topic": "orders"}, ["group?id=billing", "topics/orders"]),
        ({"consumergroup": r"a\"&b"}, ["group?id=a%22%26b"]),
        ({"consumergroup": r"a\x1b"}, []),
        ({"topic": "orders.dlq.poison"}, ["dead-letters/orders/poison"]),
        ({"topic": "orders", "name": "TopicMissing"}, []),
    ],
)
def test_an_alert_links_to_its_group_queue_or_topic(client, fire, labels, links):
    fire(alert(**labels))

    (small,) = re.findall(r"(?s)<small>\w+ since.*?</small>", client.get(OVERVIEW).text)

    assert re.findall(f'href="{OVERVIEW}/([^"]+)"', small) == links


def test_backticks_are_code_in_an_action_but_not_in_a_groups_name(client, fire):
    fire(alert(summary="Group `id` lags", action="`show <b>` or <i> `a` and ` b"))

    page = client.get(OVERVIEW).text

    assert "Group `id` lags" in page
    assert (
        '<code class="mono">show &lt;b&gt;</code> or &lt;i&gt; <code class="mono">a</code> and ` b.' in page
    )


def test_a_redirect_names_no_scheme_so_that_it_works_behind_a_secured_load_balancer(client):
    answer = client.get(f"{OVERVIEW}//topics?q=a")

    assert (answer.status_code, answer.location) == (308, f"{OVERVIEW}/topics?q=a")
