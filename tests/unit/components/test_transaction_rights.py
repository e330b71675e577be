"""A new producer gets only its own transactional ids, and a deployed one keeps those that it has."""

import pulumi
import pytest

from messaging.components import Client, KafkaPlatform, Stream
from messaging.conventions import tokens
from messaging.conventions.naming import RECOVERING
from messaging.streams import rights
from tests.fakes.pulumi_stack import PulumiStack

OWN = {"security": {"profile": "tls+scram"}}
MTLS = {"security": {"profile": "mtls"}}
EXISTING = {
    "kafka": {
        "brokers": "kafka.example.org:9092",
        "login": "scram-sha-512",
        "user": "platform",
        "rights": True,
    },
    "kafka_password": "secret",
}


@pytest.fixture
def stack(recording_engine, project):
    return PulumiStack()


@pytest.fixture
def warnings(monkeypatch):
    texts = []
    monkeypatch.setattr(pulumi.log, "warn", lambda text, *_: texts.append(text))
    return texts


def deploy(stack, cluster, *services, **args):
    def program():
        logins = {} if cluster is EXISTING else {"services": list(services)}
        kafka = KafkaPlatform("shop", {"environment": "dev"} | cluster | logins | args)
        orders = Stream("orders", platform=kafka, owner="shop", purpose="Orders.")
        for service in services:
            Client(service, platform=kafka, produce=[orders, "invoices-*"])

    stack.up(program)


def deploy_as_earlier_release(stack, cluster, *services):
    def wide(service, _):
        return [rights.AclRule(service, rights.TRANSACTION, service, "Write", rights.PREFIXED)]

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(rights, "_of_producer", wide)
        deploy(stack, cluster, *services)
    for item in stack.state.values():
        if item["type"] == tokens.CERTIFICATES:
            item["outputs"] = {}


def lose_all_but_secrets(stack):
    kept = {tokens.KAFKA_PLATFORM, tokens.CERTIFICATES, tokens.AUTHORITY, tokens.CERTIFICATE, tokens.PASSWORD}
    for urn in [urn for urn, item in stack.state.items() if item["type"] not in kept]:
        stack.delete(stack.state.pop(urn) | {"retained": False})


def ids(stack):
    return {
        name + "*" * (pattern == "Prefixed")
        for _, operation, kind, name, pattern in stack.of_kind("Acl")
        if (operation, kind) == ("Write", "TransactionalID")
    }


@pytest.mark.parametrize("cluster", [OWN, EXISTING])
def test_new_producers_cannot_use_each_others_ids(stack, warnings, cluster):
    for _ in range(2):
        deploy(stack, cluster, "billing", "billing2")
        assert ids(stack) == {"billing", "billing-*", "billing2", "billing2-*"}
    assert not warnings


@pytest.mark.parametrize("cluster", [OWN, EXISTING])
def test_a_deployed_producer_keeps_its_ids_until_the_advised_override(stack, warnings, cluster):
    deploy_as_earlier_release(stack, cluster, "billing")

    deploy(stack, cluster, "billing", "billing2")
    assert ids(stack) == {"billing*", "billing2", "billing2-*"}
    (warning,) = warnings
    assert "billing can abort the transactions of billing2" in warning

    change = warning.partition("{'")[2].partition("'")[0]
    deploy(
        stack, cluster, "billing", "billing2", overrides={change: {"reason": "unused", "approved_by": "Ada"}}
    )
    assert ids(stack) == {"billing", "billing-*", "billing2", "billing2-*"}
    assert warnings == [warning]


@pytest.mark.parametrize("cluster", [OWN, MTLS])
def test_lost_acls_come_back_as_they_were(stack, monkeypatch, cluster):
    deploy_as_earlier_release(stack, cluster, "old")

    for _ in range(2):
        lose_all_but_secrets(stack)
        deploy(stack, cluster, "old", "new")
        assert ids(stack) == {"old*", "new", "new-*"}
        monkeypatch.setenv(RECOVERING, "yes")


def test_a_recovery_without_state_and_secrets_takes_no_ids_away(stack, monkeypatch):
    monkeypatch.setenv(RECOVERING, "yes")
    deploy(stack, OWN, "billing")
    monkeypatch.delenv(RECOVERING)
    deploy(stack, OWN, "billing")

    assert ids(stack) == {"billing*"}


def test_a_name_that_extends_another_with_a_dash_gets_a_warning_while_it_is_new(stack, warnings):
    for _ in range(2):
        deploy(stack, EXISTING, "billing-eu", "billing")

    (warning,) = warnings
    assert "billing can abort the transactions of billing-eu" in warning
