"""After each generated refactoring, Kafka has exactly what is declared, or the update has deleted nothing."""

import random
from functools import partial

import pulumi
import pytest

from messaging.components.moves import tracker
from messaging.components.moves.spare_names import SpareNames
from messaging.components.moves.tracker import QUIET_SECONDS
from messaging.conventions import tokens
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
pytestmark = pytest.mark.timeout(300)
STEPS = 9
"""Enough for each kind of edit to come up twice."""
KAFKA_OBJECTS = (tokens.TOPIC, tokens.ACL, tokens.QUOTA)
UNRELATED = ("Bucket", "ForeignTopic")


@pytest.fixture(autouse=True)
def without_waits(monkeypatch):
    """Only the remote component's ACL is edited in place, and no other resource declares that."""
    monkeypatch.setattr(tracker, "QUIET_SECONDS", 0)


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


def lasting(stack, *layouts):
    """The existing objects that each of these layouts declares, each with the number of its creation."""
    declared = [refactorings.declared(layout) for layout in layouts]

    def is_declared(content, names):
        if content[0] == "Acl":
            return (content[1][5:], f"{content[4]}*") in names["acls"]
        return content[1] in names.get(f"{content[0].lower()}s", [content[1]]) and content[0] not in UNRELATED

    objects = stack.objects.items()
    return {item for item in objects if all(is_declared(item[0], names) for names in declared)}


def unrelated(stack):
    """The URNs of the resources that have nothing to do with the platform, and what became of them."""
    urns = {urn for urn, item in stack.state.items() if item["content"] and item["content"][0] in UNRELATED}
    return urns, sorted(operation for operation in stack.operations if operation[1][0] in UNRELATED)


def up(stack, layout, **options):
    stack.up(partial(refactored_program.run, layout), **options)


def begin(kind, seed):
    stack = PulumiStack()
    stack.remote_components[refactored_program.REMOTE] = refactored_program.remote_children
    generator = refactorings.Refactorings(f"{kind} {seed}", "other.example.org:9092", has_foreign_topics=True)
    layout = refactorings.first_layout(ARGUMENTS[kind], "lab.")
    up(stack, layout)
    return stack, generator, layout


def confirmed(before, after):
    return after | {"deleted": sorted(before["streams"].keys() - after["streams"].keys())}


@pytest.mark.usefixtures("recording_engine", "project")
@pytest.mark.parametrize("seed", seeds.chosen(0))
@pytest.mark.parametrize("kind", ARGUMENTS)
def test_a_sequence_of_refactorings_loses_nothing(kind, seed):
    stack, generator, layout = begin(kind, seed)
    without_library = PulumiStack()
    up(without_library, layout | {"platform": False})

    for _ in range(STEPS):
        edited, edits = generator.step(layout)
        kept = lasting(stack, layout, edited)
        if refactorings.must_be_refused(layout, edited):
            with pytest.raises(pulumi.RunError, match="`deleted`"):
                stack.preview(partial(refactored_program.run, edited))
        layout = confirmed(layout, edited)
        shown = stack.preview(partial(refactored_program.run, layout))
        up(stack, layout)
        up(without_library, layout | {"platform": False})

        assert in_kafka(stack) == refactorings.declared(layout), edits
        assert kept <= stack.objects.items(), edits
        assert {*stack.operations} == {*shown}, edits
        assert unrelated(stack) == unrelated(without_library), edits

    up(stack, layout)
    assert stack.operations == []


@pytest.mark.usefixtures("recording_engine", "project")
@pytest.mark.parametrize("seed", seeds.chosen(0))
@pytest.mark.parametrize("kind", ["own", "existing"])
@pytest.mark.parametrize("hindrance", ["no spare names", "targets", "no consent"])
def test_a_hindered_update_ends_right_or_is_refused(monkeypatch, hindrance, kind, seed):
    stack, generator, layout = begin(kind, seed)
    choices = random.Random(seed)  # noqa: S311 - no secrets

    for _ in range(STEPS):
        edited, edits = generator.step(layout)
        allowed = confirmed(layout, edited)
        kept = lasting(stack, layout) if hindrance == "no consent" else lasting(stack, layout, edited)
        if hindrance == "no consent" and refactorings.must_be_refused(layout, edited):
            with pytest.raises(pulumi.RunError, match="`deleted`"):
                up(stack, edited)
            assert {item for item in kept if item[0][0] == "Topic"} <= stack.objects.items(), edits
        elif hindrance == "targets":
            objects = sorted(urn for urn, item in stack.state.items() if item["type"] in KAFKA_OBJECTS)
            up_or_refusal(stack, allowed, targets=choices.sample(objects, len(objects) // 2))
            assert kept <= stack.objects.items(), edits
        elif hindrance == "no spare names":
            with monkeypatch.context() as patch:
                patch.setattr(SpareNames, "start", lambda _: None)
                patch.setattr(tracker, "QUIET_SECONDS", QUIET_SECONDS)
                if up_or_refusal(stack, allowed):
                    assert in_kafka(stack) == refactorings.declared(allowed), edits
            assert kept <= stack.objects.items(), edits
        kept = lasting(stack, layout, edited)
        layout = allowed
        up(stack, layout)

        assert in_kafka(stack) == refactorings.declared(layout), edits
        assert kept <= stack.objects.items(), edits


def up_or_refusal(stack, layout, **options):
    """Returns whether the update has passed."""
    try:
        up(stack, layout, **options)
    except pulumi.RunError:
        return False
    return True
