"""Production's monitoring scrapes every component, fills its dashboards and raises alerts."""

import io
import json
import re
import tarfile
from typing import TYPE_CHECKING, Any

import requests
import yaml
from confluent_kafka import Producer

from messaging.components.plan import monitoring_files
from messaging.config.monitoring_settings import Receiver
from tests.support import dashboards, site_images
from tests.support.cluster import entry
from tests.support.harness import ROOT, wait_for

if TYPE_CHECKING:
    from tests.support.harness import Workspace

MONITORING = ROOT / "monitoring"


def query_prometheus(shared_production: Workspace, query: str) -> list[dict[str, Any]]:
    address = f"http://localhost:{shared_production.port(9090)}/api/v1/query"
    answer = requests.get(address, params={"query": query}, timeout=10).json()
    assert answer["status"] == "success", answer
    return list(answer["data"]["result"])


def test_prometheus_scrapes_every_target_and_health_reports_the_monitoring(
    shared_production: Workspace,
) -> None:
    def all_answer() -> bool:
        jobs = {series["metric"]["job"] for series in query_prometheus(shared_production, "up")}
        assert jobs == {"kafka", "offsets", "load-balancer", "host", "alertmanager", "canary", "disk-guard"}
        assert len(query_prometheus(shared_production, 'up{job="kafka"}')) == 3
        return not query_prometheus(shared_production, "up == 0")

    wait_for(all_answer, "an answer of all", 120)

    assert (
        "monitoring"
        in shared_production.command("messaging", "health", "--stack", "prod", "--output=json").json()
    )


def test_every_panel_has_data(shared_production: Workspace) -> None:
    # This platform has no backup.
    names = {file.stem for file in dashboards.FOLDER.glob("*.json")} - {"backup", "devices"}

    dashboards.wait_for_data(f"http://localhost:{shared_production.port(9090)}", names)


def test_the_series_that_keep_alerts_from_being_blind_exist(shared_production: Workspace) -> None:
    expected = {
        "abs(instance:node_clock_ahead:seconds) < 30": 4,  # three Kafka nodes and their host
        'resource:node_filesystem_free{resource="space"} > 0': 1,
        'kafka_topic_partitions{topic="sensor-data"} and on () kafka_brokers == 3': 1,
    }

    wait_for(
        lambda: {query: len(query_prometheus(shared_production, query)) for query in expected} == expected,
        "the series",
        120,
    )


def test_bytes_are_traced_to_their_topic_and_to_a_busy_client_only(shared_production: Workspace) -> None:
    topic = "traced.by-name"
    shared_production.command("messaging", "topic", "create", topic, "--stack", "prod")
    sizes = {"busy client": 50_000, "quiet": 1}
    producers = {
        name: Producer({"bootstrap.servers": entry(shared_production), "client.id": name}) for name in sizes
    }

    def is_traced() -> bool:
        for name, producer in producers.items():
            producer.produce(topic, bytes(sizes[name]))
            assert producer.flush(30) == 0
        rates = query_prometheus(shared_production, "kafka_server_client_produce_bytes_per_second")
        clients = {series["metric"].get("client_id") for series in rates}
        counted = query_prometheus(shared_production, f'kafka_server_topic_bytes_in_total{{topic="{topic}"}}')
        return clients & sizes.keys() == {"busy client"} and bool(counted)

    try:
        wait_for(is_traced, "the topic's and the client's series", 120, pause=1)
        assert not query_prometheus(shared_production, 'kafka_server_brokertopicmetrics_count{topic!=""}')
    finally:
        shared_production.command("messaging", "topic", "delete", topic, "--yes", "--stack", "prod")


def test_the_link_of_each_alert_opens_its_runbook(shared_production: Workspace) -> None:
    address = f"http://localhost:{shared_production.port(9090)}/api/v1/rules?type=alert"
    groups = requests.get(address, timeout=10).json()["data"]["groups"]
    rules = [rule for group in groups for rule in group["rules"]]

    assert rules
    for rule in rules:
        url, _, anchor = rule["annotations"]["runbook_url"].partition("#")
        section = requests.get(url, timeout=10).text.partition(f' id="{anchor}"')[2].partition("<h")[0]
        assert f"<code>{rule['name']}</code>" in section


def promtool_passes(shared_production: Workspace, test: str, **files: str) -> bool:
    """Copies `files` into Prometheus' container, and returns whether `promtool test rules` passes `test`."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name, text in files.items():
            member = tarfile.TarInfo(f"rules/{name}")
            member.size = len(text.encode())
            tar.addfile(member, io.BytesIO(text.encode()))
    shared_production.container("prometheus").put_archive("/tmp", packed.getvalue())
    return "SUCCESS" in shared_production.execute(
        "prometheus", "promtool", "test", "rules", f"/tmp/rules/{test}"
    )


def test_the_alert_rules_pass_their_promtool_tests(shared_production: Workspace) -> None:
    files = {name: (MONITORING / name).read_text() for name in ("alerts.yaml", "alerts.test.yaml")}

    assert promtool_passes(shared_production, "alerts.test.yaml", **files)


def test_a_groups_name_is_no_mention_link_or_command_in_slack(shared_production: Workspace) -> None:
    receiver = Receiver(name="chat", kind="slack", alerts="all", email={}, secret="")
    (slack,) = yaml.safe_load(monitoring_files.alertmanager([receiver]))["receivers"][-1]["slack_configs"]
    name = "<!channel> & `id`"
    alert = {"annotations": {"summary": name, "action": "`messaging health`"}}
    data = json.dumps({"alerts": [alert], "commonLabels": {"consumergroup": name}})
    render = (
        'printf %s "$1" | '
        'amtool template render --template.glob=none --template.data=/dev/stdin --template.text="$2"'
    )

    text = shared_production.execute(
        "alertmanager", "sh", "-c", render, "-", data, slack["title"] + slack["fallback"] + slack["text"]
    )

    assert "&lt;!channel&gt; &amp; 'id'. `messaging health`" in text
    assert "<" not in text


def test_the_heap_is_shown_under_the_names_of_every_metrics_agent(shared_production: Workspace) -> None:
    board = json.loads((MONITORING / "dashboards" / "brokers.json").read_text())
    (panel,) = [panel for panel in board["panels"] if "heap" in panel["title"]]
    # The second name is that of the agent in the public images.
    shown = [
        f'{name}{{area="heap", instance="{name}", job="kafka"}}'
        for name in ("jvm_memory_used_bytes", "jvm_memory_bytes_used")
    ]
    asked = {
        "expr": panel["targets"][0]["expr"],
        "eval_time": "1m",
        "exp_samples": [{"labels": series, "value": 7} for series in shown],
    }
    given = [{"series": series, "values": "7 7"} for series in shown]
    test = {"tests": [{"interval": "1m", "input_series": given, "promql_expr_test": [asked]}]}

    assert promtool_passes(shared_production, "heap.test.yaml", **{"heap.test.yaml": json.dumps(test)})


def test_a_dead_letter_raises_an_alert_that_the_console_shows(shared_production: Workspace) -> None:
    producer = Producer({"bootstrap.servers": entry(shared_production)})
    producer.produce("sensor-data.dlq.poison", b"no Avro")
    assert producer.flush(30) == 0

    wait_for(lambda: query_prometheus(shared_production, 'ALERTS{alertname="DeadLetters"}'), "the alert", 120)

    if not site_images.page_is_kafka_ui():  # that shows no alerts
        page = f"http://localhost:{shared_production.port(8080)}/clusters/{shared_production.name('iot-platform-prod')}"
        assert "sensor-data.dlq.poison" in requests.get(f"{page}/monitoring", timeout=30).text
        overview = requests.get(page, timeout=30).text
        assert re.search(r"\d alerts? firing", overview)
        assert "/dead-letters/sensor-data/poison" in overview
        assert overview.count('<td data-label="Address"') == 3
