"""What the `pulumi` wrapper refuses or adds, given a released state and the CLI's preview."""

import json
import shlex
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from messaging.cluster import observe
from messaging.cluster.roll import NodeContainer, NodeFacts, RollNode
from messaging.conventions.naming import REPAIRING
from messaging.kafka.model import Broker, Quorum, View
from messaging.operations.maintenance import NodeWatcher
from messaging.plugins.cli.find import NoCliError
from messaging.stack import Stack
from messaging.wrapper import flag_check
from messaging.wrapper.invocation import Invocation

RELEASED = Path(__file__).parents[2] / "data" / "released" / "dev.json"
BROKER = "**::kafka-1-container"
TOPIC = "**::sensor-data-topic"


class Cli:
    """A CLI that prints a state, and a preview if the test has planned one."""

    def __init__(self, folder):
        self.file = folder / "pulumi"
        self.file.write_text('#!/bin/sh\necho "$@" "$PULUMI_OPTION_TARGET" >"$0.asked"\ncat "$0.$1"\n')
        self.file.chmod(0o755)
        resources = json.loads(RELEASED.read_text())["checkpoint"]["latest"]["resources"]
        self.state = {item["urn"].rpartition("::")[2]: item for item in resources}

    def plan(self, operations=None, *, fails_at="", inputs=None):
        events = []
        for name, item in self.state.items():
            if name == fails_at:
                events.append(
                    {"diagnosticEvent": {"severity": "error", "message": "no!", "urn": item["urn"]}}
                )
                break
            step = {"op": (operations or {}).get(name, "same"), "urn": item["urn"], "type": item["type"]}
            events.append({"resourcePreEvent": {"metadata": step | {"new": {"inputs": inputs}}}})
        self.file.with_suffix(".preview").write_text(
            "\n".join(map(json.dumps, [*events, {"summaryEvent": {}}]))
        )

    def added(self, line, **environment):
        """The arguments that the wrapper adds to a command line."""
        if self.state:
            exported = {"deployment": {"resources": [*self.state.values()]}}
            self.file.with_suffix(".stack").write_text(json.dumps(exported))
        words = shlex.split(line)
        arguments = flag_check.safe_arguments(Invocation(self.file, words, environment))
        assert arguments[: len(words)] == words
        return arguments[len(words) :]

    def refusal(self, line, **environment):
        with pytest.raises(NoCliError, match="nothing was changed") as refused:
            self.added(line, **environment)
        return str(refused.value)


@pytest.fixture
def cli(tmp_path, project):
    return Cli(tmp_path)


@pytest.fixture
def states(cli, monkeypatch):
    """Docker's status of three brokers. The first one is the state's."""
    first = cli.state["kafka-1-container"]["inputs"]["name"]
    states = dict.fromkeys((first, "kafka-2", "kafka-3"), "running")
    nodes = [
        RollNode(id=id_, name=name, broker=True, voter=True, wanted="") for id_, name in enumerate(states)
    ]
    view = View(cluster_id="c", brokers=tuple(Broker(id=node.id, rack=None) for node in nodes), partitions=())
    quorum = Quorum(leader_id=1, voters={node.id: 0 for node in nodes})

    def look(_):
        containers = {name: NodeContainer(state=state, built_from="") for name, state in states.items()}
        return nodes, {
            name: NodeFacts(container=containers[name], view=view, quorum=quorum) for name in states
        }

    monkeypatch.setattr(NodeWatcher, "look", look)
    monkeypatch.setattr(observe, "bytes_behind", lambda *_: 0)
    monkeypatch.setattr(Stack, "state", None)
    monkeypatch.setattr(Stack, "containers", lambda *_, **__: nullcontext(SimpleNamespace(stack="dev")))
    return states


@pytest.mark.parametrize(
    ("line", "environment"),
    [
        ("up --replace URN", {}),
        (f"pre --replace={BROKER}", {}),
        ("--replace **:Container::kafka-*-container update -yf", {}),
        (f"up --target-replace {BROKER}", {}),
        ("up --replace other", {"PULUMI_OPTION_REPLACE": f"another,{BROKER}"}),
        ("state taint -y URN", {}),
    ],
)
def test_a_broker_is_replaced_only_while_its_gate_would_pass(cli, states, line, environment):
    line = line.replace("URN", cli.state["kafka-1-container"]["urn"])
    cli.plan()
    assert not cli.added(line, **environment)

    states["kafka-2"] = "paused"

    text = cli.refusal(line, **environment)
    assert "kafka-2 is paused" in text
    assert f"`messaging restart {next(iter(states))} --stack dev`" in text


def test_a_second_broker_is_refused_beside_a_tainted_one(cli, states):
    first = cli.state["kafka-1-container"]
    cli.state["second"] = first | {"urn": f"{first['urn']}-2", "taint": True}

    assert "only one Kafka node" in cli.refusal(f"up --replace {BROKER}")


@pytest.mark.parametrize(
    "name",
    [
        *("kafka-1-data", "docker-network", "sensor-data-topic", "sensor-data-key-subject", "kafka-provider"),
        *("default", "kafka-identity", "streams-check", "docker-preflight", "kafka-1-gate", "kafka-1"),
    ],
)
def test_data_and_its_guards_are_never_replaced(cli, name):
    assert f"cannot replace {name}:" in cli.refusal(f"up --replace **::{name}")

    cli.state[name]["taint"] = True
    assert "pulumi state untaint" in cli.refusal("up")


def test_a_repair_may_replace_the_preflight_check(cli):
    assert not cli.added("up --replace **::docker-preflight", **{REPAIRING: "yes"})


def test_a_users_own_topic_is_not_judged(cli):
    topic = cli.state["sensor-data-topic"]
    topic["parent"] = cli.state["messaging-dev"]["urn"]
    topic["urn"] = topic["urn"].replace("messaging:index:EventStream$", "")

    assert not cli.added(f"up --target-replace {TOPIC}")


@pytest.mark.parametrize(
    "line",
    [
        "up",
        "up --target-replace **::kafka-ui-container",
        "up --replace ** --target **::kafka-ui-container --help",
        "up -m --replace=**",
        "up --exclude **:Topic::** --exclude **:Subject::** --exclude **:KafkaUI$** --exclude-dependents",
        f"refresh --target {BROKER}",
        "destroy",
        "destroy --exclude-protected",
        "destroy --target **::kafka-ui-container --target-dependents",
    ],
)
def test_harmless_commands_pass_without_a_preview(cli, line):
    cli.added(line)


def test_a_pattern_that_names_neither_an_old_nor_a_new_urn_passes(cli):
    cli.plan()

    assert cli.added("up --replace *::kafka-1-data") == []


@pytest.mark.parametrize("guard", ["streams-check", "kafka-identity", "docker-preflight", "kafka-settings"])
@pytest.mark.parametrize(
    "flags", [f"-yt {TOPIC}", "-t=**::sensor-data --target-dependents", "--exclude GUARD"]
)
def test_a_topic_changes_only_if_the_guards_that_are_left_out_agree(cli, guard, flags):
    line = f"up {flags}".replace("GUARD", f"**::{guard}")
    cli.plan(fails_at="kafka-ui-container")
    cli.added(line)

    cli.plan(fails_at=guard)

    assert "no!" in cli.refusal(line)


def test_the_whole_preview_gets_the_configuration_but_not_the_targets(cli):
    cli.plan()

    cli.added("up -r -c a=1 --config-file other.yaml -s dev", PULUMI_OPTION_TARGET=TOPIC)

    asked = cli.file.with_suffix(".asked").read_text()
    assert "--config=a=1 --config-file=other.yaml --refresh=true" in asked
    assert TOPIC not in asked


def test_a_changed_broker_needs_its_gate(cli):
    cli.plan({"kafka-1-gate": "update", "kafka-1-container": "replace"})

    assert "Do not exclude kafka-1-gate" in cli.refusal("up --exclude **:BrokerGate::*")
    advice = cli.refusal(f"up -t {BROKER}").rpartition("Add ")[2]
    assert not cli.added(f"up -t {BROKER} {advice}")


def test_a_transition_is_not_recorded_without_its_nodes(cli):
    cli.plan({"kafka-identity": "update", "kafka-1-container": "replace"}, inputs={"security": "open"})

    assert "transition" in cli.refusal(f"up --exclude {BROKER} --exclude-dependents")


@pytest.mark.parametrize(("operation", "is_added"), [("create", True), ("update", False)])
def test_dependents_are_excluded_only_with_a_new_resource(cli, operation, is_added):
    cli.plan({"sensor-data-topic": operation})

    assert ("--exclude-dependents" in cli.added(f"up -f --exclude {TOPIC}")) is is_added


@pytest.mark.parametrize("flags", ["-x **::kafka-identity", f"-t {BROKER} --target-dependents"])
def test_a_partial_destroy_deletes_no_topic_from_a_cluster_that_stays(cli, flags):
    assert "sensor-data-topic" in cli.refusal(f"destroy {flags}")


def test_flags_are_refused_if_the_state_or_the_preview_cannot_be_had(cli):
    assert "cannot be checked" in cli.refusal(f"up -t {TOPIC}")

    cli.state.clear()
    cli.file.with_suffix(".stack").unlink()

    assert "cannot be checked" in cli.refusal(f"up --replace {BROKER}")
    assert "cannot be checked" in cli.refusal("up")
