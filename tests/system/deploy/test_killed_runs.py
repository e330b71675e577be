"""A run that is killed at any kind of step can be finished, even with plugins that adopt no leftovers.

Takes Docker.
"""

import os
import signal
from contextlib import suppress

import docker
import pytest
from confluent_kafka.admin import AdminClient

from tests.support import cluster, harness
from tests.support.cluster import QUIET

pytestmark = pytest.mark.timeout(1500)
TOPIC = "sensor-data.dlq"


@pytest.fixture
def workspace(tmp_path):
    with harness.new_workspace(tmp_path) as project:
        project.configure("cluster.heap", "256m")
        yield project


def kill_up(workspace, has_begun, has_ended=None):
    """Stops Pulumi once a plugin has begun a step, and kills the run when the plugin has ended that step."""
    run = workspace.start("pulumi", "up", "--yes", "--skip-preview", "--stack", "dev")
    try:
        harness.wait_for(has_begun, "the step to begin", 300, pause=0.002)
        os.kill(run.pid, signal.SIGSTOP)
    finally:
        with cluster.killed(run, has_ended or has_begun, "the step to end"):
            pass
    workspace.pulumi("cancel", "--yes")


def repair(workspace):
    """Runs `messaging repair`, as docs/runbooks/state.md advises, and returns its output."""
    return workspace.command("messaging", "repair", timeout=600).text


def broker(workspace):
    with suppress(docker.errors.NotFound):
        return workspace.container("kafka-dev")
    return None


def assert_finished(workspace):
    workspace.up("--skip-preview")
    assert workspace.operations() == []
    harness.wait_for(lambda: workspace.command("messaging", "health"), "a healthy platform", 120, pause=2)


def test_a_first_up_that_is_killed_at_a_network_a_broker_or_a_topic_can_be_finished(workspace):
    networks = harness.client().networks
    kill_up(workspace, lambda: networks.list(names=[workspace.name("iot-platform-dev")]))
    repair(workspace)

    kill_up(workspace, lambda: broker(workspace), lambda: broker(workspace).status == "running")
    assert workspace.name("kafka-dev") in repair(workspace)

    admin = AdminClient({"bootstrap.servers": f"localhost:{workspace.port(9092)}"} | QUIET)
    kill_up(workspace, lambda: any(name[0] != "_" for name in admin.list_topics(timeout=2).topics))
    repair(workspace)

    assert_finished(workspace)


def test_a_restart_that_is_killed_while_the_broker_is_removed_or_created_can_be_finished(workspace):
    workspace.up("--skip-preview")
    workspace.command("messaging", "topic", "produce", TOPIC, "--raw", text="written before\n")

    workspace.configure("cluster.heap", "264m")
    first = broker(workspace).id
    # The official plugin logs through Pulumi, so it gets no further than the stop.
    kill_up(
        workspace,
        lambda: b"shutting down" in broker(workspace).logs(tail=200),
        lambda: not broker(workspace) or broker(workspace).status == "exited",
    )
    assert_finished(workspace)

    workspace.configure("cluster.heap", "272m")
    second = broker(workspace).id
    kill_up(workspace, lambda: broker(workspace).id != second, lambda: broker(workspace).status == "running")
    assert workspace.up("--skip-preview", check=False).code, "the leftover is in the way"
    assert workspace.name("kafka-dev") in repair(workspace)
    assert_finished(workspace)

    assert len({first, second, broker(workspace).id}) == 3
    assert "written before" in workspace.command("messaging", "topic", "consume", TOPIC).out
