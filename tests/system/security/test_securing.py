"""Securing three running brokers without disturbing producers, and access control afterwards."""

import html
import json
import re
import threading
from contextlib import contextmanager

import pytest
import requests
import yaml
from confluent_kafka import KafkaException, Producer
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, SchemaRegistryError

from messaging.security import certificates
from tests.support import cluster, harness, site_images

STREAM = "sensor-data"
pytestmark = pytest.mark.timeout(3600)


class Writer:
    """Writes a thousand records a second with acks=all, and counts acknowledgements and failures."""

    def __init__(self, client):
        self.acknowledged = 0
        self.failed = []
        settings = {"acks": "all", "enable.idempotence": False, "max.in.flight": 5, "log_level": 0}
        self._producer = Producer(client | settings)
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._write, daemon=True)

    def __enter__(self):
        self._thread.start()
        harness.wait_for(lambda: self.acknowledged > 50, "the first records")
        return self

    def give_up(self):
        """Stops writing, and discards pending records and failures."""
        self._stop.set()
        self._thread.join(30)
        self._producer.purge()
        self._producer.flush(10)
        self.failed.clear()

    def __exit__(self, *_):
        self._stop.set()
        self._thread.join(30)
        assert self._producer.flush(60) == 0
        assert self.failed == []

    def _write(self):
        while not self._stop.wait(0.01):
            try:
                for _ in range(10):
                    self._producer.produce(STREAM, b"21.5", on_delivery=self._told)
            except KafkaException as error:
                self.failed.append(str(error))
            self._producer.poll(0)

    def _told(self, error, _):
        if error:
            self.failed.append(str(error))
        else:
            self.acknowledged += 1


@pytest.fixture
def opened(tmp_path):
    """Three brokers without security. They keep their monitoring, which must follow each step."""
    with cluster.make(tmp_path) as workspace:
        cluster.keep_one_stream(workspace)
        workspace.up(timeout=cluster.UP_SECONDS)
        yield workspace


@pytest.fixture(scope="module")
def production(tmp_path_factory):
    with deployed_secured(tmp_path_factory.mktemp("secured")) as workspace:
        yield workspace


@contextmanager
def deployed_secured(folder, *, lean=False):
    """Deploys three brokers that are secured from the start, and removes them afterwards."""
    with cluster.make(folder, lean=lean) as workspace:
        secure(workspace)
        yield workspace


def secure(production, **settings):
    """Deploys a new `security` section. The authorities stay unless `settings` names others."""
    file = production.root / "Pulumi.prod.yaml"
    content = yaml.safe_load(file.read_text())
    before = content["config"].get("messaging:security", {})
    kept = {key: value for key, value in before.items() if key == "authorities"}
    content["config"]["messaging:security"] = {"profile": "tls+scram", **kept, **settings}
    file.write_text(yaml.safe_dump(content, sort_keys=False))
    production.up("--skip-preview", timeout=1200)


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path, monkeypatch):
    """Changes to a temporary folder: the code that `messaging client-config` prints writes files."""
    monkeypatch.chdir(tmp_path)


def login(production, user):
    """The producer's and the registry's settings, as `messaging client-config` prints them."""
    namespace = {}
    printed = production.command("messaging", "client-config", "--stack", "prod", "--user", user).out
    exec(printed, namespace)  # noqa: S102 - it is what people do with them
    return namespace["producer"], namespace["schema_registry"]


def latest_version(registry):
    with SchemaRegistryClient(registry) as client:
        return client.get_latest_version(f"{STREAM}-value").version


def test_a_running_cluster_is_secured_in_three_steps(opened):
    opened.pulumi("config", "set", "--path", "messaging:security.profile", "tls+scram")
    assert "transition" in opened.pulumi("preview", check=False).text, "no step is left out"

    with Writer({"bootstrap.servers": cluster.entry(opened)}):
        secure(opened, transition="prepare")
        secured, registry = login(opened, "sensor-gateway")
        assert latest_version(registry) == 1
        with Writer(secured):
            secure(opened, transition="switch")
        assert latest_version(registry) == 1
        cluster.wait_until_healthy(opened, 120)
    with Writer(secured):
        secure(opened)
    assert latest_version(registry) == 1

    cluster.wait_until_healthy(opened, 120)
    opened.pulumi("preview", "--expect-no-changes")


def test_a_secured_cluster_goes_back_in_three_steps(tmp_path):
    with deployed_secured(tmp_path, lean=True) as workspace:
        secured, _ = login(workspace, "sensor-gateway")
        with Writer(secured):
            secure(workspace, transition="switch")
        with Writer({"bootstrap.servers": cluster.entry(workspace)}):
            with Writer(secured):
                secure(workspace, transition="prepare")
            secure(workspace, profile="none")

        cluster.wait_until_healthy(workspace, 120)
        workspace.pulumi("preview", "--expect-no-changes")


def test_web_pages_and_the_registry_require_a_login(production):
    _, registry = login(production, "sensor-gateway")
    password = production.pulumi("stack", "output", "operatorPassword", "--show-secrets").out.strip()
    operator = ("operator", password)
    service = tuple(registry["basic.auth.user.info"].split(":"))
    outputs = production.outputs()

    def status(address, who=None):
        return requests.get(address, auth=who, verify="ca.pem", timeout=10).status_code

    for name in ("schemaRegistryUrl", "uiUrl", "loadBalancerUrl", "prometheusUrl"):
        of_service = 200 if name == "schemaRegistryUrl" else 401
        page = outputs[name] + ("/subjects" if name == "schemaRegistryUrl" else "")
        assert (status(page), status(page, service), status(page, operator)) == (401, of_service, 200), name
    for port in (8080, 8081, 8404, 9090, 9092):
        assert harness.is_free(production.port(port)), "no way around"

    with SchemaRegistryClient(registry) as client:
        assert client.get_latest_version("sensor-data-value").version == 1
        with pytest.raises(SchemaRegistryError, match="from git"):
            client.register_schema("mine-value", Schema('"string"', "AVRO"))


def test_the_consoles_links_styles_and_redirects_stay_behind_the_load_balancer(production):
    if site_images.page_is_kafka_ui():
        return
    login(production, "sensor-gateway")  # writes ca.pem
    password = production.pulumi("stack", "output", "operatorPassword", "--show-secrets").out.strip()
    front = production.outputs()["uiUrl"]
    overview = f"{front}/clusters/{production.name('iot-platform-prod')}"

    def get(address):
        answer = requests.get(address, auth=("operator", password), verify="ca.pem", timeout=30)
        assert (answer.status_code, answer.url.startswith(front)) == (200, True), (address, answer.url)
        return answer

    paths = set(re.findall(r'(?:href|src)="(/[^"]*)"', get(front).text + get(overview).text))
    types = {get(front + html.unescape(path)).headers["Content-Type"].partition(";")[0] for path in paths}

    assert types == {"text/html", "text/css", "image/svg+xml", "application/json"}
    assert get(f"{overview}//topics").url == f"{overview}/topics"


@pytest.mark.parametrize(
    "refused",
    [{"profile": "tls+scram", "authorities": ["other"]}, {"profile": "none"}],
    ids=["authority", "open"],
)
def test_a_refused_step_locks_nobody_out_even_without_a_preview(production, refused):
    def resources():
        state = json.loads(production.pulumi("stack", "export").out)["deployment"]["resources"]
        return {resource["urn"]: resource.get("id") for resource in state}

    client, _ = login(production, "sensor-gateway")
    before = resources(), production.outputs()
    file = production.root / "Pulumi.prod.yaml"
    accepted = file.read_text()
    content = yaml.safe_load(accepted)
    content["config"]["messaging:security"] = refused
    file.write_text(yaml.safe_dump(content, sort_keys=False))
    try:
        run = production.pulumi("up", "--yes", "--skip-preview", check=False)
    finally:
        file.write_text(accepted)

    assert run.code != 0
    assert "kafka-identity" in run.text
    assert "Traceback" not in run.text
    assert (resources(), production.outputs()) == before
    with Writer(client):
        pass


def test_switching_to_a_users_own_certificate_restarts_no_broker(production):
    above = certificates.authority("Example", days=30)
    mine = certificates.issue(above, "kafka.example.org", ("localhost",), days=20)
    (production.root / "own.pem").write_text(mine.together)
    (production.root / "above.pem").write_text(above.certificate)
    client, _ = login(production, "sensor-gateway")
    client["ssl.ca.pem"] += above.certificate  # applications get the new authority in advance

    before = cluster.ids(production)
    with Writer(client):
        secure(production, certificate="own.pem", authority="above.pem")
    assert cluster.ids(production) == before
    with Writer(client | {"ssl.ca.pem": above.certificate}):
        pass


def test_rotating_the_authority_needs_no_restart_and_survives_one(production):
    secure(production)  # without the user's own certificate
    began = [production.container(name).attrs["State"]["StartedAt"] for name in cluster.BROKERS]
    for step in (["first", "second"], ["second", "first"], ["second"]):
        client, _ = login(production, "sensor-gateway")
        with Writer(client):
            secure(production, authorities=step)
    assert began == [production.container(name).attrs["State"]["StartedAt"] for name in cluster.BROKERS]

    client, _ = login(production, "sensor-gateway")
    with Writer(client):
        for name in cluster.BROKERS:
            production.container(name).restart(timeout=60)
            cluster.wait_until_healthy(production, 180)


def test_a_removed_user_is_denied_on_its_open_connection(production):
    secure(production, users={"second-gateway": {"as": "sensor-gateway"}})
    client, _ = login(production, "second-gateway")
    with Writer(client) as writer:
        secure(production)
        harness.wait_for(lambda: writer.failed, "the first refusal", 30)
        assert "authorization failed" in writer.failed[0].lower()
        writer.give_up()


def test_no_password_is_in_a_backup_a_log_or_an_argument(production, tmp_path):
    logins = production.pulumi("stack", "output", "logins", "--show-secrets", "--json").json()
    operator = production.pulumi("stack", "output", "operatorPassword", "--show-secrets").out.strip()
    secrets = ["PRIVATE KEY", operator, *(account["password"] for account in logins.values())]
    file = tmp_path / "backup.tar"
    production.command("messaging", "backup", "create", str(file), "--stack", "prod")
    containers = harness.client().containers.list(filters={"name": f"^/{production.instance}-"})
    shown = [file.read_bytes(), *(container.logs() for container in containers)]
    shown += [json.dumps(container.attrs).encode() for container in containers]
    shown += [json.dumps(container.top()).encode() for container in containers]

    assert len(containers) > 8
    assert not [secret for secret in secrets if any(secret.encode() in text for text in shown)]
