"""The command line as people meet it: one message for a mistake, no traceback, JSON for machines."""

import json
import os
import subprocess
import sys
from contextlib import nullcontext
from pathlib import Path

import pytest
from typer.testing import CliRunner

from messaging.cli import main
from messaging.errors import CommandError
from messaging.stack import engines
from tests.fakes.docker_containers import STOPPED
from tests.fakes.pulumi_cli import CONTAINER, docker, resource

MESSAGING = Path(sys.executable).with_name("messaging")


@pytest.mark.parametrize(
    ("stack", "reason"), [("dev", "the Docker engine at unix:///nowhere"), ("staging", "Known: dev\n")]
)
def test_a_mistake_is_one_message_and_json_for_machines(project, stack, reason):
    done = subprocess.run(
        [MESSAGING, "stop", "--stack", stack, "--json"],
        cwd=project.folder,
        env=os.environ | {"DOCKER_HOST": "unix:///nowhere/docker.sock", "NO_COLOR": "1"},
        capture_output=True,
        text=True,
        check=False,
    )

    assert done.returncode == 1
    assert reason in done.stderr
    assert done.stderr == f"error: {json.loads(done.stdout)['error']}\n"


@pytest.mark.parametrize(
    ("words", "place", "offered"),
    [
        ("messaging topic consume a", 3, ["a", "a.dlq"]),
        ("messaging topic consume -s dev a.", 5, ["a.dlq"]),
        ("messaging topic consume", 3, ["a", "a.dlq", "b"]),
        ("messaging topic create a", 3, []),
        ("messaging topic con a.dlq", 2, ["config", "consume"]),
        ("messaging topic describe b", 3, ["b"]),
        ("messaging gro", 1, ["group"]),
    ],
)
def test_a_shell_completes_commands_and_topics(project, words, place, offered):
    state = project.folder / ".pulumi" / "stacks" / "messaging" / "dev.json"
    state.parent.mkdir(parents=True)
    outputs = {"bootstrapServers": "localhost:1", "topics": ["a", "a.dlq", "b"]}
    resources = [{"type": "pulumi:pulumi:Stack", "outputs": outputs}]
    state.write_text(json.dumps({"checkpoint": {"latest": {"resources": resources}}}))
    asked = {"_MESSAGING_COMPLETE": "complete_bash", "COMP_WORDS": words, "COMP_CWORD": str(place)}

    done = subprocess.run(
        [MESSAGING], cwd=project.folder, env=os.environ | asked, capture_output=True, text=True, check=False
    )

    assert sorted(done.stdout.split()) == offered, done.stderr


@pytest.fixture
def host(engine, pulumi, monkeypatch):
    """With two containers, a network and a volume more than the state knows."""
    monkeypatch.setattr(engines, "connected", lambda _: nullcontext(engine))
    pulumi.knows(resource(CONTAINER, "kafka-dev"))
    return engine


def run(*arguments):
    done = CliRunner().invoke(main.app, arguments, catch_exceptions=False)
    assert done.exit_code == 0
    return done.stdout


def test_what_the_state_does_not_know_is_reclaimed(host, project):
    told = run("reclaim", "--yes", "--volumes")

    assert f"{project.folder}/.pulumi/stacks/messaging/dev.json, knows 1 Docker object" in told
    assert [(call, name) for call, name, *_ in host.calls if call != "stop"] == [
        ("remove", "kafka-ui-dev"),
        ("remove", "schema-registry-dev"),
        ("remove network", "iot-platform-dev"),
        ("remove volume", "kafka-dev-data"),
    ]


def test_machines_can_look_before_anything_is_removed(host, project):
    found = json.loads(run("reclaim", "--json"))

    file = str(project.folder / ".pulumi" / "stacks" / "messaging" / "dev.json")
    assert found["state"] == {"file": file, "there": True, "knows": 1}
    names = [one["name"] for one in found["leftOver"]]
    assert names == ["kafka-ui-dev", "schema-registry-dev", "iot-platform-dev"]
    assert found["kept"] == [{"kind": "volume", "name": "kafka-dev-data"}]
    assert (found["removed"], host.calls) == ([], [])


def test_without_a_stack_everything_is_left_over_once_nobody_runs_it(host, pulumi):
    (pulumi.folder / "state").unlink()

    with pytest.raises(CommandError, match="another checkout"):
        run("reclaim", "--yes")
    assert host.calls == []
    host.states = dict.fromkeys(host.states, STOPPED)
    told = run("reclaim", "--yes")

    assert "everything that has the stack's labels counts as left over" in told
    assert "removed 4" in told


def test_a_start_of_what_runs_says_that_there_was_nothing_to_do(host):
    assert run("start") == "nothing to do: everything was already started\n"
    assert host.calls == []


def test_a_screen_says_where_to_connect_and_what_to_try(pulumi):
    outputs = {
        "bootstrapServers": "localhost:9192",
        "schemaRegistryUrl": "http://localhost:8181",
        "uiUrl": "http://localhost:8180",
        "topics": ["readings"],
    }
    stack = {"type": "pulumi:pulumi:Stack", "urn": "urn:stack", "outputs": outputs}
    broker = docker(CONTAINER, "team-a-kafka-dev", "broker")
    pulumi.knows(stack, broker)

    told = run("endpoints")
    found = json.loads(run("endpoints", "--json"))

    assert "messaging topic consume readings --stack dev" in told
    assert "pulumi destroy --stack dev" in told
    assert found["addresses"] == {name: value for name, value in outputs.items() if name != "topics"}

    pulumi.knows(stack, broker | {"protect": True})
    assert "destroy" not in run("endpoints")


def test_commands_for_topics_start_without_libraries_that_they_do_not_use():
    program = (
        "import sys, typer.main; from messaging.cli.main import app; "
        "typer.main.get_command(app).get_command(None, 'topic'); print(*sys.modules)"
    )

    loaded = {*subprocess.check_output([sys.executable, "-c", program], text=True).split()}

    assert "confluent_kafka" in loaded
    assert not loaded & {"docker", "requests", "kafka", "rich"}


@pytest.mark.parametrize(
    ("words", "chosen"),
    [
        (["endpoints"], "dev"),
        (["-s", "before", "endpoints"], "before"),
        (["-s", "before", "endpoints", "--stack", "after"], "after"),
        (["-s", "before", "topic", "list", "-e", "after"], "after"),
    ],
)
def test_the_stack_after_a_command_wins_over_the_one_before_it(pulumi, words, chosen):
    with pytest.raises(CommandError, match=rf"stack {chosen}\b"):
        run(*words)
