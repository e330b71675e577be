"""A stack, its services, the commands and both clients on a cluster that takes only Keycloak's tokens."""

import json
import re
import subprocess
import sys
import uuid
from contextlib import ExitStack, contextmanager

import pytest
import requests
import yaml

from tests.support import applications, devices, harness, oauth_cluster
from tests.support.course import build_node_client
from tests.support.keycloak import CLIENT, SCOPE, SECRET
from tests.support.site_images import images_in_use

pytestmark = harness.needs("mvn", "java", "node", "npm")

STREAM = "sensor-data"
READING = {"sensor_id": "s1", "timestamp": 1, "value": 21.5, "unit": "celsius"}
ECHO = {
    "python": [sys.executable, "-m", "tests.applications.echo"],
    "node": ["node", "tests/applications/echo.js"],
}
SERVICES = ("kafka-ui-dev", "kafka-canary-dev", "kafka-backup-dev", "mqtt-bridge-dev")
WRONG_SECRET = "refuses the client platform: correct the client id or the client secret"
WRONG_AUDIENCE = "refuses the token of platform: its audience is billing"
MISTAKES = {
    "secret": ("export KAFKA_SASL_OAUTHBEARER_CLIENT_SECRET=wrong", WRONG_SECRET),
    "audience": ("unset KAFKA_SASL_OAUTHBEARER_SCOPE", WRONG_AUDIENCE),
    "scope": ("export KAFKA_SASL_OAUTHBEARER_SCOPE=unknown", "no token for the scope unknown"),
    "authority": ("unset KAFKA_HTTPS_CA_PEM", "name the authority that signed it, in https.ca.location"),
    "registry": ("export SCHEMA_REGISTRY_BEARER_AUTH_SCOPE=openid", WRONG_AUDIENCE),
}


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    with oauth_cluster.running(tmp_path_factory.mktemp("keycloak")) as running:
        yield running


@pytest.fixture(scope="module")
def project(servers, tmp_path_factory):
    """A deployed stack with all services."""
    folder = tmp_path_factory.mktemp("oauth")
    project = harness.new_workspace(folder, environment={"MESSAGING_KAFKA_PLUGIN": "own"})
    (folder / "backup").mkdir()
    (folder / "backup").chmod(0o777)
    (project.root / "ca.pem").write_text(servers.cluster.authority.certificate)
    (project.root / "identity.pem").write_text(servers.token_authority)
    with edited(project.root / "schemas/streams.yaml") as catalogue:
        catalogue["streams"][STREAM]["mqtt"] = {"topic": devices.PATTERN}
    with edited(project.root / "Pulumi.dev.yaml") as stack:
        stack["config"] |= {
            "messaging:kafka": {
                "brokers": servers.brokers,
                "authority": "ca.pem",
                "login": "oauth",
                "user": CLIENT,
                "tokenUrl": servers.token_url,
                "tokenAuthority": "identity.pem",
                "scope": SCOPE,
                "extensions": {"logicalCluster": "lkc-1", "identityPoolId": "pool-1"},
            },
            "messaging:schemaRegistry": {
                "url": servers.registry,
                "login": "oauth",
                "logicalCluster": "lsrc-1",
            },
            "messaging:ui": {"product": "console"},
            "messaging:monitoring": {"enabled": True},
            "messaging:mqtt": {"enabled": True},
            "messaging:backup": {"to": str(folder / "backup"), "every": "10s"},
        }
    project.set_secret("messaging:kafkaPassword", text=SECRET)
    with project:
        project.up()
        yield project


@pytest.fixture(scope="module")
def variables(project):
    """The shell lines that an application gets, with its secret in a file."""
    build_node_client()
    file = project.root.parent / "secret"
    file.write_text(SECRET)
    return printed(project, "env").replace("SECRET='YOUR-CLIENT-SECRET'", f"SECRET_FILE={file}")


@contextmanager
def edited(file):
    document = yaml.safe_load(file.read_text())
    yield document
    file.write_text(yaml.safe_dump(document, sort_keys=False))


def printed(project, client):
    return project.command("messaging", "client-config", "--for", client, "--user", CLIENT).out


def with_variables(variables, *command):
    return ["sh", "-euc", f'{variables}\nexec "$@"', "sh", *command]


class Echo:
    """A running application that produces and consumes."""

    def __init__(self, language, variables, folder):
        self.name = f"{language}-{uuid.uuid4().hex[:6]}"
        self.log = folder / self.name
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                with_variables(variables, *ECHO[language], self.name),
                cwd=harness.ROOT,
                stdin=subprocess.PIPE,
                stdout=log,
                stderr=log,
                text=True,
                start_new_session=True,
            )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def send(self, word):
        self.process.stdin.write(f"{self.name}-{word}\n")
        self.process.stdin.flush()

    def wait_for(self, text):
        harness.wait_for(lambda: text in self.log.read_text() or self.process.poll() is not None, text, 120)
        assert self.process.poll() is None, self.log.read_text()

    def reads(self, word):
        self.wait_for(f"read {self.name}-{word}")


def test_previewing_a_deployed_stack_shows_no_change_and_nothing_shows_the_secret(project):
    project.pulumi("refresh", "--yes")
    assert project.operations() == []
    containers = [project.container(name) for name in SERVICES]
    visible = str([(container.attrs, container.logs()) for container in containers])
    assert SECRET[-12:] not in visible + project.pulumi("stack", "export").out


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (("set", "--secret", "messaging:kafkaPassword", "not-the-right-one"), WRONG_SECRET),
        (("rm", "--path", "messaging:kafka.scope"), WRONG_AUDIENCE),
    ],
    ids=["secret", "audience"],
)
def test_previewing_with_a_wrong_login_names_the_mistake(project, change, message):
    file = project.root / "Pulumi.dev.yaml"
    before = file.read_text()
    try:
        project.pulumi("config", *change)
        preview = project.pulumi("preview", check=False)
    finally:
        file.write_text(before)
    assert preview.code
    assert message in preview.text


@pytest.mark.parametrize("mistake", MISTAKES)
@pytest.mark.parametrize("language", ECHO)
def test_consuming_with_a_wrong_login_ends_and_names_the_mistake(variables, tmp_path, language, mistake):
    change, message = MISTAKES[mistake]
    with Echo(language, f"{variables}\n{change}", tmp_path) as echo:
        assert echo.process.wait(60) == 1
    assert re.search(f"[Ee]rror: .*{message}", echo.log.read_text()), echo.log.read_text()


@pytest.mark.parametrize("language", ECHO)
def test_producing_with_a_token_for_another_audience_names_it(variables, language):
    change, message = MISTAKES["audience"]
    assert message in applications.write_reading(language, f"{variables}\n{change}", STREAM, READING)


@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_command_with_a_wrong_login_names_the_mistake(servers, variables, mistake):
    change, message = MISTAKES[mistake]
    kind = "schema" if mistake == "registry" else "topic"
    command = with_variables(
        f"{variables}\n{change}", harness.BIN / "messaging", "--brokers", servers.brokers, kind, "list"
    )
    done = subprocess.run(command, capture_output=True, text=True, timeout=100, check=False)
    assert done.returncode
    assert message in done.stderr


@pytest.mark.usefixtures("variables")
@pytest.mark.parametrize(("language", "client"), [("python", "python"), ("node", "nodejs")])
def test_producing_with_printed_code_works(project, language, client):
    code = re.sub(".YOUR-CLIENT-SECRET.", lambda _: json.dumps(SECRET), printed(project, client))
    offset = applications.write_reading(language, code, STREAM, READING, as_code=True)
    assert offset.strip().isdigit(), offset


def test_printed_properties_work_for_java_and_for_commands(project, tmp_path):
    project.command("messaging", "topic", "create", "from-java")
    properties = printed(project, "java").replace("YOUR-CLIENT-SECRET", SECRET.replace('"', '\\\\"'))
    file = tmp_path / "client.properties"
    file.write_text(properties)
    file.chmod(0o644)
    brokers = re.search(r"bootstrap.servers=(\S+)", properties)[1]
    topics = harness.run_once(
        images_in_use()["kafka"],
        ["kafka-topics", "--bootstrap-server", brokers, "--command-config", "/c", "--list"],
        volumes=[f"{file}:/c:ro"],
        environment={"KAFKA_OPTS": re.search(r"start Java with (\S+)", properties)[1]},
    )
    assert "from-java" in topics
    for kind in ("topic", "schema"):
        assert STREAM in project.command("messaging", "--client-config", str(file), kind, "list").out


def test_clients_wait_while_the_identity_provider_is_away_and_lose_nothing(
    servers, project, variables, tmp_path
):
    with ExitStack() as running:
        early = [running.enter_context(Echo(language, variables, tmp_path)) for language in ECHO]
        for echo in early:
            echo.send("before")
            echo.reads("before")
        with servers.provider.away():
            late = [running.enter_context(Echo(language, variables, tmp_path)) for language in ECHO]
            for echo in early + late:
                echo.wait_for("no new token")
                echo.wait_for("invalid_token")  # the last one has expired
            for echo in early:
                echo.send("during")
            command = project.command("messaging", "topic", "list", check=False)
            assert re.search("identity provider .* does not answer", command.err), command.text
        for echo in early:
            echo.reads("during")
        for echo in early + late:
            echo.send("after")
            echo.reads("after")


def test_services_work_after_their_first_tokens_and_a_backup_restores(project):
    outputs = project.outputs()
    page = f"{outputs['uiUrl']}/api/clusters/{project.name('iot-platform-dev')}"
    for part in ("topics", "subjects"):
        harness.wait_for(lambda part=part: STREAM in requests.get(f"{page}/{part}", timeout=20).text, part)

    def probes():
        query = {"query": "sum(messaging_canary_read_total)"}
        answer = requests.get(f"{outputs['prometheusUrl']}/api/v1/query", query, timeout=20).json()
        return sum(float(series["value"][1]) for series in answer["data"]["result"])

    def has_reading(topic):
        return "by-mqtt" in project.command("messaging", "topic", "consume", topic).out

    def restores_reading():
        copy = f"restored-{uuid.uuid4().hex[:6]}"
        project.command("messaging", "restore", "-t", f"{STREAM}:{copy}", "--execute")
        return has_reading(copy)

    before = probes()
    devices.wait_until_connected(project)
    devices.publish(project.port(1883), [("devices/by-mqtt/readings", devices.reading(1))])
    harness.wait_for(lambda: has_reading(STREAM), "the bridge's message")
    harness.wait_for(restores_reading, "the restore of that message", 120)
    harness.wait_for(lambda: probes() > before, "more probes of the canary", 120)
    harness.wait_for(lambda: project.command("messaging", "health"), "a healthy platform", 120)
    assert [project.container(name).attrs["RestartCount"] for name in SERVICES] == [0] * len(SERVICES)


def test_destroying_the_stack_keeps_its_topics(project):
    project.command("messaging", "doctor")
    project.pulumi("destroy", "--yes", "--skip-preview")
    assert STREAM in project.command("messaging", "topic", "list").out
