"""A node's folder is used and removed only if it is the cluster's. These run the real scripts."""

import subprocess
import sys
from contextlib import nullcontext
from unittest.mock import Mock

import pytest
from docker.errors import APIError, ImageNotFound

from messaging.components.dynamic import data_folder
from messaging.components.dynamic.provider import Refusal
from messaging.docker import data_folders
from messaging.docker.docker_engine import DockerEngineError
from tests.fakes.docker_containers import OWNER

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the scripts need GNU's stat")


@pytest.fixture
def client(monkeypatch):
    """An engine without volumes. It runs a container's script here, on the sources of its mounts."""
    client = Mock(create_host_config=dict)
    client.volumes.return_value = {"Volumes": []}
    client.containers.return_value = []
    client.create_container.return_value = {"Id": "helper"}

    def exec_create(_container, command, **_):
        for mount in client.create_container.call_args.kwargs["host_config"]["mounts"]:
            command = [word.replace(mount["Target"], mount["Source"]) for word in command]
        return {"Id": subprocess.run(command, capture_output=True, check=False)}

    client.exec_create = exec_create
    client.exec_inspect = lambda ran: {"ExitCode": ran.returncode}
    client.exec_start = lambda ran: ran.stdout + ran.stderr
    monkeypatch.setattr(data_folder, "connected", lambda _: nullcontext(client))
    return client


@pytest.fixture
def folder(tmp_path):
    folder = tmp_path / "kafka-1-data"
    folder.mkdir()
    (folder / "meta.properties").write_text(f"cluster.id={OWNER.cluster_id()}\n")
    return folder


def volume(folder):
    labels = OWNER.labels("data") | {data_folders.IMAGE_LABEL: "kafka"}
    return {"Name": folder.name, "Labels": labels, "Options": data_folders.volume_options(str(folder))}


def inputs(folder):
    names = {"path": str(folder), "volume": folder.name, "clusterId": OWNER.cluster_id()}
    return names | {"image": "kafka", "dockerHost": "", "labels": {}}


def test_destroy_removes_a_folder_only_once_its_volume_is_gone(client, folder):
    client.volumes.return_value = {"Volumes": [volume(folder)]}
    data_folder.DataFolderProvider().delete("id", inputs(folder))
    assert folder.exists()

    client.volumes.return_value = {"Volumes": []}
    data_folder.DataFolderProvider().delete("id", inputs(folder))
    assert not folder.exists()


def test_folder_with_only_a_log_level_counts_as_empty(client, folder):
    (folder / "meta.properties").rename(folder / data_folders.LOG_LEVEL_FILE)
    client.volumes.return_value = {"Volumes": []}

    data_folder.DataFolderProvider().delete("id", inputs(folder))

    assert not folder.exists()


def test_update_creates_no_empty_folder_for_a_volume_whose_disk_is_not_mounted(client, tmp_path):
    absent = tmp_path / "kafka-1-data"
    client.volumes.return_value = {"Volumes": [volume(absent)]}

    data_folder.DataFolderProvider().apply({}, inputs(absent))

    assert not absent.exists()


@pytest.mark.parametrize("is_link", [False, True], ids=["another cluster's data", "a link"])
def test_foreign_folder_is_neither_used_nor_removed(client, folder, is_link):
    if is_link:
        folder.symlink_to(folder.rename(folder.with_name("elsewhere")))
    else:
        (folder / "meta.properties").write_text("cluster.id=another\n")

    with pytest.raises(Refusal, match="cannot use"):
        data_folder.DataFolderProvider().apply({}, inputs(folder))
    with pytest.raises(DockerEngineError, match="the volume kafka-1-data stays"):
        data_folders.remove_volume(client, volume(folder))
    data_folder.DataFolderProvider().delete("id", inputs(folder))

    assert (folder / "meta.properties").exists()


@pytest.mark.parametrize(
    ("failure", "reason"),
    [
        ({"exec_inspect": lambda _: {"ExitCode": 1}}, "Check its disk"),
        ({"create_container": Mock(side_effect=APIError("no space"))}, "no space"),
        ({"inspect_image.side_effect": ImageNotFound("kafka"), "images.return_value": []}, "any version"),
    ],
)
def test_volume_stays_if_its_folder_cannot_be_inspected(client, folder, failure, reason):
    client.configure_mock(**failure)

    with pytest.raises((DockerEngineError, APIError), match=reason):
        data_folders.remove_volume(client, volume(folder))

    client.remove_volume.assert_not_called()
