"""Authentication, authorization and certificate rotation on a secured development platform."""

import json
import subprocess
import sys

import pytest
import yaml
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

from messaging.security import certificates
from messaging.security.certificates import Pair
from messaging.security.credentials import Credentials
from messaging.security.http import session
from tests.support import applications, harness
from tests.support.applications import settings, written
from tests.support.course import build_node_client

OWN = "ssl.certificate.pem"
STREAM = "sensor-data"
QUEUE = "sensor-data.dlq.poison"
STRANGER = certificates.authority("stranger", days=9)


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    with harness.new_workspace(
        tmp_path_factory.mktemp("secured"),
        environment={"PULUMI_OPTION_POLICY_PACK": ""},
    ) as workspace:
        workspace.configure("security.profile", "tls+scram")
        workspace.up("--skip-preview")
        yield workspace


def assert_turned_away(client, reason):
    """Asserts that the client gets an error with this reason, and that its record is not delivered."""
    errors = []
    results = []
    producer = Producer(client | {"error_cb": lambda error: errors.append(error.str())})
    producer.produce(STREAM, b"21.5", on_delivery=lambda error, _: results.append(error))

    def has_error():
        producer.poll(0)
        assert reason in " ".join(errors), errors
        return True

    harness.wait_for(has_error, f"the error {reason!r}", 30)
    producer.purge()
    producer.flush(15)
    assert [error.code() for error in results] == [KafkaError._PURGE_QUEUE]


def read(client, group, topic=STREAM):
    """The first record of a topic."""
    reader = {name: value for name, value in client.items() if name.startswith(("bootstrap", "s", "log"))}
    consumer = Consumer(reader | {"group.id": group, "auto.offset.reset": "earliest"})
    try:
        consumer.subscribe([topic])
        message = consumer.poll(30)
        if message.error():
            raise KafkaException(message.error())
        return message.value()
    finally:
        consumer.close()


def _signer(platform, client):
    """The authority that signed a client's certificate."""
    state = platform.pulumi("stack", "export", "--show-secrets").json()["deployment"]
    for resource in state["resources"]:
        if resource["type"].endswith(":Authority"):
            outputs = resource["outputs"]
            if certificates.is_signed_by(client[OWN], outputs["certificate"]):
                return Pair(certificate=outputs["certificate"], key=json.loads(outputs["key"]["plaintext"]))
    raise LookupError


def test_a_service_has_only_the_rights_that_the_catalogue_grants(secured):
    gateway = settings(secured, "sensor-gateway")
    alerting = settings(secured, "alerting")

    assert written(gateway) == (None, "")
    assert read(alerting, "alerting-1") == b"21.5"
    assert written(alerting, QUEUE)[0] is None
    support = settings(secured, "support")
    assert read(support, "support", QUEUE) == b"21.5"
    assert [written(support, topic)[0] for topic in (QUEUE, STREAM)] == [None, None]

    for client, topic in ((alerting, STREAM), (gateway, "metrics"), (gateway, QUEUE)):
        assert written(client, topic)[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
    for client, group in ((gateway, "sensor-gateway"), (alerting, "another")):
        with pytest.raises(KafkaException, match=r"(?i)authorization failed"):
            read(client, group)
    admin = AdminClient(gateway)
    (created,) = admin.create_topics([NewTopic("mine", 1, 1)]).values()
    with pytest.raises(KafkaException, match=r"(?i)authorization failed"):
        created.result(20)


def test_a_wrong_password_user_or_authority_and_plaintext_are_refused(secured):
    gateway = settings(secured, "sensor-gateway")
    ask = "openssl req -x509 -newkey rsa:2048 -nodes -keyout /dev/null -subj /CN=other"
    foreign = subprocess.run(ask.split(), check=True, capture_output=True, text=True).stdout

    assert_turned_away(gateway | {"sasl.password": "guessed-by-somebody"}, "Authentication failed")
    assert_turned_away(gateway | {"sasl.username": "stranger"}, "Authentication failed")
    assert_turned_away(gateway | {"ssl.ca.pem": foreign}, "certificate verify failed")
    assert written({"bootstrap.servers": gateway["bootstrap.servers"], "log_level": 0})[0] is not None


@harness.needs("node", "npm")
@pytest.mark.parametrize("client", ["java", "nodejs"])  # `settings` covers the Python client
def test_each_client_logs_in_with_its_password_and_reports_a_wrong_one(secured, tmp_path, client):
    command = ("messaging", "client-config", "--user", "sensor-gateway", "--for", client)
    printed = secured.command(*command).out
    image = secured.container("kafka-dev").attrs["Config"]["Image"]
    logins = secured.pulumi("stack", "output", "logins", "--show-secrets", "--json").json()
    wrong = printed.replace(logins["sensor-gateway"]["password"], "guessed-by-somebody")

    output = applications.write(client, printed, STREAM, tmp_path, image)

    assert f"from {client}" in secured.command("messaging", "topic", "consume", STREAM, "--tail", "9").out, (
        output
    )
    assert "authentication failed" in applications.write(client, wrong, STREAM, tmp_path, image).lower()


def complaints(platform):
    """The errors of the platform's two clients when they write with settings from the environment."""
    build_node_client()
    printed = platform.command("messaging", "client-config", "--for", "env", "--user", "sensor-gateway").out
    reading = {"sensor_id": "s1", "timestamp": 1, "value": 21.5, "unit": "celsius"}
    outputs = [
        applications.write_reading(language, printed, STREAM, reading) for language in ("python", "node")
    ]
    return [text for text in outputs if not text.strip().isdigit()]


@harness.needs("node", "npm")
def test_both_clients_log_in_with_settings_from_the_environment(secured):
    assert complaints(secured) == []


@harness.needs("node", "npm")
@pytest.mark.parametrize(
    "program", [(sys.executable, "table.py"), ("node", "table.js")], ids=["python", "node"]
)
def test_a_table_needs_only_the_right_to_consume(secured, program):
    build_node_client()
    printed = secured.command("messaging", "client-config", "--for", "env", "--user", "alerting").out
    done = subprocess.run(
        ["sh", "-euc", f'{printed}\nexec "$@"', "sh", *program],
        input=f'["open", "{STREAM}", {{}}]\n["wait"]\n["close"]\n',
        cwd=harness.ROOT / "tests" / "applications",
        capture_output=True,
        text=True,
        timeout=100,
        check=False,
    )

    assert [json.loads(line) for line in done.stdout.splitlines()] == [{"result": None}] * 3, done.stderr


def test_kafkas_own_tools_log_in_as_printed(secured):
    assert written(settings(secured, "sensor-gateway"))[0] is None
    printed = secured.command("messaging", "client-config", "--for", "kafka-tools", "--user", "alerting")
    topics, _, records = printed.out.splitlines()

    assert STREAM in secured.shell(topics).out.split()
    read_one = records.replace("--max-messages 5 --timeout-ms 20000", "--max-messages 1 --timeout-ms 90000")
    assert "Processed a total of 1 messages" in secured.shell(f"{read_one} >/dev/null").err


def test_the_broker_refuses_tls_1_1(secured):
    address = settings(secured, "sensor-gateway")["bootstrap.servers"]
    old = f"openssl s_client -connect {address} -tls1_1 -cipher DEFAULT@SECLEVEL=0"

    handshake = subprocess.run(old.split(), input="", capture_output=True, text=True, check=False)

    assert "alert protocol version" in handshake.stderr


def test_commands_and_services_work_on_a_secured_platform(secured):
    health = secured.command("messaging", "health").out
    assert "healthy" in health
    assert "certificates" in health
    assert STREAM in secured.command("messaging", "topic", "list").out
    assert secured.container("kafka-ui-dev").attrs["State"]["Running"]
    secured.pulumi("preview", "--expect-no-changes")


def test_the_consoles_user_may_see_disk_sizes_and_the_active_controller(secured):
    secured.use_console()
    outputs = secured.pulumi("stack", "output", "--json", "--show-secrets").json()
    address = f"{outputs['uiUrl']}/api/clusters/{secured.name('iot-platform-dev')}"

    def shows_both():
        with session(Credentials(trust=outputs["authorities"])) as client:
            page = client.get(address, auth=("operator", outputs["operatorPassword"]), timeout=30).json()
        return page["sizes"]["total"] and page["active_controller"] == 1

    harness.wait_for(shows_both, "disk sizes and the active controller")


def test_rotating_the_authority_takes_three_steps_and_no_restart(secured):
    before = secured.container("kafka-dev").attrs["State"]["StartedAt"]
    old = settings(secured, "sensor-gateway")
    file = secured.root / "Pulumi.dev.yaml"

    def trust(*authorities):
        config = yaml.safe_load(file.read_text())
        config["config"]["messaging:security"]["authorities"] = list(authorities)
        file.write_text(yaml.safe_dump(config))

    trust("second")
    assert "step by step" in secured.pulumi("preview", check=False).text
    for step in (("first", "second"), ("second", "first"), ("second",)):
        trust(*step)
        secured.up("--skip-preview")
        assert written(settings(secured, "sensor-gateway")) == (None, ""), step

    assert_turned_away(old, "certificate verify failed")
    assert secured.container("kafka-dev").attrs["State"]["StartedAt"] == before


def test_no_secret_is_in_the_state_docker_inspect_logs_or_outputs(secured):
    logins = secured.pulumi("stack", "output", "logins", "--show-secrets", "--json").json()
    passwords = [login["password"] for login in logins.values()]
    shown = [
        (secured.root / ".pulumi" / "stacks" / "messaging" / "dev.json").read_text(),
        *(json.dumps(secured.container(name).attrs) for name in ("kafka-dev", "schema-registry-dev")),
        secured.container("kafka-dev").logs().decode(errors="replace"),
        secured.pulumi("stack", "output").text,
    ]

    assert passwords
    assert not [secret for secret in ("PRIVATE KEY", *passwords) if any(secret in text for text in shown)]


@harness.needs("kcat", "node", "npm")
def test_mtls_admits_only_valid_client_certificates(secured, tmp_path):
    secured.configure("security.profile", "mtls")
    secured.up("--skip-preview")

    gateway = settings(secured, "sensor-gateway")

    assert written(gateway) == (None, "")
    assert complaints(secured) == []
    assert written(gateway, "metrics")[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
    anonymous = {name: value for name, value in gateway.items() if name not in ("ssl.key.pem", OWN)}
    assert_turned_away(anonymous, "certificate required")
    ended = (_signer(secured, gateway), 0, "unknown")
    foreign = (STRANGER, 9, "required")
    for signer, days, reason in (ended, foreign):
        own = certificates.issue(signer, "sensor-gateway", (), days)
        assert_turned_away(gateway | {OWN: own.certificate, "ssl.key.pem": own.key}, f"certificate {reason}")
    image = secured.container("kafka-dev").attrs["Config"]["Image"]
    for client in ("java", "nodejs", "kcat"):
        printed = secured.command("messaging", "client-config", "--user", "sensor-gateway", "--for", client)
        output = applications.write(client, printed.out, STREAM, tmp_path, image)
        consumed = secured.command("messaging", "topic", "consume", STREAM, "--tail", "9").out
        assert f"from {client}" in consumed, output


def test_disabling_security_admits_plaintext_clients_again(secured):
    secured.configure("security.profile", "none")
    secured.up("--skip-preview")

    assert written({"bootstrap.servers": f"localhost:{secured.port(9092)}", "log_level": 0}) == (None, "")
    secured.pulumi("preview", "--expect-no-changes")
