"""What is read of a state, and when nobody may decide by it."""

import json

import pytest

from messaging.errors import CommandError
from messaging.stack import Stack, state
from tests.fakes.pulumi_cli import CONTAINER, TOPIC, VOLUME, docker, resource


def test_docker_objects_are_known_those_of_a_run_that_died_included(pulumi):
    looked_up = {"type": "docker:index/network:Network", "urn": "urn:net", "outputs": {"name": "net"}}
    pulumi.knows(
        docker(CONTAINER, "kafka-dev", "broker"),
        looked_up,
        resource(TOPIC, "readings"),
        pending=(resource(VOLUME, "data"),),
    )

    found = state.read("dev")

    assert [(one.kind, one.name, one.role) for one in found.objects] == [
        ("container", "kafka-dev", "broker"),
        ("network", "net", ""),
        ("volume", "data", ""),
    ]
    assert found.declared.topics == {"readings": 1}
    assert found.knows("volume", "data")


def test_a_stack_that_is_not_there_knows_nothing_and_its_place_is_named(pulumi, project):
    found = Stack(project.folder, "dev").read_unlocked()

    assert (found.there, found.objects) == (False, ())
    assert found.place == str(project.folder / ".pulumi" / "stacks" / "messaging" / "dev.json")


def test_whatever_else_goes_wrong_is_no_empty_state_and_told_without_secrets(pulumi, project):
    pulumi.refuses("error: s3://key:word@bucket does not answer")

    with pytest.raises(CommandError) as refused:
        Stack(project.folder, "dev").read_unlocked()

    assert str(refused.value) == (
        "`pulumi stack export` ended with code 1:\nerror: s3://***@bucket does not answer"
    )


def test_a_stack_that_a_run_holds_is_refused(pulumi, project):
    pulumi.knows()
    locks = project.folder / ".pulumi" / "locks" / "organization" / "messaging"
    for stack in ("prod", "dev"):
        Stack(project.folder, "dev").read_unlocked()
        (locks / stack).mkdir(parents=True)
        (locks / stack / "5e0e.json").touch()

    with pytest.raises(CommandError, match=r"`pulumi cancel --stack dev` frees .*/dev/5e0e\.json"):
        Stack(project.folder, "dev").read_unlocked()


def test_what_a_killed_run_began_is_no_lock(pulumi, project):
    pulumi.keeps_states_in("s3://states?region=here")
    pulumi.knows(pending=(resource(VOLUME, "data"),))

    assert Stack(project.folder, "dev").read_unlocked().place == "s3://states?***"


@pytest.mark.parametrize(
    ("answer", "expected"),
    [
        (
            "error: the stack is currently locked\n  s3://b/1.json: created by ci@runner (pid 7)",
            r"pulumi cancel --stack dev.*ci@runner \(pid 7\)",
        ),
        ("error: postgres://user:word@db denies writing", r"cannot tell whether .*postgres://\*\*\*@db"),
    ],
)
def test_a_lock_in_a_database_or_bucket_is_refused_and_so_is_no_answer(pulumi, project, answer, expected):
    pulumi.keeps_states_in("s3://states")
    pulumi.knows()
    pulumi.answers_a_rename(answer)

    with pytest.raises(CommandError, match=expected):
        Stack(project.folder, "dev").read_unlocked()


def test_pulumi_cloud_is_asked_for_an_update_of_this_very_stack(pulumi, project):
    pulumi.keeps_states_in("https://pulumi.example.org/team")
    pulumi.knows()
    stacks = [{"current": True, "updateInProgress": False}, {"current": False, "updateInProgress": True}]
    (pulumi.folder / "stacks").write_text(json.dumps(stacks))
    assert Stack(project.folder, "team/messaging/dev").read_unlocked().there

    (pulumi.folder / "stacks").write_text(json.dumps([{"current": True, "updateInProgress": True}]))
    with pytest.raises(CommandError, match="pulumi cancel --stack team/messaging/dev"):
        Stack(project.folder, "team/messaging/dev").read_unlocked()
