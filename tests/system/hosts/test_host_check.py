"""The preview checks the hosts of a platform that is to run on three machines."""

import docker
import pytest

from tests.support import harness, machines, site_images

pytestmark = [
    harness.needs("dockerd", "unshare", "nsenter", "ip", "iptables", "sshd", root=True),
    pytest.mark.timeout(180),
]
LISTEN = "import socket, time; s = socket.create_server(('', {port})); print(flush=True); time.sleep(600)"


@pytest.fixture(scope="module")
def hosts(tmp_path_factory):
    with machines.reached_by_ssh(tmp_path_factory.mktemp("machines"), 3) as started:
        yield dict(zip("abc", started, strict=True))


@pytest.fixture(scope="module")
def workspace(hosts, tmp_path_factory):
    project = harness.new_workspace(
        tmp_path_factory.mktemp("several"), "several", environment={"PULUMI_OPTION_POLICY_PACK": ""}
    )
    for name, machine in hosts.items():
        project.configure(f"hosts.{name}.docker", f"ssh://ops@{machine.address}")
    project.configure("cluster.brokers", "3")
    project.allow("no login on the network")
    return project


def test_a_preview_names_everything_that_is_wrong_on_any_host(hosts, workspace):
    taken = workspace.port(9093)
    closed = workspace.port(29094)
    client = docker.DockerClient(base_url=hosts["b"].engine)
    program = ["-c", LISTEN.format(port=taken)]
    image = site_images.python_image()
    other = client.containers.run(image, program, entrypoint="python3", network_mode="host", detach=True)
    harness.wait_for(other.logs, "it listens")
    # Docker's chain for user-defined rules.
    hosts["c"].run("iptables", "-I", "DOCKER-USER", "-p", "tcp", "--dport", str(closed), "-j", "DROP")

    refused = workspace.pulumi("preview", check=False)

    assert refused.code != 0
    assert f"host b: port {taken} on {hosts['b'].address} is taken by another process" in refused.text
    for name in "ab":
        expected = f"host {name} gets no answer from host c at {hosts['c'].address}, TCP ports {closed}."
        assert expected in refused.text

    other.remove(force=True)
    hosts["c"].run("iptables", "-F", "DOCKER-USER")
    workspace.pulumi("preview")
    assert [
        len(docker.DockerClient(machine.engine).containers.list(all=True)) for machine in hosts.values()
    ] == [0, 0, 0]
