"""The current program previews a one-stream stack of the release 392a704, and keeps its data.

The state was recorded from that release. No Docker engine is used, so the program causes every difference.
"""

import shutil

from tests.support import harness

RECORDED = harness.ROOT / "tests" / "data" / "released"


def test_preview_of_a_stack_of_an_earlier_release_replaces_only_containers(tmp_path):
    workspace = harness.new_workspace(
        tmp_path, "earlier", environment={"DOCKER_HOST": "unix:///nowhere/docker.sock"}
    )
    shutil.copy(RECORDED / "site.yaml", workspace.root / ".site.yaml")
    shutil.copy(RECORDED / "Pulumi.dev.yaml", workspace.root)
    shutil.rmtree(workspace.root / "schemas")
    shutil.copytree(RECORDED / "schemas", workspace.root / "schemas")
    shutil.copy(RECORDED / "dev.json", workspace.root / ".pulumi" / "stacks" / "messaging")

    # The provider names the absent Docker engine. Containers are replaced, each after its gate.
    steps = workspace.operations()
    containers = {"kafka-1-container", "schema-registry-container", "kafka-ui-container"}
    assert {name for operation, name in steps if operation == "replace"} == containers
    settings = {name for operation, name in steps if operation == "update" and name.endswith("-topic")}
    others = {step for step in steps if step[0] not in {"update", "replace"}}
    assert others == {
        ("create", name) for name in ("docker-guard", "schema-registry-1-healthy", "kafka-ui-owners")
    }
    assert "sensor-data-topic" in settings, "streams get their age limit"
