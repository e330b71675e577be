"""`messaging client-config`: the settings that applications get for a stack."""

import json
import re
import subprocess
import sys

import pytest
from typer.testing import CliRunner

from messaging.cli.main import app
from messaging.client import settings
from messaging.conventions.naming import GIVEN_EXPIRES
from messaging.stack import pulumi_cli as command
from tests.fakes.pulumi_cli import CONTAINER, docker, resource
from tests.support.closed_port import CLOSED_ADDRESS

CA, OWN, KEY = (f"-----BEGIN {kind}-----\n{kind}\n-----END {kind}-----" for kind in ("CA", "OWN", "KEY"))
PASSWORD = "it's $HOME `id`"
BROKERS = {
    "KAFKA_BOOTSTRAP_SERVERS": "kafka.example:9192",
    "SCHEMA_REGISTRY_URL": "https://kafka.example:8181",
}
TRUST = {"KAFKA_SECURITY_PROTOCOL": "SSL", "KAFKA_SSL_CA_PEM": CA}
PROFILES = {
    "tls": (None, TRUST),
    "tls+scram": (
        {"password": PASSWORD},
        TRUST
        | {
            "KAFKA_SECURITY_PROTOCOL": "SASL_SSL",
            "KAFKA_SASL_MECHANISM": "SCRAM-SHA-512",
            "KAFKA_SASL_USERNAME": "billing",
            "KAFKA_SASL_PASSWORD": PASSWORD,
            "SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO": f"billing:{PASSWORD}",
        },
    ),
    "mtls": (
        {"certificate": f"{OWN}\n", "key": f"{KEY}\n"},
        TRUST | {"KAFKA_SSL_CERTIFICATE_PEM": OWN, "KAFKA_SSL_KEY_PEM": KEY},
    ),
}


@pytest.fixture
def printed(project, monkeypatch):
    """What the command prints for a stack with these outputs."""
    monkeypatch.setenv("PULUMI_BACKEND_URL", project.folder.as_uri())

    def run(*arguments, login=None, resources=(), **outputs):
        if login:
            outputs["logins"] = "a secret"
            monkeypatch.setattr(command, "ask", lambda *_: json.dumps({"billing": login}))
        stack = {"type": "pulumi:pulumi:Stack", "outputs": outputs}
        state = project.folder / ".pulumi" / "stacks" / "messaging" / "dev.json"
        state.parent.mkdir(parents=True)
        state.write_text(json.dumps({"checkpoint": {"latest": {"resources": [stack, *resources]}}}))
        result = CliRunner().invoke(app, ["client-config", *arguments])
        assert result.exit_code == 0, result.output
        return result.output

    return run


def variables(printed, **before):
    """Returns the client variables of a shell that has evaluated `printed`."""
    script = 'eval "$(cat)"; env -0'
    process = subprocess.run(
        ["sh", "-euc", script],
        env=before | {"PATH": "/usr/bin:/bin"},
        input=printed,
        check=True,
        capture_output=True,
        text=True,
    )
    environment = dict(entry.split("=", 1) for entry in process.stdout.split("\0") if entry)
    return {name: value for name, value in environment.items() if name.startswith(("KAFKA_", "SCHEMA_"))}


def test_env_for_a_plaintext_stack_sets_addresses_and_unsets_earlier_tls_variables(printed):
    stack = {"bootstrapServers": "localhost:9092", "schemaRegistryUrl": "http://localhost:8081"}
    earlier = {"KAFKA_SECURITY_PROTOCOL": "SSL", "KAFKA_SSL_CA_LOCATION": "/etc/ca.pem"}

    assert variables(printed("--for", "env", **stack), **earlier) == {
        "KAFKA_BOOTSTRAP_SERVERS": "localhost:9092",
        "SCHEMA_REGISTRY_URL": "http://localhost:8081",
    }


@pytest.mark.parametrize("profile", PROFILES)
def test_env_sets_the_login_of_each_security_profile(printed, profile):
    login, wanted = PROFILES[profile]
    stack = {
        "bootstrapServers": BROKERS["KAFKA_BOOTSTRAP_SERVERS"],
        "schemaRegistryUrl": BROKERS["SCHEMA_REGISTRY_URL"],
        "authorities": f"{CA}\n",
    }

    environment = variables(printed("--for", "env", "--user", "billing", login=login, **stack))

    assert environment == BROKERS | wanted | {"KAFKA_CLIENT_ID": "billing"}


def test_nodejs_output_has_the_arguments_of_the_platforms_own_clients(printed):
    text = printed("--for", "nodejs", bootstrapServers="a:1,b:2", schemaRegistryUrl="http://r")

    shown = {name: json.loads(value) for name, value in re.findall(r"(?m)^const (\w+) = (.+);$", text)}

    assert shown == {"librdkafka": {"bootstrap.servers": "a:1,b:2"}, "schemaRegistry": {"host": "http://r"}}


def test_python_output_is_accepted_by_the_platforms_own_clients(printed):
    names = {}
    exec(printed(bootstrapServers="a:1", schemaRegistryUrl="http://r:1"), names)  # noqa: S102 - as people do

    kafka, registry = settings.complete(names["kafka"], names["schema_registry"])
    settings.check(kafka, registry)
    assert not kafka.keys() & settings.PRODUCER.keys(), "that would be less safe than what they choose"
    assert (kafka["bootstrap.servers"], registry["url"]) == ("a:1", "http://r:1")
    assert names["producer"]["bootstrap.servers"] == "a:1"


def test_python_output_writes_the_private_key_for_its_owner_alone(printed, tmp_path):
    login, _ = PROFILES["mtls"]
    stack = {"bootstrapServers": "a:1", "schemaRegistryUrl": "https://r:1", "authorities": CA}
    code = printed("--user", "billing", login=login, **stack)

    subprocess.run([sys.executable], input=code, text=True, cwd=tmp_path, umask=0o022, check=True)

    assert (tmp_path / "key.pem").read_text().strip() == KEY
    assert (tmp_path / "key.pem").stat().st_mode & 0o777 == 0o600


def right(kind, name, operation="Read", pattern="Literal"):
    rule = {
        "aclPrincipal": "User:billing-2",
        "aclResourceType": kind,
        "aclResourceName": name,
        "aclOperation": operation,
        "resourcePatternTypeFilter": pattern,
    }
    return resource("kafka:index/acl:Acl", f"{operation}-{name}", **rule)


RIGHTS = (
    right("Group", "billing-", pattern="Prefixed"),
    right("Group", "billing"),
    right("Topic", "bills", "Write"),
    right("Topic", "orders"),
)


@pytest.mark.parametrize("client", ["env", "python", "java", "nodejs", "kcat"])
def test_output_for_a_user_names_its_allowed_consumer_group(printed, client):
    stack = {"bootstrapServers": "a:1", "schemaRegistryUrl": "http://r:1"}

    text = printed("--for", client, "--user", "billing-2", resources=RIGHTS, **stack)

    assert re.search(r"group.*\bbilling\b", text)


@pytest.mark.parametrize("is_secured", [False, True])
def test_kafkas_tools_run_in_the_brokers_container(printed, pulumi, is_secured):
    pulumi.knows(docker(CONTAINER, "kafka-dev", "broker"))
    stack = {"bootstrapServers": "a:1", "topics": ["readings"]}
    secured = {"authorities": CA, "resources": RIGHTS}
    asked = ("--user", "billing-2") if is_secured else ()

    lines = printed("--for", "kafka-tools", *asked, **stack, **(secured if is_secured else {})).splitlines()

    assert all(f"kafka-dev:{9192 if is_secured else 9092}" in line for line in lines)
    # A login comes through a pipe: in an argument, other users of the machine would see it.
    assert all(line.startswith("messaging client-config") == is_secured for line in lines)
    assert ("--topic orders" if is_secured else "--topic readings") in lines[-1]
    assert ("--group billing-tools" in lines[-1]) == is_secured, "the application's group stays where it is"


@pytest.mark.parametrize(
    ("language", "setting"),
    [
        ("python", "'socket.timeout.ms': 5000"),
        ("kcat", "socket.timeout.ms=5000"),
        ("java", "request.timeout.ms=5000"),
        ("nodejs", '"socket.timeout.ms": 5000'),
    ],
)
def test_a_short_request_timeout_is_printed(language, setting):
    durable = CliRunner().invoke(app, ["--brokers", CLOSED_ADDRESS, "client-config", "--for", language])

    assert setting in durable.output
    assert "ssl." not in durable.output


@pytest.mark.parametrize(
    ("language", "settings"),
    [
        ("python", ["'acks': 'all'", "'enable.idempotence': True"]),
        ("kcat", ["acks=all", "enable.idempotence=true"]),
        ("java", ["acks=all", "enable.idempotence=true"]),
        ("nodejs", ['"acks": "all"', '"enable.idempotence": true']),
    ],
)
@pytest.mark.parametrize(
    "more", ["", f"  messaging:kafka: {{brokers: '{CLOSED_ADDRESS}'}}\n"], ids=["own", "existing"]
)
def test_development_gets_acks_from_all_replicas_and_idempotence(printed, project, language, settings, more):
    (project.folder / "Pulumi.dev.yaml").write_text(f"config:\n  messaging:environment: dev\n{more}")

    text = printed("--for", language, bootstrapServers=CLOSED_ADDRESS)

    assert [setting for setting in settings if setting not in text] == []


@pytest.mark.parametrize(("login", "mode"), [("sasl.username=me\nsasl.password=word", 0o600), ("", 0o644)])
def test_a_file_that_gets_a_password_is_closed_to_other_users(tmp_path, monkeypatch, login, mode):
    protocol = "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n" if login else ""
    (tmp_path / "client.properties").write_text(f"bootstrap.servers={CLOSED_ADDRESS}\n{protocol}{login}")
    file = tmp_path / "settings"
    with file.open("w") as output:
        file.chmod(0o644)
        monkeypatch.setattr(sys, "stdout", output)
        words = ["--client-config", str(tmp_path / "client.properties"), "client-config", "--for", "env"]
        app(words, standalone_mode=False)

    assert CLOSED_ADDRESS in file.read_text()
    assert file.stat().st_mode & 0o777 == mode


@pytest.mark.parametrize(
    ("language", "patterns"),
    [
        ("python", [r"refresh.interval.ms': 2000", r"'check.crcs': True", r"'client.id': 'billing'"]),
        ("kcat", [r"refresh.interval.ms=2000", r"check.crcs=true", r"client.id=billing"]),
        ("java", [r"metadata.max.age.ms=2000\n", r"check.crcs=true", r"client.id=billing"]),
        ("nodejs", [r'refresh.interval.ms": 2000', r'"check.crcs": true', r'"client.id": "billing"']),
    ],
)
def test_other_clients_get_fresh_metadata_checksums_and_the_services_name(printed, language, patterns):
    text = printed("--for", language, "--user", "billing", bootstrapServers=CLOSED_ADDRESS)

    assert [pattern for pattern in patterns if not re.search(pattern, text)] == []


def test_the_client_id_of_a_second_user_is_its_service_and_reaches_our_clients(printed, project, monkeypatch):
    security = {"messaging:security": {"users": {"billing-2": {"as": "billing"}}}}
    (project.folder / "Pulumi.dev.yaml").write_text(json.dumps({"config": security}))

    text = printed("--for", "env", "--user", "billing-2", bootstrapServers=CLOSED_ADDRESS)

    for name, value in variables(text).items():
        monkeypatch.setenv(name, value)
    assert settings.complete(None, None)[0]["client.id"] == "billing"
    assert settings.complete({"client.id": "own"}, None)[0]["client.id"] == "own"


def test_a_consumers_own_settings_for_metadata_and_checksums_win():
    own = {"topic.metadata.refresh.interval.ms": 60_000, "check.crcs": False}

    chosen = settings.consumer(own, "billing")

    assert chosen.items() >= own.items()
    assert "metadata.max.age.ms" not in chosen, "librdkafka derives it from the interval"


def test_platforms_producer_defaults_to_a_short_timeout_only_if_idempotent():
    assert settings.producer({})["socket.timeout.ms"] == 5000
    assert settings.producer({"socket.timeout.ms": 9000})["socket.timeout.ms"] == 9000
    assert "socket.timeout.ms" not in settings.producer({"enable.idempotence": "false"})


@pytest.mark.parametrize(("client", "times"), [("python", 2), ("nodejs", 2), ("kcat", 1), ("java", 0)])
def test_settings_for_librdkafka_reach_localhost_by_ipv4(printed, client, times):
    outputs = {"bootstrapServers": "localhost:9092", "schemaRegistryUrl": "http://localhost:8081"}

    assert printed("--for", client, **outputs).count("broker.address.family") == times


GIVEN = {"type": "files", "urn": "urn:pulumi:dev::messaging::files::a", "inputs": {GIVEN_EXPIRES: 1}}


def test_kafkas_tools_connect_to_a_name_that_a_given_certificate_has(printed, pulumi):
    pulumi.knows(docker(CONTAINER, "kafka-dev", "broker"))
    stack = {"bootstrapServers": "kafka.example.org:9192", "authorities": CA, "resources": [GIVEN]}

    lines = printed("--for", "kafka-tools", **stack).splitlines()

    assert all("--bootstrap-server kafka.example.org:9192 " in line for line in lines)


@pytest.mark.parametrize("resources", [[GIVEN], []])
def test_addresses_in_the_network_come_with_a_note_on_a_given_certificate(printed, resources):
    network = {"network": "n", "networkBootstrapServers": "kafka-dev:9192", "networkSchemaRegistryUrl": "r"}

    text = printed("--in-network", bootstrapServers="a:1", authorities=CA, resources=resources, **network)

    assert ("security.certificate" in text) == bool(resources)


def test_kafkas_tools_run_on_the_only_named_host(printed, pulumi, project):
    pulumi.knows(docker(CONTAINER, "kafka-dev", "broker"))
    hosts = {"messaging:environment": "dev", "messaging:hosts": {"a": {"docker": "ssh://ops@10.0.0.1"}}}
    (project.folder / "Pulumi.dev.yaml").write_text(json.dumps({"config": hosts}))

    assert printed("--for", "kafka-tools", bootstrapServers="a:1").startswith("docker -H ssh://ops@10.0.0.1 ")
