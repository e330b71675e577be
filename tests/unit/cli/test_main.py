"""The command line as a whole: errors without tracebacks, JSON output, completion and `reclaim`."""

import json
import os
import re
import subprocess
import sys
from contextlib import nullcontext
from pathlib import Path

import pytest
import typer
from typer.testing import CliRunner

from messaging.cli import main
from messaging.errors import CommandError
from messaging.stack import engines
from tests.fakes.docker_containers import STOPPED
from tests.fakes.pulumi_cli import CONTAINER, docker, resource
from tests.support.closed_port import CLOSED_ADDRESS

MESSAGING = Path(sys.executable).with_name("messaging")


@pytest.mark.parametrize(
    ("stack", "reason"), [("dev", "the Docker engine at unix:///nowhere"), ("staging", "Known: dev\n")]
)
def test_error_is_one_message_on_stderr_and_json_on_stdout(project, stack, reason):
    process = subprocess.run(
        [MESSAGING, "stop", "--stack", stack, "--output=json"],
        cwd=project.folder,
        env=os.environ | {"DOCKER_HOST": "unix:///nowhere/docker.sock", "NO_COLOR": "1"},
        capture_output=True,
        text=True,
        check=False,
    )

    assert process.returncode == 1
    assert reason in process.stderr
    assert process.stderr == f"error: {json.loads(process.stdout)['error']}\n"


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
    outputs = {"bootstrapServers": CLOSED_ADDRESS, "topics": ["a", "a.dlq", "b"]}
    resources = [{"type": "pulumi:pulumi:Stack", "outputs": outputs}]
    state.write_text(json.dumps({"checkpoint": {"latest": {"resources": resources}}}))
    variables = {"_MESSAGING_COMPLETE": "complete_bash", "COMP_WORDS": words, "COMP_CWORD": str(place)}

    process = subprocess.run(
        [MESSAGING],
        cwd=project.folder,
        env=os.environ | variables,
        capture_output=True,
        text=True,
        check=False,
    )

    assert sorted(process.stdout.split()) == offered, process.stderr


@pytest.fixture
def host(engine, pulumi, monkeypatch):
    """A Docker engine with two containers, a network and a volume that are not in the state."""
    monkeypatch.setattr(engines, "connected", lambda _: nullcontext(engine))
    pulumi.knows(resource(CONTAINER, "kafka-dev"))
    return engine


def run(*arguments):
    result = CliRunner().invoke(main.app, arguments, catch_exceptions=False)
    assert result.exit_code == 0
    return result.stdout


def test_reclaim_removes_docker_objects_that_are_not_in_the_state(host, project):
    text = run("reclaim", "--yes", "--volumes")

    assert f"{project.folder}/.pulumi/stacks/messaging/dev.json, knows 1 Docker object" in text
    assert [(call, name) for call, name, *_ in host.calls if call != "stop"] == [
        ("remove", "kafka-ui-dev"),
        ("remove", "schema-registry-dev"),
        ("remove network", "iot-platform-dev"),
        ("remove volume", "kafka-dev-data"),
    ]


def test_reclaim_with_json_and_without_yes_only_lists(host, project):
    document = json.loads(run("reclaim", "--output=json"))

    file = str(project.folder / ".pulumi" / "stacks" / "messaging" / "dev.json")
    assert document["state"] == {"file": file, "there": True, "knows": 1}
    names = [item["name"] for item in document["leftOver"]]
    assert names == ["kafka-ui-dev", "schema-registry-dev", "iot-platform-dev"]
    assert document["kept"] == [{"kind": "volume", "name": "kafka-dev-data"}]
    assert (document["removed"], host.calls) == ([], [])


def test_reclaim_without_a_state_is_refused_until_the_containers_are_stopped(host, pulumi):
    (pulumi.folder / "state").unlink()

    with pytest.raises(CommandError, match=r"another checkout.*runbooks/state\.md#the-state-was-lost"):
        run("reclaim", "--yes")
    assert host.calls == []
    host.states = dict.fromkeys(host.states, STOPPED)
    text = run("reclaim", "--yes")

    assert "everything that has the stack's labels counts as left over" in text
    assert "removed 4" in text


def test_start_of_a_running_stack_does_nothing_and_says_so(host):
    assert run("start") == "nothing to do: everything was already started\n"
    assert host.calls == []


def test_endpoints_suggests_commands_but_no_destroy_for_a_protected_stack(pulumi):
    outputs = {
        "bootstrapServers": "localhost:9192",
        "schemaRegistryUrl": "http://localhost:8181",
        "uiUrl": "http://localhost:8180",
        "topics": ["readings"],
    }
    stack = {"type": "pulumi:pulumi:Stack", "urn": "urn:stack", "outputs": outputs}
    broker = docker(CONTAINER, "team-a-kafka-dev", "broker")
    pulumi.knows(stack, broker)

    text = run("endpoints")
    document = json.loads(run("endpoints", "--output=json"))

    assert "messaging topic consume readings --stack dev" in text
    assert "pulumi destroy --stack dev" in text
    assert document["addresses"] == {name: value for name, value in outputs.items() if name != "topics"}

    pulumi.knows(stack, broker | {"protect": True})
    assert "destroy" not in run("endpoints")


MODULES_OF_TOPIC_LIST = """
    admin.alter.groups admin.alter.results admin.alter.topics admin.cluster admin.coordinators
    admin.dead_letters admin.failover admin.formats admin.groups admin.lookup admin.model admin.positions
    admin.scan admin.timed_reads admin.topics cli.amounts cli.command_groups cli.consent cli.context cli.main
    cli.output cli.repeats cli.stdout cli.topics conventions.client_timeouts conventions.cluster_ids
    conventions.history conventions.naming conventions.recovered conventions.tokens conventions.urns
    docker.context docker.daemon docker.errors docker.tunnel errors kafka.configs kafka.damaged_batches
    kafka.groups kafka.model kafka.offset_order kafka.progress_note kafka.protocol kafka.raw kafka.versions
    operations.groups operations.topics report.redact security.credentials security.oauth
    security.oauth_logins security.tls stack.connection stack.platforms stack.project stack.pulumi_cli
    stack.renaming stack.state_file streams.dead_letters texts.documents texts.spellings texts.text
    texts.yaml_advice waiting workspace.backends workspace.stack_files
"""
"""Each costs every short command some milliseconds: import a further one where it is used."""


def test_commands_for_topics_start_without_modules_that_they_do_not_use():
    program = (
        "import sys, typer.main; from messaging.cli.main import app; "
        "typer.main.get_command(app).get_command(None, 'topic'); "
        "print(*(name for name, module in sys.modules.items() if not hasattr(module, '__path__')))"
    )

    loaded = {*subprocess.check_output([sys.executable, "-c", program], text=True).split()}

    ours = {name.removeprefix("messaging.") for name in loaded if name.startswith("messaging.")}
    assert "cli.topics" in ours
    assert ours - {*MODULES_OF_TOPIC_LIST.split()} == set()
    assert not {name.partition(".")[0] for name in loaded} & {"docker", "requests", "kafka", "rich"}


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


def test_unknown_output_format_after_the_command_is_refused_with_the_valid_ones():
    result = CliRunner().invoke(main.app, ["topic", "list", "-o", "csv"])

    assert result.exit_code == 2
    assert all(word in result.output for word in ("table", "json", "name", "export-as-csv"))


@pytest.mark.parametrize("words", [[], ["topic"], ["topic", "list"]])
def test_help_shows_no_value_after_a_flag(words):
    shown = CliRunner().invoke(main.app, [*words, "--help"]).output

    assert "--quiet" in shown
    assert "bool" not in shown


@pytest.mark.parametrize("words", [[], ["topic"], ["backup"]])
def test_help_lists_each_command_with_the_first_paragraph_of_its_own_help(words):
    group = typer.main.get_command(main.app)
    for word in words:
        group = group.get_command(None, word)

    shown = " ".join(CliRunner().invoke(main.app, [*words, "--help"]).output.replace("│", " ").split())

    for name in group.list_commands(None):
        summary = group.get_command(None, name).help.partition("\n\n")[0]
        assert " ".join([name, *summary.split()]) in shown


def test_help_names_the_values_of_options_as_the_manual_does():
    shown = CliRunner().invoke(main.app, ["topic", "consume", "--help"]).output

    assert re.search(r"--key +TEXT ", shown)
    assert re.search(r"--tail +N ", shown)


@pytest.mark.parametrize(
    ("command", "argument"), [("restart", "[NODE]..."), ("logs", "[CONTAINER]..."), ("restore", "[LOCATION]")]
)
def test_usage_marks_an_optional_or_repeated_argument_once(command, argument):
    shown = CliRunner().invoke(main.app, [command, "--help"]).output

    assert argument in shown.partition("Usage:")[2].splitlines()[0].split()


@pytest.mark.parametrize(
    "words",
    [["topic", "create", "orders", "--partitions", "twelve"], ["--output", "twelve", "topic", "list"]],
)
def test_a_refused_value_is_named_once(words):
    result = CliRunner().invoke(main.app, words)

    assert (result.exit_code, result.output.count("'twelve'")) == (2, 1)
