"""After each generated refactoring, Kafka has exactly what is declared, or the update has deleted nothing."""

from functools import partial

import pulumi
import pytest

from messaging.security import team_access
from tests.fakes.pulumi_stack import PulumiStack
from tests.support import refactored_program, refactorings, seeds

ARGUMENTS = {
    "own": {
        "environment": "dev",
        "instance": "shop",
        "security": {"profile": "tls+scram"},
        "services": refactorings.SERVICES,
    },
    "existing": {
        "environment": "dev",
        "kafka": {"brokers": "kafka.example.org:9092", "login": "plain", "user": "deployer", "rights": True},
        "kafka_password": "of this test",
        "schema_registry": {"url": "https://registry.example.org"},
    },
    "team": {
        "access": team_access.stand_in("kafka.example.org:9092")
        | {"team": "lab", "version": team_access.VERSION}
    },
}
STEPS = 8


def in_kafka(stack):
    return {
        "topics": {name for (name,) in stack.of_kind("Topic")},
        "subjects": {name for (name,) in stack.of_kind("Subject")},
        "quotas": {name for (name,) in stack.of_kind("Quota")},
        "acls": {
            (user[5:], f"{name}*")
            for user, _, kind, name, _ in stack.of_kind("Acl")
            if kind == "Topic" and user[5:] in refactorings.SERVICES
        },
    }


@pytest.mark.usefixtures("recording_engine", "project")
@pytest.mark.parametrize("seed", seeds.chosen(*range(4)))
@pytest.mark.parametrize("kind", ARGUMENTS)
def test_a_sequence_of_refactorings_loses_nothing(kind, seed):
    stack = PulumiStack()
    generator = refactorings.Refactorings(f"{kind} {seed}")
    layout = refactorings.first_layout(ARGUMENTS[kind], "lab.")
    stack.up(partial(refactored_program.declare, layout))

    for _ in range(STEPS):
        before = dict(stack.objects)
        edited, edits = generator.step(layout)
        if refactorings.must_be_refused(layout, edited):
            with pytest.raises(pulumi.RunError, match="`deleted`"):
                stack.up(partial(refactored_program.declare, edited))
            assert before.items() <= stack.objects.items(), edits
            edited["deleted"] = sorted(layout["streams"].keys() - edited["streams"].keys())
        layout = edited
        stack.up(partial(refactored_program.declare, layout))

        assert in_kafka(stack) == refactorings.declared(layout), edits
        deleted = {content for operation, content in stack.operations if operation == "delete"}
        assert {content[0] for content in deleted} <= {"Topic", "Subject", "Quota", "Acl"}, edits
        assert deleted.isdisjoint(item["content"] for item in stack.state.values()), edits

    stack.up(partial(refactored_program.declare, layout))
    assert stack.operations == []
