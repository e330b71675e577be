"""Kafka UI behind its proxy, on a platform that had the console. The tests build on each other."""

import base64
import json
import os
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler

import pytest
import requests
from confluent_kafka import Producer

from messaging.components.plan.page_proxy import SERVER_PORT
from tests.support import harness, site_images
from tests.support.http_server import serving

OTHER_SITE = """<body><script>
const attempt = (url, options) => fetch(url, options).then((answer) => answer.status, () => "failed");
Promise.all(%s.flatMap((topics) => [
  attempt(topics), attempt(topics + "/victim", {method: "DELETE"}),
  attempt(topics + "/victim/clone?newTopicName=cloned", {method: "POST", mode: "no-cors"}),
])).then((results) => document.body.textContent = "results: " + results.join(" "));
</script>"""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    with harness.new_workspace(tmp_path_factory.mktemp("ui")) as workspace:
        workspace.configure("ui.product", "console")
        workspace.up("--skip-preview")
        workspace.configure("ui.product", "kafka-ui")
        workspace.configure("ui.otherNames[0]", "kafka.example.org")
        workspace.configure("images.kafkaUi", site_images.kafka_ui_image())
        workspace.up()
        yield workspace


@pytest.fixture(scope="module")
def api(project):
    """The address of the cluster in Kafka UI's API."""
    clusters = f"http://localhost:{project.port(8080)}/api/clusters"
    harness.wait_for(lambda: get(clusters).json()[0]["status"].upper() == "ONLINE", "Kafka UI", 300, pause=1)
    return f"{clusters}/{project.name('iot-platform-dev')}"


def get(url, **headers):
    return requests.get(
        url, headers={name.replace("_", "-"): value for name, value in headers.items()}, timeout=240
    )


def messages(api, topic):
    lines = get(f"{api}/topics/{topic}/messages/v2?mode=LATEST&limit=100", Accept="text/event-stream").text
    events = [json.loads(line[5:]) for line in lines.split("\n") if line.startswith("data:")]
    return [event["message"] for event in events if event["type"] == "MESSAGE"]


def producer(project, topic, partitions=1, **settings):
    project.command("messaging", "topic", "create", topic, "-p", str(partitions))
    return Producer({"bootstrap.servers": f"localhost:{project.port(9092)}", "log_level": 0} | settings)


def in_browser(url, folder):
    """Returns a page after its scripts have run."""
    command = ["chromium", "--headless", "--disable-gpu", "--disable-background-networking", "--no-first-run"]
    command += [f"--user-data-dir={folder}", "--virtual-time-budget=20000", "--dump-dom", url]
    command += ["--no-sandbox"] if os.geteuid() == 0 else []
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=True).stdout


@harness.needs("chromium")
def test_a_page_of_another_origin_reads_and_changes_nothing_even_by_the_containers_address(
    project, api, tmp_path
):
    project.command("messaging", "topic", "create", "victim")
    (network,) = project.container("kafka-ui-server-dev").attrs["NetworkSettings"]["Networks"].values()
    direct = re.sub(r"localhost:\d+", f"{network['IPAddress']}:{SERVER_PORT}", api)

    class OtherSite(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Type", "text/html")
            self.end_headers()
            self.wfile.write((OTHER_SITE % json.dumps([f"{api}/topics", f"{direct}/topics"])).encode())

    with serving(OtherSite) as port:
        page = in_browser(f"http://localhost:{port}/", tmp_path)

    results = re.search(r"results: ([\w ]+)<", page)[1].split()
    assert set(results) <= {"failed", "0"}, "0 is an answer that the page cannot read"
    topics = project.command("messaging", "topic", "list", "-o", "name").out.split()
    assert "victim" in topics
    assert "cloned" not in topics
    assert "victim" in in_browser(f"{api}/topics/victim", tmp_path), "the operator's own visit works"


@pytest.mark.parametrize(
    ("headers", "status"),
    [
        ({"Origin": "https://other.example"}, 403),
        ({"Origin": "null"}, 403),
        ({"Origin": "http://localhost:1"}, 403),
        ({"Host": "other.example:8080", "Origin": "http://other.example:8080"}, 403),
        ({"Host": "kafka.example.org:8080", "Origin": "http://kafka.example.org:8080"}, 200),
        ({"Host": "192.0.2.1:8080", "Origin": "http://192.0.2.1:8080"}, 200),
        ({"Sec_Fetch_Site": "same-origin", "Origin": "https://behind-a-proxy.example"}, 200),
        ({"Sec_Fetch_Site": "cross-site", "Sec_Fetch_Dest": "document"}, 200),
        ({"Sec_Fetch_Site": "cross-site", "Sec_Fetch_Dest": "iframe"}, 403),
    ],
)
def test_only_the_pages_own_requests_and_links_to_it_are_answered(api, headers, status):
    answer = get(f"{api}/topics", **headers)

    assert answer.status_code == status
    assert [name for name in answer.headers if name.lower().startswith("access-control")] == []


def test_schemas_are_listed_and_keys_are_decoded(project, api):
    value = {"sensor_id": "s4", "timestamp": 1, "value": 1.0, "unit": "C"}
    project.command("messaging", "topic", "produce", "sensor-data", "-v", json.dumps(value))

    assert [json.loads(message["key"]) for message in messages(api, "sensor-data")] == [{"sensor_id": "s4"}]
    assert "sensor-data-value" in get(f"{api}/schemas").text


def test_messages_of_an_aborted_transaction_are_hidden(project, api):
    writer = producer(project, "transactions", **{"transactional.id": "writer"})
    writer.init_transactions(120)
    for text, end in (("aborted", writer.abort_transaction), ("committed", writer.commit_transaction)):
        writer.begin_transaction()
        writer.produce("transactions", text)
        writer.flush(30)
        end()

    harness.wait_for(lambda: messages(api, "transactions"), "the committed message")
    assert [message["value"] for message in messages(api, "transactions")] == ["committed"]


def test_two_viewers_of_messages_of_1_mb_do_not_get_it_killed(project, api):
    writer = producer(project, "large", 6)
    for number in range(120):
        writer.produce("large", base64.b64encode(os.urandom(740_000)), partition=number % 6)
        writer.flush(30)

    with ThreadPoolExecutor(2) as viewers:
        counts = [*viewers.map(lambda _: len(messages(api, "large")), range(6))]

    assert counts == [100] * 6
    assert project.container("kafka-ui-server-dev").attrs["RestartCount"] == 0


def test_the_platform_is_healthy_and_goes_back_to_the_console(project, api):
    project.command("messaging", "health")
    assert project.operations() == []

    project.configure("ui.product", "console")
    project.up("--skip-preview")

    assert project.name("kafka-ui-server-dev") not in project.remains()
