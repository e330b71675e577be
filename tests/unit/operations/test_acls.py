"""How the users and ACLs of a cluster compare with a stack's, and where Kafka's tools connect."""

import pytest

from messaging.errors import CommandError
from messaging.kafka.access import Acl
from messaging.operations import acls, kafka_tools

CREDENTIAL = {"type": "kafka:index/userScramCredential:UserScramCredential", "inputs": {"username": "lost"}}


def reads(user, topic):
    fixed = {"type": "Topic", "operation": "Read", "permission": "Allow", "host": "*", "is_prefix": False}
    return Acl(principal=f"User:{user}", name=topic, **fixed)


def test_comparing_lists_a_password_without_acls_and_one_that_is_gone():
    rights = acls.compare(set(), {"idle"}, [CREDENTIAL])

    assert [(right.user, right.status) for right in rights] == [("idle", "undeclared"), ("lost", "missing")]


def test_comparing_reports_no_missing_password_if_the_cluster_hides_its_users():
    assert acls.compare(set(), None, [CREDENTIAL]) == []


def test_selecting_a_user_includes_what_all_users_may_do():
    rights = acls.compare({reads("*", "news"), reads("a", "orders"), reads("b", "bills")}, None, None)

    chosen = acls.select(rights, user="User:a", topic="", group="")

    assert [right.acl.name for right in chosen] == ["news", "orders"]


@pytest.mark.parametrize(("listener", "port", "login"), [("INTERNAL", 29093, False), ("PEERS", 29193, True)])
def test_a_tool_during_a_transition_uses_the_listener_that_the_brokers_use(listener, port, login):
    variables = {
        "KAFKA_INTER_BROKER_LISTENER_NAME": listener,
        "KAFKA_LISTENERS": "INTERNAL://0.0.0.0:29093,PEERS://0.0.0.0:29193",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "INTERNAL:PLAINTEXT,PEERS:SSL",
    }

    call = kafka_tools.call_in("kafka-2", variables, "kafka-topics", ())

    assert (call.command[-1], call.needs_login) == (f"localhost:{port}", login)


@pytest.mark.parametrize(
    ("line", "words"),
    [("kafka-storage format", "none of"), ("kafka-acls.sh --bootstrap-server=x", "leave out")],
)
def test_a_tool_that_is_unknown_or_given_an_address_is_refused(line, words):
    tool, *arguments = line.split()

    with pytest.raises(CommandError, match=words):
        kafka_tools.checked_name(tool, arguments)


def test_a_tool_that_deletes_a_topic_named_like_a_reading_verb_counts_as_a_change():
    assert not kafka_tools.only_reads("kafka-topics", ["--delete", "--topic", "list"])
    assert not kafka_tools.only_reads("kafka-topics", ["list", "--delete", "--topic", "orders"])
    assert kafka_tools.only_reads("kafka-transactions", ["list"])


def test_super_users_come_from_the_brokers_variables():
    inputs = {"envs": ["KAFKA_SUPER_USERS=User:kafka-node"]}

    assert acls.super_users([{"type": "docker:index/container:Container", "inputs": inputs}]) == [
        "kafka-node"
    ]
