"""A colleague has the stack's state but another Docker engine. The tests build on each other."""

import os
import shutil
from contextlib import closing
from dataclasses import replace

import docker
import pytest

from tests.support import harness, machines
from tests.support.engines import plain_pulumi, resources

pytestmark = harness.needs("dockerd", "unshare", "nsenter", "ip", "sshd", root=True)
LOST = {"MESSAGING_LOST_ENGINE": "dev"}
ANY_CLI = (
    ("destroy",),
    ("destroy", "--skip-preview"),
    ("destroy", "--continue-on-error"),
    ("refresh",),
    ("up", "--refresh"),
    ("up",),
)
OUR_CLI = (("refresh", "--skip-preview"), ("refresh", "--target", "**Volume**"), ("up", "-rf"))
BUILT_IN = "urn:pulumi:dev::messaging::pulumi:providers:pulumi::default"
"""Pulumi's own entry for a program that reads the state. It is empty, and no guard can depend on it."""


@pytest.fixture(scope="module")
def hosts(tmp_path_factory):
    """The stack's machine, and another one."""
    with machines.reached_by_ssh(tmp_path_factory.mktemp("machines"), 2) as started:
        yield started


@pytest.fixture(scope="module")
def owner(hosts, tmp_path_factory):
    address = hosts[0].address
    variables = {"PULUMI_OPTION_POLICY_PACK": "", "DOCKER_HOST": f"ssh://ops@{address}"}
    workspace = harness.new_workspace(tmp_path_factory.mktemp("owner"), "shared", environment=variables)
    workspace.configure("listeners.advertisedHost", address)
    workspace.configure("listeners.bindAddress", address)
    workspace.allow("no login on the network")
    workspace.up("--skip-preview")
    return workspace


@pytest.fixture
def colleague(owner, hosts):
    return using(owner, hosts[1])


def using(workspace, machine):
    return replace(workspace, environment=workspace.environment | {"DOCKER_HOST": machine.engine})


def assert_all_is_refused(colleague):
    before = resources(colleague)
    commands = [
        *((plain_pulumi, colleague, *words, "--yes") for words in ANY_CLI),
        *((colleague.pulumi, *words, "--yes") for words in OUR_CLI),
        (colleague.command, "messaging", "repair", "--accept-loss"),
        (colleague.command, "messaging", "reclaim", "--volumes", "--yes"),
    ]
    for run, *arguments in commands:
        refused = run(*arguments, check=False)
        assert refused.code != 0, refused.text
        assert "another Docker engine" in refused.text, refused.text
        assert "Traceback" not in refused.text, refused.text
        if "--continue-on-error" in arguments:
            assert not before.pop(BUILT_IN, {}).keys() & {"inputs", "outputs"}
        assert resources(colleague) == before, refused.text


def test_preview_shows_no_change_with_another_address_of_the_same_engine(owner, hosts):
    state = owner.pulumi("stack", "export").out
    for own in ("ssh://", "ops@", str(owner.root), os.environ["HOME"], "/lib/python", "file:", "project:"):
        assert own not in state

    using(owner, hosts[0]).pulumi("preview", "--refresh", "--expect-no-changes")


def test_commands_on_an_empty_engine_are_refused_and_keep_the_state(colleague, owner):
    assert_all_is_refused(colleague)

    owner.pulumi("preview", "--refresh", "--expect-no-changes")


def test_commands_on_an_engine_with_a_stack_of_the_same_name_are_refused(colleague, hosts):
    own, other = (docker.DockerClient(base_url=machine.engine) for machine in hosts)
    with closing(own), closing(other):
        network = own.networks.get(colleague.name("iot-platform-dev"))
        namesake = other.networks.create(network.name, labels=network.attrs["Labels"])
        try:
            assert_all_is_refused(colleague)
        finally:
            namesake.remove()


def test_a_stack_whose_only_machine_was_replaced_is_repaired_on_request(owner, hosts):
    lost = hosts[0]
    lost.lose_host()
    shutil.rmtree(lost.data_root, ignore_errors=True)
    lost.data_root.mkdir()
    lost.share_images()
    lost.start()
    on_new_machine = using(owner, lost)
    assert (
        "another Docker engine"
        in on_new_machine.command("messaging", "repair", "--accept-loss", check=False).text
    )

    on_new_machine.command("messaging", "repair", "--accept-loss", environment=LOST, timeout=600)

    on_new_machine.command("messaging", "health")
    on_new_machine.pulumi("preview", "--refresh", "--expect-no-changes")


def test_a_stack_whose_engine_is_gone_for_good_is_destroyed_on_request(colleague):
    colleague.pulumi("destroy", "--yes", environment=LOST)

    assert resources(colleague) == {}
