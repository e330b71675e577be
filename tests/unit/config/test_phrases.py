"""Messages spell keys for a stack's file or for a component, and leave users' values as given."""

import pulumi
import pytest

from messaging.cluster.findings import Finding
from messaging.components.dynamic import identity, provider
from messaging.components.dynamic.provider import EmptyProvider, Refusal
from messaging.components.platform_arguments import errors_of
from messaging.config import settings
from messaging.config.sources import ArgumentSources
from messaging.streams import rights
from messaging.streams.arguments import read_stream
from messaging.texts.phrases import CATALOGUE_FILE, for_any_program, for_stream, phrase, stack_key

SCHEMA = '{"type": "record", "name": "R", "fields": [{"name": "id", "type": "string"}]}'


def test_platform_fault_respells_the_key_but_not_a_value_that_looks_like_one(tmp_path):
    values = {"environment": "dev", "cluster": {"nodes": {"1": {"advertisedHost": "portOffset.example"}}}}

    with pytest.raises(settings.SettingsError) as error:
        settings.read(ArgumentSources("KafkaPlatform 'p'", values, tmp_path, []))

    assert "cluster.nodes.1.advertised_host is portOffset.example, but" in str(error.value)
    assert "Set listeners.bind_address to" in str(error.value)


def test_platform_error_keeps_a_user_name_that_looks_like_a_key():
    expected = r"'p': security\.users has users .*: kafkaUi \(as app\).* `services` names nobody$"

    with pytest.raises(pulumi.RunError, match=expected), errors_of("p"):
        rights.users([], {"kafkaUi": "app"})


def test_stream_fault_respells_the_key_but_not_a_field_that_looks_like_one():
    mqtt = {"topic": "devices/{id}", "arrival_time": "deadLetters"}
    args = {"owner": "a", "purpose": "b", "value": SCHEMA, "mqtt": mqtt, "dead_letters": {"queues": "none"}}

    _, faults = read_stream("readings", args)

    assert faults == [
        "mqtt.topic needs a dead letter queue for bad payloads, but dead_letters.queues is none",
        "mqtt.arrival_time names deadLetters, which is not a field of the value. It has: id",
    ]


def test_override_for_a_stream_keeps_a_topic_name_that_looks_like_a_key():
    (refusal,) = identity.overridable_refusals([("approvedBy replicas 3 -> 2", "it shrinks")], {})

    assert for_stream(refusal).endswith(
        "the platform's argument overrides, {'approvedBy replicas 3 -> 2': {reason: ..., approved_by: ...}}"
    )


def test_accepted_override_shows_its_reason_as_given(monkeypatch, capsys):
    monkeypatch.setattr(provider, "stack_name", lambda: "prod")

    assert not list(identity.overridable_refusals([("change", "")], {"change": "`pulumi up` failed"}))
    assert capsys.readouterr().out.endswith("because `pulumi up` failed\n")


def test_refusal_of_a_provider_adds_the_arguments_that_a_finding_names():
    advice = phrase("Raise ", stack_key("cluster.readyTimeout"), " or edit ", CATALOGUE_FILE)

    class Refusing(EmptyProvider):
        def apply(self, _olds, _news):
            raise Refusal(Finding(kind="slow", subject="kafka-1", cause="it is slow", advice=advice).text)

    with pytest.raises(Refusal) as error:
        Refusing().update("", {}, {})

    assert str(error.value) == (
        "it is slow. Raise messaging:cluster.readyTimeout or edit schemas/streams.yaml (With KafkaPlatform, "
        "use the argument cluster.ready_timeout. With Stream, change its arguments)"
    )


def test_text_that_only_looks_like_a_key_gets_no_note():
    message = "cannot pull example/messaging:kafka"

    assert for_any_program(message) == message
