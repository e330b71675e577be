"""A stack that the release 392a704 made, with one stream, is previewed by today's program: its data stay.

Its state was recorded from that release. No Docker engine is asked: whatever differs is the program's doing.
"""

import shutil

from tests.support import harness

RECORDED = harness.ROOT / "tests" / "data" / "released"


def test_a_stack_of_an_earlier_release_opens_whole(tmp_path):
    workspace = harness.new_workspace(
        tmp_path, "earlier", environment={"DOCKER_HOST": "unix:///nowhere/docker.sock"}
    )
    shutil.copy(RECORDED / "site.yaml", workspace.root / ".site.yaml")
    shutil.copy(RECORDED / "Pulumi.dev.yaml", workspace.root)
    shutil.rmtree(workspace.root / "schemas")
    shutil.copytree(RECORDED / "schemas", workspace.root / "schemas")
    shutil.copy(RECORDED / "dev.json", workspace.root / ".pulumi" / "stacks" / "messaging")

    # The provider names the engine that is not there. Containers are made anew, each behind its gate.
    found = workspace.operations()
    containers = {"kafka-1-container", "schema-registry-container", "kafka-ui-container"}
    assert {name for operation, name in found if operation == "replace"} == containers
    settings = {name for operation, name in found if operation == "update" and name.endswith("-topic")}
    others = {step for step in found if step[0] not in {"update", "replace"}}
    assert others == {("create", "docker-guard"), ("create", "schema-registry-1-healthy")}
    assert all(".dlq" in name for name in settings), "dead letter queues take larger messages"
