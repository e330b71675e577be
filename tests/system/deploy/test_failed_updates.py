"""What a failed update or an untimely refresh leaves in the state is put right by the next update.

The tests use Pulumi's official plugins where those are installed or on PATH. They build on each other.
"""

import json
import uuid

import pytest
import yaml

from tests.support import applications, harness

USER = "sensor-gateway"
REGISTRY = "schema-registry-container"
ONE_MEBIBYTE = f"""
import pulumi

def shrink(args):
    limits = {{"memory": 1, "memory_swap": 1}} if args.name == "{REGISTRY}" else {{}}
    return pulumi.ResourceTransformationResult({{**args.props, **limits}}, args.opts) if limits else None

pulumi.runtime.register_stack_transformation(shrink)
"""
"""A program's first lines, which give the registry less memory than Docker and the settings allow."""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    with harness.new_workspace(
        tmp_path_factory.mktemp("failed"),
        environment={"PULUMI_OPTION_POLICY_PACK": ""},
    ) as workspace:
        workspace.configure("security.profile", "tls+scram")
        workspace.up("--skip-preview")
        yield workspace


def save_in_state(project, name, *, failed=True, **values):
    """Gives a resource these values in the state, as both kinds of plugins do after a failed update."""
    state = project.pulumi("stack", "export").json()
    (resource,) = (each for each in state["deployment"]["resources"] if each["urn"].endswith(f"::{name}"))
    resource["inputs"] |= values
    resource["outputs"] |= values
    resource |= {"initErrors": ["the update failed"]} if failed else {}
    project.pulumi("stack", "import", text=json.dumps(state))


def set_partitions(project, count):
    file = project.root / "schemas" / "streams.yaml"
    catalogue = yaml.safe_load(file.read_text())
    catalogue["streams"]["metrics"]["environments"]["dev"]["partitions"] = count
    file.write_text(yaml.safe_dump(catalogue, sort_keys=False))


def partitions(project):
    (topic,) = project.command("messaging", "topic", "describe", "metrics", "-o", "json").json()
    return topic["partitions"]


def test_a_password_whose_change_failed_is_changed_by_the_next_update_and_no_other_one_is(project):
    old = applications.settings(project, USER)
    password = f"new-{uuid.uuid4().hex}"
    project.set_secret("--path", f"messaging:security.users.{USER}.password", text=password)
    broker = project.container("kafka-dev")
    broker.stop(timeout=60)
    assert project.up("--skip-preview", check=False).code != 0
    project.command("messaging", "start")

    changed = project.change()

    assert {name for _, name in changed if name.endswith("-credential")} == {f"{USER}-credential"}
    assert applications.written(old | {"sasl.password": password}) == (None, "")
    assert "Authentication failed" in applications.written(old)[1]


def test_a_new_user_of_a_running_platform_is_previewed_before_its_password_exists_and_can_write(project):
    file = project.root / "schemas" / "streams.yaml"
    catalogue = yaml.safe_load(file.read_text())
    catalogue["streams"]["sensor-data"]["access"]["produce"].append("second-gateway")
    file.write_text(yaml.safe_dump(catalogue, sort_keys=False))

    assert ("create", "second-gateway-credential") in project.operations()
    project.up()

    client = applications.settings(project, "second-gateway")
    assert applications.written(client) == (None, "")
    assert "not-known" not in client["sasl.password"]


def test_a_memory_limit_that_was_saved_but_not_applied_is_applied_by_the_next_update(project):
    project.configure("schemaRegistry.memory", "2g")
    save_in_state(project, REGISTRY, memory=2048, memorySwap=2048)

    project.up("--skip-preview")

    assert project.container("schema-registry-dev").attrs["HostConfig"]["Memory"] == 2048 * 1024**2


def test_partitions_that_were_saved_but_not_added_are_added_by_the_command_that_the_preview_names(project):
    set_partitions(project, 2)
    save_in_state(project, "metrics-topic", partitions=2)

    assert "`pulumi up --refresh" in project.pulumi("preview").text
    project.up("--refresh", "--skip-preview")

    assert partitions(project) == 2


def test_partitions_that_were_added_but_not_saved_are_saved_by_the_command_that_the_preview_names(project):
    save_in_state(project, "metrics-topic", failed=False, partitions=1)

    assert "`pulumi up --refresh" in project.pulumi("preview").text
    project.up("--refresh", "--skip-preview")

    assert "--refresh" not in project.pulumi("preview", "--expect-no-changes").out


def test_a_refresh_while_containers_have_no_ports_replaces_none_and_a_later_change_keeps_their_ports(project):
    names = ("kafka-dev", "kafka-ui-dev")
    before = [project.container(name).id for name in names]
    network = harness.client().networks.get(project.name("iot-platform-dev"))
    for container in before:
        network.disconnect(container)
    project.pulumi("refresh", "--yes", "--skip-preview", "--target", "**:Container::**")
    for container in before:
        network.connect(container)

    project.up("--skip-preview")
    assert [project.container(name).id for name in names] == before

    project.configure("cluster.heap", "384m")
    project.up("--skip-preview")
    assert project.container("kafka-dev").id != before[0]
    assert applications.written(applications.settings(project, USER)) == (None, "")


def test_a_memory_limit_that_docker_refuses_fails_the_second_update_too(project):
    program = project.root / "__main__.py"
    program.write_text(ONE_MEBIBYTE + program.read_text())

    for _ in range(2):
        refused = project.up("--skip-preview", check=False)
        assert refused.code != 0
        assert "Minimum memory limit" in refused.text
        assert "Traceback" not in refused.text
