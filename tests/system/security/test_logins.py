"""Who reaches the pages of a platform: no other site without a profile, and no stranger with users.

The tests build on each other. They find each container's ports by themselves, so a new service is covered.
"""

import json
import re
from datetime import datetime

import pytest
import requests

from messaging.conventions.ports import REFUSED_BY_BROWSERS
from messaging.operations.health import service_pages
from tests.support import harness, site_images

PATHS = ("/", "/metrics", "/status", "/subjects", "/api/clusters", "/api/v1/status/config", "/api/v2/alerts")
_ASK = """
import json, socket, sys
host, addresses, paths = json.loads(sys.argv[1])
for name, port in addresses:
    for path in paths:
        request = f"GET {path} HTTP/1.0\\r\\nHost: {host or name}:{port}\\r\\n\\r\\n"
        try:
            with socket.create_connection((name, port), 20) as connection:
                connection.sendall(request.encode())
                print(name, port, path, connection.recv(12)[9:].decode("ascii", "ignore").strip("\\0"))
        except ConnectionError:
            pass
"""
_READ_SCHEMAS = """
import os, ssl, base64, urllib.request
login = base64.b64encode(os.environ["SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO"].encode()).decode()
url = os.environ["SCHEMA_REGISTRY_URL"] + "/subjects"
request = urllib.request.Request(url, headers={"Authorization": f"Basic {login}"})
context = ssl.create_default_context(cadata=os.environ["KAFKA_SSL_CA_PEM"])
print(urllib.request.urlopen(request, context=context).read())
"""
_LISTENING = re.compile(r"(?m)^ *\d+: 0+:([0-9A-F]{4}) \S+ 0A ")
"""A socket in /proc/net/tcp that listens on all addresses."""


@pytest.fixture(scope="module")
def platform(tmp_path_factory):
    with harness.new_workspace(tmp_path_factory.mktemp("logins")) as workspace:
        workspace.change_settings("monitoring", {"enabled": True})
        workspace.change_settings("backup", {"to": str(tmp_path_factory.mktemp("store")), "every": "10s"})
        workspace.up("--skip-preview")
        yield workspace


def services(platform):
    """The containers other than Kafka's."""
    everything = harness.client().containers.list(filters={"name": f"^/{platform.instance}-"})
    return [container for container in everything if container.name != platform.name("kafka-dev")]


def wait_until_healthy(platform):
    def are_healthy():
        states = {each.name: each.attrs["State"]["Health"]["Status"] for each in services(platform)}
        assert set(states.values()) == {"healthy"}, states
        return True

    harness.wait_for(are_healthy, "healthy services", 300)


def answers(platform, host=""):
    """What a container without credentials gets from every port, as (container, port, path, status)."""
    wait_until_healthy(platform)
    addresses = [
        (container.name, int(port, 16))
        for container in services(platform)
        for port in _LISTENING.findall(
            container.exec_run(["cat", "/proc/net/tcp", "/proc/net/tcp6"]).output.decode()
        )
    ]
    assert {name for name, _ in addresses} == {container.name for container in services(platform)}
    return ask(platform, addresses, PATHS, host)


def ask(platform, addresses, paths, host=""):
    command = ["python3", "-c", _ASK, json.dumps([host, addresses, paths])]
    printed = harness.run_once(site_images.python_image(), command, network=platform.name("iot-platform-dev"))
    lines = (line.split(" ", 3) for line in printed.splitlines())
    return [(name, int(port), path, status) for name, port, path, status in lines]


def served(found):
    """The answers that have a page, or lead to one other than Grafana's form for a login."""
    return [
        (name, port, path)
        for name, port, path, status in found
        if status.startswith("2") or (status.startswith("3") and "grafana" not in name)
    ]


@pytest.fixture
def operator(platform, tmp_path):
    """A session that trusts what browsers import, and logs in as people do."""
    outputs = platform.pulumi("stack", "output", "--json", "--show-secrets").json()
    (tmp_path / "browser.crt").write_text(outputs["browserAuthority"])
    with requests.Session() as session:
        session.trust_env = False
        session.verify = str(tmp_path / "browser.crt")
        session.auth = "operator", outputs["operatorPassword"]
        yield session


def assert_monitored(session, prometheus):
    def all_are_up():
        targets = session.get(f"{prometheus}/api/v1/targets", timeout=30).json()["data"]["activeTargets"]
        assert {target["health"] for target in targets} == {"up"}, targets
        query = {"query": 'alertmanager_alerts_received_total{status="firing"} > 0'}
        return session.get(f"{prometheus}/api/v1/query", params=query, timeout=30).json()["data"]["result"]

    harness.wait_for(all_are_up, "all targets up, and the Watchdog in Alertmanager", 300)


def test_without_a_profile_no_page_answers_under_another_sites_name(platform):
    found = [
        answer for answer in answers(platform, "rebound.example") if answer[1] not in REFUSED_BY_BROWSERS
    ]

    # The exporters keep the ports at which anybody's Prometheus scrapes them.
    assert [answer for answer in served(found) if "-exporter-" not in answer[0]] == []
    outputs = platform.outputs()
    for name, path in (
        ("schemaRegistryUrl", "/subjects"),
        ("prometheusUrl", "/api/v1/targets"),
        ("uiUrl", ""),
    ):
        url = outputs[name] + path
        assert requests.get(url, timeout=30).status_code == 200
        assert requests.get(url, headers={"Host": "rebound.example"}, timeout=30).status_code == 403


def test_without_a_profile_containers_and_prometheus_need_no_login(platform):
    assert (platform.name("schema-registry-dev"), 8081, "/subjects") in served(answers(platform))
    assert_monitored(requests, platform.outputs()["prometheusUrl"])


def test_with_users_no_service_answers_a_stranger(platform):
    platform.configure("security.profile", "tls+scram")
    platform.up("--skip-preview")

    assert served(answers(platform)) == []
    assert platform.operations() == []


def test_with_users_a_broker_asks_for_a_login_to_its_metrics_and_to_jmx(platform):
    ((*_, status),) = ask(platform, [(platform.name("kafka-dev"), 9404)], ["/metrics"])
    url = f"service:jmx:rmi:///jndi/rmi://localhost:{platform.port(9101)}/jmxrmi"
    tool = ["kafka-run-class", "org.apache.kafka.tools.JmxTool", "--jmx-url", url, "--one-time", "true"]
    tool += ["--object-name", "kafka.server:type=app-info"]
    user, password = platform.execute("kafka-dev", "cat", "/dev/shm/jmx.password").split()
    node = platform.container("kafka-dev")

    assert status == "401"
    assert b"Credentials required" in node.exec_run(tool).output
    assert b"app-info:version" in node.exec_run([*tool, "--jmx-auth-prop", f"{user}={password}"]).output


def test_the_pages_ask_people_for_the_operators_password(platform, operator):
    outputs = platform.outputs()

    for name in {"schemaRegistryUrl", "uiUrl", "prometheusUrl", "grafanaUrl"} & outputs.keys():
        assert operator.get(outputs[name], timeout=30).status_code == 200
        assert operator.get(outputs[name], auth=("operator", "guessed"), timeout=30).status_code == 401


def test_the_services_log_in_to_each_other(platform, operator):
    outputs = platform.outputs()
    cluster = f"{outputs['uiUrl']}/api/clusters/{platform.name('iot-platform-dev')}"

    assert_monitored(operator, outputs["prometheusUrl"])
    if site_images.page_is_kafka_ui():
        assert "sensor-data-value" in operator.get(f"{cluster}/schemas", timeout=60).text
    else:
        for page in (cluster, f"{cluster}/subjects", f"{cluster}/monitoring"):
            assert operator.get(page, timeout=60).json()["errors"] == {}
    if grafana := outputs.get("grafanaUrl"):
        assert operator.get(f"{grafana}/api/datasources/uid/prometheus/health", timeout=60).ok
    amtool = ("amtool", "--alertmanager.url=http://localhost:9093", "alert")
    assert "Watchdog" in platform.execute("alertmanager-dev", *amtool)
    assert platform.command("messaging", "health", "-o", "json").json()["status"] == "healthy"

    def backup_has_read_schemas():
        status = json.loads(service_pages.fetch(harness.client().api, backup.name, "/status"))
        return status["schemasAt"] > datetime.fromisoformat(backup.attrs["Created"]).timestamp() * 1000

    backup = platform.container("kafka-backup-dev")
    harness.wait_for(backup_has_read_schemas, "a restore point with schemas", 180, pause=2)


def test_an_application_in_the_network_reads_schemas_with_its_own_login(platform):
    command = ("messaging", "client-config", "--for", "env", "--in-network", "--user", "sensor-gateway")
    script = f'{platform.command(*command).out}\nexec python3 -c "$0"'

    printed = harness.run_once(
        site_images.python_image(),
        ["sh", "-c", script, _READ_SCHEMAS],
        network=platform.name("iot-platform-dev"),
    )

    assert "sensor-data-value" in printed


def test_the_services_password_is_in_no_containers_settings_and_not_in_the_state(platform):
    password = platform.execute("prometheus-dev", "cat", "/etc/kafka/secrets/services-password")
    state = (platform.root / ".pulumi" / "stacks" / "messaging" / "dev.json").read_text()

    assert len(password) > 20
    assert password not in state + json.dumps([container.attrs for container in services(platform)])
