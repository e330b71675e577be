"""A development platform on another machine, which is reached by SSH alone."""

import contextlib
import os
from pathlib import Path

import docker
import pytest

from messaging.docker.tunnel import Tunnel
from messaging.operations.recovery import disks
from messaging.stack.engines import DockerEngine
from tests.support import harness, machines, site_images

pytestmark = [
    harness.needs("dockerd", "unshare", "nsenter", "ip", "sshd", root=True),
    pytest.mark.timeout(600),
]


@pytest.fixture(scope="module")
def machine(tmp_path_factory):
    with machines.reached_by_ssh(tmp_path_factory.mktemp("machines"), 1) as started:
        yield started[0]


@pytest.fixture(scope="module")
def engine(machine):
    """A direct client of that machine's Docker engine, without SSH."""
    client = docker.DockerClient(base_url=machine.engine)
    yield client
    client.close()


@pytest.fixture(scope="module")
def workspace(machine, tmp_path_factory):
    project = harness.new_workspace(
        tmp_path_factory.mktemp("remote"), "far", environment={"PULUMI_OPTION_POLICY_PACK": ""}
    )
    project.configure("docker.host", f"ssh://ops@{machine.address}")
    project.configure("listeners.advertisedHost", machine.address)
    project.configure("listeners.bindAddress", machine.address)
    project.allow("no login on the network")
    yield project
    project.remove()


def test_a_test_machine_keeps_its_volumes_after_a_crash_and_cannot_damage_local_images(tmp_path):
    image = site_images.images_in_use()["loadBalancer"]
    volume = {"kept": {"bind": "/kept", "mode": "rw"}}
    with machines.in_place_of_this(tmp_path) as machine:
        options = {"entrypoint": "sh", "user": "0", "volumes": volume}
        harness.run_once(image, ["-c", "echo seen >/kept/file; sync"], **options)
        machine.lose_host()
        machine.start()
        assert harness.run_once(image, ["-c", "cat /kept/file"], **options) == "seen\n"

        with contextlib.suppress(docker.errors.APIError):
            harness.client().images.remove(image, force=True)

    # Only Docker's classic store shares its layers with the machine.
    if shared := harness.client().images.get(image).attrs.get("GraphDriver", {}).get("Data"):
        assert all(Path(layer).is_dir() for layer in shared["LowerDir"].split(":"))
    assert harness.run_once(image, ["-c", "echo whole"], entrypoint="sh") == "whole\n"


def test_a_recovery_measures_free_space_over_ssh(machine, engine):
    hosts = {"a": DockerEngine(client=engine.api, address=f"ssh://ops@{machine.address}")}

    present, absent = disks.measure(hosts, {"a": ["/run", "/not mounted"]}, 1000)

    assert (present.fits, absent.fits) == (True, None)


def running(engine):
    return {container.name for container in engine.containers.list()}


def test_a_platform_is_deployed_updated_and_destroyed_over_ssh_despite_a_broken_connection(
    machine, engine, workspace
):
    containers = {workspace.name(name) for name in ("kafka-dev", "schema-registry-dev", "kafka-ui-dev")}
    if site_images.are_built():  # only these are copied to a host
        page = site_images.images_in_use()["console"]
        with contextlib.suppress(docker.errors.APIError):  # its layers are this machine's, and stay
            engine.images.remove(page, force=True)

        first = workspace.up().text
        assert f"not on ssh://ops@{machine.address} yet: {page}. `pulumi up --stack" in first
        assert f"copying 1 image to ssh://ops@{machine.address}: {page}" in first
    else:
        workspace.up()
        containers.add(workspace.name("kafka-ui-server-dev"))
    assert running(engine) == containers
    assert not workspace.remains(), "nothing is on this machine"
    assert workspace.outputs()["bootstrapServers"] == f"{machine.address}:{workspace.port(9092)}"
    state = workspace.pulumi("stack", "export").out
    assert f"ssh://ops@{machine.address}" in state
    assert os.environ["HOME"] not in state, "it is the same for every operator"

    workspace.command("messaging", "health")

    # The connection breaks while Kafka is being replaced.
    before = engine.containers.get(workspace.name("kafka-dev")).id
    workspace.configure("cluster.heap", "500m")
    update = workspace.start("pulumi", "up", "--yes", "--skip-preview", "--stack", "dev")
    harness.wait_for(
        lambda: before not in {container.id for container in engine.containers.list()}, "Kafka stops", 180
    )
    Tunnel.to(f"ssh://ops@{machine.address}").close()
    update.communicate(timeout=240)
    workspace.up("--skip-preview")  # the same command continues where the last one ended
    assert running(engine) == containers
    workspace.pulumi("preview", "--expect-no-changes")

    workspace.pulumi("destroy", "--yes", "--skip-preview")
    assert not engine.containers.list(all=True)
