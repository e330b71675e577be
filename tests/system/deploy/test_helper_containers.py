"""No helper container outlasts a killed run, and none of a living run is removed. Kafka does not run."""

import contextlib
import signal
import subprocess
import sys
import uuid
from types import SimpleNamespace

import docker
import pytest

from messaging.docker import commands, data_folders, files, helpers
from messaging.docker.docker_engine import connected
from messaging.docker.node_files import DATA_FOLDER, NodeFiles
from messaging.docker.stack_engine import StackEngine
from tests.fakes.docker_containers import OWNER
from tests.support import harness, site_images

pytestmark = pytest.mark.timeout(300)

PROGRAM = """
import os, signal, sys, docker
from messaging.components.dynamic import preflight_probe, secret_files, start_check, store_probe
from messaging.components.dynamic.preflight_probe import Reach
from messaging.docker import helpers
from messaging.docker.data_folders import NodeFolder
from messaging.docker.docker_engine import connected
from messaging.docker.node_files import NodeFiles

step, work, image, volume, node, folder = sys.argv[1:]
request = getattr(docker.APIClient, step)

def stop_after(client, *arguments, **options):
    setattr(docker.APIClient, step, request)
    answer = request(client, *arguments, **options)
    print(answer["Id"] if step == "create_container" else arguments[0], flush=True)
    os.kill(os.getpid(), signal.SIGSTOP)
    return answer

setattr(docker.APIClient, step, stop_after)
with connected() as client:
    exec(work)
"""
"""Does some work, and stops after the first request of one kind, with the helper's id."""
WORK = {
    "data folder": "NodeFolder(path=f'{folder}/data', cluster_id='id', image=image).inspect(client)",
    "host probe": "preflight_probe.inspect(client, image)",
    "node files": "NodeFiles(client, node).read('file')",
    "port probe": "preflight_probe.unanswered({'a': Reach(engine='', free=(), targets=())}, image)",
    "secret files": "secret_files.write(client, {'image': image, 'volume': volume, 'files': {'a': 'b'}})",
    "start check": "start_check.faults('', image, {}, [], pull=False)",
    "store probe": "store_probe.owner(client, image, folder)",
}


@pytest.fixture
def client():
    with connected() as client:
        yield client


@pytest.fixture(scope="module")
def image():
    return site_images.images_in_use()["kafka"]


@pytest.fixture
def own(client, image, tmp_path):
    """A volume, and a stopped node that has it as its data folder."""
    name = f"test-helpers-{uuid.uuid4().hex[:8]}"
    client.create_volume(name)
    host = client.create_host_config(binds=[f"{name}:{DATA_FOLDER}"], network_mode="none")
    client.create_container(image, name=name, host_config=host)
    yield SimpleNamespace(image=image, volume=name, node=name, folder=str(tmp_path))
    for container in client.containers(all=True, filters={"volume": name}):
        client.remove_container(container["Id"], force=True, v=True)
    with contextlib.suppress(docker.errors.NotFound):
        client.remove_volume(name)


@pytest.fixture
def stopped_run(client, own):
    """Starts a process that stops after a step of its work; returns it, and the id of its helper."""
    with contextlib.ExitStack() as cleanup:

        def remove(helper):
            with contextlib.suppress(docker.errors.APIError):
                client.remove_container(helper, force=True, v=True)

        def start(step, work):
            command = [sys.executable, "-c", PROGRAM, step, work, own.image, own.volume, own.node, own.folder]
            process = cleanup.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
            cleanup.callback(process.kill)
            helper = process.stdout.readline().strip()
            assert helper
            cleanup.callback(remove, helper)
            return process, helper

        yield start


def state(client, container):
    return next((listed["State"] for listed in client.containers(all=True, filters={"id": container})), None)


def resume(process):
    """Continues a process until it ends, and returns its exit code. It may not have stopped yet."""
    harness.wait_for(
        lambda: process.send_signal(signal.SIGCONT) or process.poll() is not None, "the run's end"
    )
    return process.returncode


@pytest.mark.parametrize("work", WORK)
def test_docker_removes_a_helper_with_its_own_volumes_when_its_run_is_killed(client, own, stopped_run, work):
    process, helper = stopped_run("start", WORK[work])
    mounts = client.inspect_container(helper)["Mounts"]
    # A node's helper shares the volumes of the node, which stay.
    shared = {mount.get("Name") for mount in client.inspect_container(own.node)["Mounts"]}
    unnamed = {mount["Name"] for mount in mounts if mount["Type"] == "volume"} - shared
    assert state(client, helper) == "running"

    process.kill()

    harness.wait_for(lambda: state(client, helper) is None, "the helper's removal")
    assert not [name for name in unnamed if data_folders.find_volume(client, name)]


def test_only_helpers_that_never_started_are_abandoned_and_none_blocks_a_deletion(client, own, stopped_run):
    """One story, because it takes as long as a helper needs to count as abandoned."""
    living, running = stopped_run("start", WORK["data folder"])
    suspended, unstarted = stopped_run("create_container", WORK["store probe"])
    lock = f"with helpers.expiring_lock(client, image, '{own.node}-lock', seconds=60): pass"
    left = []
    for work in (lock, WORK["node files"], WORK["secret files"]):
        process, helper = stopped_run("create_container", work)
        process.kill()
        left.append(helper)
    helpers.remove_abandoned(client, wait=False)
    assert state(client, left[-1]) == "created", "its run could be about to start it"

    client.remove_container(own.node, v=True)
    data_folders.remove_volume(client, data_folders.find_volume(client, own.volume))
    StackEngine(owner=OWNER).look()  # as before each `pulumi destroy`

    assert not data_folders.find_volume(client, own.volume)
    assert [state(client, helper) for helper in (*left, unstarted)] == [None] * 4
    assert state(client, running) == "running"
    assert (resume(living), resume(suspended)) == (0, 0)
    assert state(client, running) is None


def test_a_nodes_script_finishes_after_its_run_is_killed(client, own, stopped_run):
    script = "until [ -e go ]; do sleep 0.1; done; head -c 20M /dev/zero; echo finished >file"
    process, _ = stopped_run("exec_start", f"NodeFiles(client, node).run({script!r})")
    (helper,) = client.containers(filters={"volume": own.volume})
    harness.wait_for(lambda: script in str(client.top(helper)), "the script's start")

    process.kill()
    process.wait()
    files.put_files(client, own.node, DATA_FOLDER, {"go": ""})

    harness.wait_for(lambda: state(client, helper["Id"]) is None, "the helper's removal")
    assert NodeFiles(client, own.node).read("file") == b"finished\n"


def test_a_lock_excludes_others_and_expires_after_its_run_is_killed(client, own, stopped_run):
    name = f"{own.node}-lock"
    process, lock = stopped_run(
        "start", f"with helpers.expiring_lock(client, image, {name!r}, seconds=5): pass"
    )
    process.kill()
    with helpers.expiring_lock(client, own.image, name, seconds=5) as is_ours:
        assert not is_ours

    harness.wait_for(lambda: state(client, lock) is None, "the lock's end")
    with helpers.expiring_lock(client, own.image, name, seconds=5) as is_ours:
        assert is_ours


def test_a_helper_ends_at_its_time_limit_although_its_input_stays_open(client, image):
    with helpers.helper_container(client, image, "test", host={}, seconds=1) as helper:
        harness.wait_for(lambda: state(client, helper) is None, "the helper's end")


def test_files_are_written_to_a_stopped_node_and_read_again(client, own):
    node = NodeFiles(client, own.node)
    node.write("file", b"\xff")
    files.put_files(client, own.node, DATA_FOLDER, {"holds/a": "why", "holds/b": ""}, subfolders=["holds"])

    assert node.read("file") == b"\xff"
    assert node.run("ls holds").split() == [b"a", b"b"]
    assert files.read_files(client, own.node, f"{DATA_FOLDER}/holds") == {"a": b"why", "b": b""}
    assert client.containers(all=True, filters={"volume": own.volume, "label": helpers.LABEL}) == []
    with helpers.helper_container(client, own.image, "test", host={}) as helper:
        assert commands.run_in(client, helper, ["sleep", "60"], seconds=1).code == commands.TIMED_OUT
