"""Containers on a real Docker engine."""

import os
import socket
import time
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest

from messaging.components.plan.blueprint import processors
from tests.support.closed_port import CLOSED_ADDRESS
from tests.system.deploy.plugins.driver import Refused, ours_only

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    import docker

    from messaging.plugins.provider.values import Values
    from tests.system.deploy.plugins.driver import Driver


LABELS = {"com.example.stack": "dev", "com.example.built-from": "1f"}
KEPT = {
    *("attach", "bridge", "command", "containerReadRefreshTimeoutMilliseconds", "entrypoints", "envs"),
    *("hostname", "image", "init", "ipcMode", "labels", "logDriver", "logs", "memory"),
    *("memoryReservation", "mustRun", "name", "networkDatas", "networkMode", "platform", "privileged"),
    *("publishAllPorts", "readOnly", "removeVolumes", "restart", "rm", "runtime", "securityOpts", "shmSize"),
    *("start", "stdinOpen", "stopSignal", "stopTimeout", "tty", "wait", "waitTimeout"),
}
"""The outputs that Pulumi's official plugin stores for a container with only a name and an image."""


def labelled(**labels: str) -> list[Values]:
    return [{"label": name, "value": value} for name, value in (LABELS | labels).items()]


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return int(server.getsockname()[1])


@pytest.fixture
def everything(plugin: Driver, image: str, name: Callable[[str], str]) -> Values:
    """A container's inputs with nearly every property that the plugin has."""
    network = plugin.create("Network", {"name": name("net")})
    volume = plugin.create("Volume", {"name": name("data")})
    return {
        "name": name("full"),
        "image": image,
        "command": ["-c", "trap 'exit 0' TERM; while :; do sleep 0.1; done"],
        "entrypoints": ["/bin/sh"],
        "envs": ["B=2", "A=1=1"],
        "labels": labelled(),
        "hostname": "full",
        "networksAdvanced": [{"name": network.outputs["name"]}],
        "ports": [
            # As the program writes them: unsorted, and each with its protocol.
            {"internal": 9092, "external": free_port(), "ip": "127.0.0.1", "protocol": "tcp"},
            {"internal": 80, "external": free_port(), "ip": "127.0.0.1", "protocol": "tcp"},
        ],
        "volumes": [{"volumeName": volume.id, "containerPath": "/data"}],
        "healthcheck": {
            "tests": ["CMD", "/bin/test", "-d", "/data"],
            "interval": "500ms",
            "timeout": "1m30s",
            "startPeriod": "1m30s",
            "retries": 3,
        },
        "restart": "on-failure",
        "memory": 64,
        "memorySwap": 128,
        "cpus": processors(1),
        "ulimits": [{"name": "nofile", "soft": 1000, "hard": 2000}],
        "stopTimeout": 7,
        "destroyGraceSeconds": 5,
        "uploads": [{"file": "/etc/app/one", "content": "one"}],
        "capabilities": {"drops": ["ALL"]},
        "securityOpts": ["no-new-privileges:true"],
        "mustRun": False,
        "logDriver": "json-file",
        "logOpts": {"max-size": "1m"},
    }


def test_a_created_container_has_its_inputs_and_reads_back_without_a_diff(
    plugin: Driver, engine: docker.DockerClient, everything: Values
) -> None:
    created = plugin.create("Container", everything)

    seen = plugin.read(created)
    assert seen
    assert plugin.changes(seen, everything) == plugin.changes(created, everything) == []
    inspected = engine.api.inspect_container(created.id)
    config = inspected["Config"]
    host = inspected["HostConfig"]
    assert {"A=1=1", "B=2", "FROM_IMAGE=1"} <= set(config["Env"])
    assert config["Labels"] == LABELS
    assert config["Healthcheck"]["Interval"] == 500_000_000
    assert (host["Memory"], host["MemorySwap"], host["NanoCpus"]) == (64 << 20, 128 << 20, 10**9)
    assert (host["Init"], host["Ulimits"][0]["Soft"]) == (False, 1000)
    assert set(inspected["NetworkSettings"]["Networks"]) == {everything["networksAdvanced"][0]["name"]}
    assert "no-new-privileges:true" in host["SecurityOpt"]
    assert host["CapDrop"] == ["ALL"]
    # Left out, it is `default`: the official plugin reads that as a change that replaces the container.
    assert host["NetworkMode"] == "bridge"
    container = engine.containers.get(created.id)
    assert container.exec_run(["/bin/cat", "/etc/app/one"]).output == b"one"


def test_a_container_writes_a_folder_of_the_host_as_the_given_user(
    plugin: Driver, engine: docker.DockerClient, everything: Values, tmp_path: Path
) -> None:
    user = f"{os.getuid()}:4321"
    inputs = everything | {"user": user, "volumes": [{"hostPath": str(tmp_path), "containerPath": "/data"}]}
    created = plugin.create("Container", inputs)

    engine.containers.get(created.id).exec_run(["/bin/sh", "-c", "echo saved > /data/file"])

    assert (tmp_path / "file").read_text() == "saved\n"
    assert engine.api.inspect_container(created.id)["Config"]["User"] == user
    seen = plugin.read(created)
    assert seen
    assert plugin.changes(seen, inputs) == []
    assert list(plugin.diff(seen, inputs | {"user": "1234:4321"}).replaces) == ["user"]


def test_an_ignored_network_mode_causes_no_diff(
    plugin: Driver, image: str, name: Callable[[str], str]
) -> None:
    inputs = {"name": name("it"), "image": image}
    created = plugin.create("Container", inputs)

    elsewhere = replace(created, outputs=created.outputs | {"networkMode": "default"})

    wanted = inputs | {"networkMode": "default"}  # what Pulumi's engine sends for an ignored property
    assert list(plugin.diff(elsewhere, wanted, ["networkMode"]).diffs) == []
    assert list(plugin.diff(created, wanted, ["networkMode"]).diffs) == []


def test_reading_a_stopped_container_causes_no_diff(
    plugin: Driver, engine: docker.DockerClient, everything: Values
) -> None:
    created = plugin.create("Container", everything)
    container = engine.containers.get(created.id)
    container.stop(timeout=5)

    stopped: Any = plugin.read(created)
    assert plugin.changes(stopped, everything) == []
    container.start()
    started: Any = plugin.read(stopped)
    assert plugin.changes(started, everything) == []


def test_reading_a_running_container_without_ports_leads_to_a_replacement_unless_they_are_ignored(
    plugin: Driver, engine: docker.DockerClient, everything: Values
) -> None:
    """Docker lists no ports of a container that is off its network, or restarts."""
    created = plugin.create("Container", everything)
    engine.networks.get(everything["networksAdvanced"][0]["name"]).disconnect(created.id)

    seen: Any = plugin.read(created)

    assert plugin.diff(seen, everything).replaces
    assert not plugin.diff(seen, everything, ["ports"]).replaces


def test_a_limit_that_docker_refuses_is_saved_and_not_tried_again(plugin: Driver, everything: Values) -> None:
    created = plugin.create("Container", everything)
    too_small = everything | {"memory": 1, "memorySwap": 1}

    with pytest.raises(Refused) as refused:
        plugin.update(created, too_small)

    assert plugin.changes(refused.value.unfinished, too_small) == []


@ours_only
def test_a_minimal_container_has_all_outputs_that_the_official_plugin_expects(
    plugin: Driver, image: str, name: Callable[[str], str]
) -> None:
    inputs = {"name": name("bare"), "image": image, "memory": 64}
    created = plugin.create("Container", inputs)

    assert created.outputs.keys() >= KEPT
    assert created.outputs["command"] == ["/bin/sleep", "600"]
    assert created.outputs["entrypoints"] == created.outputs["securityOpts"] == created.outputs["envs"] == []
    assert plugin.read(created) == created
    assert plugin.changes(created, inputs) == [], "the swap that Docker adds by itself is no difference"


# --- changes and drift ---


def test_changing_limits_updates_a_container_without_replacing_it(
    plugin: Driver, engine: docker.DockerClient, everything: Values
) -> None:
    created = plugin.create("Container", everything)
    wanted = everything | {"memory": 256, "memorySwap": 512, "restart": "always", "destroyGraceSeconds": 9}
    answer = plugin.diff(created, wanted)
    assert set(answer.diffs) == {"destroyGraceSeconds", "memory", "memorySwap", "restart"}
    assert list(answer.replaces) == []

    updated = plugin.update(created, wanted)

    seen = plugin.read(updated)
    assert seen
    assert plugin.changes(seen, wanted) == plugin.changes(updated, wanted) == []
    host = engine.api.inspect_container(created.id)["HostConfig"]
    assert (host["Memory"], host["MemorySwap"]) == (256 << 20, 512 << 20)
    assert host["RestartPolicy"]["Name"] == "always"


@ours_only
def test_manual_changes_to_a_container_are_detected_and_reverted(
    plugin: Driver, engine: docker.DockerClient, everything: Values
) -> None:
    ports = [{"internal": 9092, "external": free_port(), "ip": "127.0.0.1", "protocol": "udp"}]
    everything |= {"mustRun": True, "ports": ports}
    created = plugin.create("Container", everything)
    container = engine.containers.get(created.id)
    container.stop(timeout=5)
    container.update(mem_limit=100 << 20, memswap_limit=200 << 20)
    seen: Any = plugin.read(created)
    answer = plugin.diff(seen, everything)
    assert (list(answer.diffs), list(answer.replaces)) == (["memory", "memorySwap", "mustRun"], [])

    updated = plugin.update(seen, everything)

    container.reload()
    assert container.status == "running"
    assert plugin.changes(updated, everything) == []
    container.remove(force=True, v=True)
    assert plugin.read(updated) is None


# --- interrupted runs ---


@ours_only
@pytest.mark.parametrize("ran", [False, True], ids=["created", "started"])
def test_create_adopts_and_starts_the_container_of_an_interrupted_run(
    plugin: Driver, engine: docker.DockerClient, image: str, name: Callable[[str], str], ran: bool
) -> None:
    network = plugin.create("Network", {"name": name("net")})
    labels = LABELS | {"of": "the image"}
    left = engine.containers.create(image, name=name("it"), labels=labels, network_mode="bridge")
    if ran:
        left.start()
        network = plugin.create("Network", {"name": name("other")})

    created = plugin.create(
        "Container",
        {
            "name": name("it"),
            "image": image,
            "labels": labelled(),
            "networksAdvanced": [{"name": network.outputs["name"]}],
        },
    )

    left.reload()
    assert (created.id, left.status) == (left.id, "running")
    if not ran:  # a container that has started was fully set up before
        assert set(left.attrs["NetworkSettings"]["Networks"]) == {name("net")}
    assert plugin.read(created) == created


@ours_only
@pytest.mark.parametrize("labels", [[], labelled(**{"com.example.built-from": "2e"})], ids=["none", "others"])
def test_create_is_refused_if_a_different_container_has_the_name(
    plugin: Driver, engine: docker.DockerClient, image: str, name: Callable[[str], str], labels: list[Values]
) -> None:
    engine.containers.create(image, name=name("taken"), labels=LABELS)
    wanted = {"name": name("taken"), "image": image, "labels": labels, "envs": ["PASSWORD=hunter2"]}
    with pytest.raises(Refused, match=f"docker rm -f {name('taken')}") as refused:
        plugin.create("Container", wanted)
    assert "hunter2" not in str(refused.value)


# --- failures ---


@ours_only
def test_a_container_that_could_not_start_is_started_by_the_next_run(
    plugin: Driver, engine: docker.DockerClient, image: str, name: Callable[[str], str]
) -> None:
    ports = [{"internal": 80, "external": free_port(), "ip": "127.0.0.1"}]
    other = plugin.create("Container", {"name": name("first"), "image": image, "ports": ports})
    inputs = {"name": name("second"), "image": image, "ports": ports}
    with pytest.raises(Refused, match="port is already allocated") as refused:
        plugin.create("Container", inputs)
    left: Any = refused.value.unfinished
    plugin.delete(other)

    updated = plugin.update(left, inputs)

    assert engine.containers.get(updated.id).status == "running"
    assert plugin.changes(updated, inputs) == []


@ours_only
def test_create_with_a_missing_image_names_it_and_the_command_that_provides_it(
    plugin: Driver, name: Callable[[str], str]
) -> None:
    with pytest.raises(
        Refused, match=f"{CLOSED_ADDRESS}/nobody-has:1 .* could not be pulled .*messaging ready"
    ):
        plugin.create("Container", {"name": name("none"), "image": f"{CLOSED_ADDRESS}/nobody-has:1"})


@ours_only
def test_create_without_docker_fails_and_names_the_engines_address(start: Callable[..., Driver]) -> None:
    driver = start("docker", {"host": "unix:///nowhere/docker.sock", "disableDockerDaemonCheck": "true"})
    with pytest.raises(Refused, match=r"unix:///nowhere/docker\.sock .*DOCKER_HOST"):
        driver.create("Container", {"name": "impossible", "image": "any"})


# --- removal ---


def test_delete_lets_the_container_shut_down_within_its_grace_period(
    plugin: Driver, engine: docker.DockerClient, image: str, name: Callable[[str], str]
) -> None:
    volume = plugin.create("Volume", {"name": name("last-words")})
    mounted = [{"volumeName": volume.id, "containerPath": "/data"}]
    script = "trap 'sleep 1; echo bye > /data/bye; exit 0' TERM; : > /ready; while :; do sleep 0.1; done"
    inputs = {"name": name("polite"), "image": image, "command": ["/bin/sh", "-c", script]}
    created = plugin.create("Container", inputs | {"volumes": mounted, "destroyGraceSeconds": 20})
    running = engine.containers.get(created.id)
    until = time.monotonic() + 30
    while running.exec_run(["/bin/test", "-e", "/ready"]).exit_code:
        assert time.monotonic() < until

    plugin.delete(created)

    reader = plugin.create("Container", {"name": name("reader"), "image": image, "volumes": mounted})
    assert engine.containers.get(reader.id).exec_run(["/bin/cat", "/data/bye"]).output == b"bye\n"


@ours_only
def test_deleting_a_container_twice_succeeds(plugin: Driver, image: str, name: Callable[[str], str]) -> None:
    created = plugin.create("Container", {"name": name("it"), "image": image})
    plugin.delete(created)
    plugin.delete(created)
