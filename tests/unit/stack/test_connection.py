"""Connections to a stack's own cluster, and to an existing one."""

import socket
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml
from typer.testing import CliRunner

from messaging.cli.consent import Consent
from messaging.cli.main import app
from messaging.cli.topics import _confirm_change
from messaging.errors import CommandError, MessagingError
from messaging.security.credentials import PasswordAccount
from messaging.stack import Stack, pulumi_cli

SECTION = {"brokers": "b-1.example.org:9096", "login": "scram-sha-512", "user": "platform"}


@pytest.fixture
def stack(project, monkeypatch):
    """Writes the file of a stack that is not deployed yet. Pulumi's secrets all have the same value."""
    monkeypatch.setenv("PULUMI_BACKEND_URL", project.folder.as_uri())
    passwords = {f"{name}Password": "of pulumi" for name in ("kafka", "schemaRegistry")}
    monkeypatch.setattr(pulumi_cli, "configuration", lambda *_: passwords)
    state = project.folder / ".pulumi" / "stacks" / "messaging" / "dev.json"
    state.parent.mkdir(parents=True)
    state.write_text('{"checkpoint": {"latest": {}}}')

    def write(registry=None, **section):
        values = {"messaging:environment": "dev", "messaging:kafka": SECTION | section}
        values["messaging:schemaRegistry"] = {"url": "https://registry.example.org", "user": "KEY"} | (
            registry or {}
        )
        (project.folder / "Pulumi.dev.yaml").write_text(yaml.safe_dump({"config": values}))

    write()
    return write


def platform():
    return Stack(Path.cwd(), "dev").platform


def test_login_comes_from_the_stack_file_unless_the_environment_has_the_same_user(stack, monkeypatch):
    access = platform()

    assert (access.brokers, access.is_existing) == ("b-1.example.org:9096", True)
    expected = PasswordAccount(mechanism="SCRAM-SHA-512", user="platform", password="of pulumi")
    assert access.login.account == expected

    monkeypatch.setenv("KAFKA_SASL_USERNAME", "platform")
    monkeypatch.setenv("KAFKA_SASL_PASSWORD", "of the shell")
    assert platform().login.account.password == "of the shell"
    monkeypatch.setenv("KAFKA_SASL_USERNAME", "somebody")
    assert platform().login.account.password == "of pulumi"


@pytest.mark.parametrize("url", [None, 8081, "registry:8081"])
def test_a_registry_without_an_address_is_refused(stack, url):
    stack({"url": url})

    with pytest.raises(CommandError, match=r"schemaRegistry\.url is"):
        platform()


def test_empty_brokers_are_refused_and_the_key_is_named(stack):
    stack(brokers=None)

    with pytest.raises(CommandError, match=r"kafka\.brokers is empty"):
        platform()


def test_all_errors_in_the_kafka_section_are_reported_together(stack):
    stack(authority="missing.pem", login="kerberos")

    with pytest.raises(CommandError) as refused:
        platform()

    assert "kafka.authority" in str(refused.value)
    assert "kafka.login" in str(refused.value)


@pytest.mark.parametrize(
    "command", ["stop", "start", "repair", "logs", "reclaim", "rebalance", "upgrade-metadata"]
)
def test_broker_commands_are_refused_on_an_existing_cluster(stack, command):
    result = CliRunner().invoke(app, [command])

    assert result.exit_code == 1
    assert "somebody else" in str(result.exception)


def test_applications_get_no_secret_of_the_platform(stack):
    printed = CliRunner().invoke(app, ["client-config", "--for", "env", "--user", "billing"]).output

    assert "KAFKA_SASL_USERNAME='billing'" in printed
    assert "of pulumi" not in printed


@pytest.mark.parametrize("client", ["env", "python", "java", "nodejs"])
def test_client_config_includes_the_cas_of_both_registry_and_kafka(stack, project, client):
    for name, text in {"ca.pem": "ofKafka", "registry.pem": "ofTheRegistry"}.items():
        pem = f"-----BEGIN CERTIFICATE-----\n{text}\n-----END CERTIFICATE-----\n"
        (project.folder / name).write_text(pem)
    stack(authority="ca.pem", registry={"authority": "registry.pem"})

    printed = CliRunner().invoke(app, ["client-config", "--for", client]).output

    assert printed.count("ofTheRegistry") == 1
    assert "ofKafka" in printed


@pytest.fixture
def listener():
    """A port that is bound, but not listened on."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield bound


@pytest.fixture
def deployed(project, listener):
    """A stack whose only broker is at that port."""
    stack = Stack(project.folder, "dev")
    stack.outputs = {"bootstrapServers": f"127.0.0.1:{listener.getsockname()[1]}"}
    return stack


def test_connect_advises_messaging_start_if_nothing_listens(deployed):
    with pytest.raises(CommandError, match="messaging start --stack dev"):
        deployed.connect()


def test_connect_accepts_a_broker_that_listens_but_does_not_answer_yet(deployed, listener):
    listener.listen()

    assert deployed.connect().cluster.client["bootstrap.servers"] == deployed.outputs["bootstrapServers"]


def test_a_topic_that_the_stack_has_not_created_changes_only_after_a_confirmation(stack):
    existing = SimpleNamespace(platform=replace(platform(), topics=("orders",)))

    _confirm_change(existing, "orders", "", Consent(dry_run=False, yes=False))
    _confirm_change(existing, "payments", "", Consent(dry_run=False, yes=True))
    with pytest.raises(MessagingError, match="--yes"):
        _confirm_change(existing, "payments", "", Consent(dry_run=False, yes=False))
