"""Checks, creation and removal of data folders, with real Docker and a real disk but no Kafka. Needs root."""

import uuid

import docker
import pytest

from messaging.components.dynamic import preflight_facts, preflight_folders
from messaging.components.dynamic.data_folder import DataFolderProvider
from messaging.components.dynamic.provider import Refusal
from messaging.conventions.naming import DATA, Owner
from messaging.docker import data_folders
from messaging.docker.docker_engine import DockerEngineError, pull_if_missing
from tests.support import disks, harness, site_images

pytestmark = harness.needs("mount", "mkfs.ext4", root=True)


class Node:
    """A node's folder and volume."""

    def __init__(self, chosen):
        self.api = harness.client().api
        self.owner = Owner(project="messaging", stack="dev", instance=f"g{uuid.uuid4().hex[:6]}")
        self.name = self.owner.name("kafka-1")
        self.folder = chosen / f"{self.name}-data"
        self.image = site_images.images_in_use()["kafka"]
        pull_if_missing(self.api, self.image)
        self.inputs = {
            "dockerHost": "",
            "path": str(self.folder),
            "clusterId": self.owner.cluster_id(),
            "image": self.image,
            "volume": self.folder.name,
            "labels": self.owner.labels(DATA)
            | {data_folders.IMAGE_LABEL: data_folders.repository(self.image)},
        }

    def fill(self, cluster_id=""):
        (self.folder / "orders-0").mkdir(parents=True)
        (self.folder / "meta.properties").write_text(f"cluster.id={cluster_id or self.owner.cluster_id()}\n")

    def bind(self, labels=None):
        options = data_folders.volume_options(str(self.folder))
        return self.api.create_volume(
            self.folder.name, driver_opts=options, labels=labels or self.inputs["labels"]
        )

    @property
    def volume(self):
        return data_folders.find_volume(self.api, self.folder.name)

    def faults(self, wanted, *, deployed=None, overrides=(), free_mib=1):
        def claim(path):
            names = {"project": "messaging", "stack": "dev", "instance": self.owner.instance}
            needs = {"containers": [self.name], "localImages": [], "published": {}, "freeDiskMib": free_mib}
            return names | needs | {"dockerHost": "", "folders": {self.name: str(path)} if path else {}}

        held = {} if deployed is None else claim(deployed)
        facts = preflight_facts.observe(claim(wanted))
        allowed = dict.fromkeys(overrides, "a test")
        return "\n".join(
            preflight_folders.faults(
                claim(wanted), held, facts, image=self.image, overrides=allowed, previewing=True
            )
        )


@pytest.fixture(scope="module")
def disk(tmp_path_factory):
    with disks.new(tmp_path_factory.mktemp("disk"), 50 * disks.MEGABYTE) as mounted:
        yield mounted


@pytest.fixture
def node(disk):
    new_node = Node(disk.mount)
    yield new_node
    if new_node.volume:
        new_node.api.remove_volume(new_node.folder.name)


def test_check_accepts_a_mounted_disk_with_room_and_creates_nothing(node):
    assert node.faults(node.folder) == ""
    assert "freeDisk requires 500 MiB" in node.faults(node.folder, free_mib=500)
    assert not node.folder.exists()


def test_check_refuses_a_chosen_folder_that_is_missing_and_does_not_create_it(node, disk):
    assert "does not exist" in node.faults(disk.mount / "typo" / node.folder.name)
    assert not (disk.mount / "typo").exists()


def test_check_refuses_a_bare_mount_point_unless_an_override_allows_it(node, disk):
    with disk.unmounted():
        assert "Mount its own disk" in node.faults(node.folder)
        assert node.faults(node.folder, overrides=[f"data in {disk.mount}"]) == ""


def test_check_refuses_a_volume_without_its_disk_also_if_somebody_creates_the_folder(node, disk):
    node.bind()
    with disk.unmounted():
        assert "is missing" in node.faults(node.folder, deployed=node.folder)
        node.folder.mkdir()
        assert "Mount its own disk" in node.faults(node.folder, deployed=node.folder)


def test_check_refuses_old_data_for_a_new_node(node):
    node.fill()
    assert "state does not know" in node.faults(node.folder)


def test_check_refuses_a_new_folder_until_the_data_was_copied_there(node):
    assert "would start empty" in node.faults(node.folder, deployed="")
    node.fill()
    assert node.faults(node.folder, deployed="") == ""


def test_check_refuses_to_drop_the_folder_of_a_node(node):
    node.fill()
    assert "would start empty" in node.faults("", deployed=node.folder)
    node.bind()
    assert "cannot go back" in node.faults("", deployed=node.folder)
    assert "reclaim --volumes" in node.faults("")


@pytest.mark.parametrize("kind", ["another cluster", "other files", "link"])
def test_a_foreign_folder_is_neither_used_nor_removed(node, kind):
    node.fill("another" if kind == "another cluster" else "")
    if kind == "other files":
        (node.folder / "meta.properties").unlink()
    elif kind == "link":
        node.folder.symlink_to(node.folder.rename(f"{node.folder}-real").name)

    assert "something else" in node.faults(node.folder)
    with pytest.raises(Refusal):
        DataFolderProvider().create(node.inputs)
    DataFolderProvider().delete("id", node.inputs)

    assert (node.folder / "orders-0").is_dir()


def test_update_does_not_create_the_missing_folder_of_a_volume(node):
    node.bind()
    DataFolderProvider().update("id", node.inputs, node.inputs)
    assert not node.folder.exists()


def test_create_binds_the_volume_to_copied_data_before_docker_makes_an_empty_one(node):
    node.fill()
    DataFolderProvider().create(node.inputs)
    assert node.volume["Options"]["device"] == str(node.folder)


def test_delete_keeps_the_data_of_a_retained_volume_until_that_is_removed(node):
    node.fill()
    node.bind()
    DataFolderProvider().delete("id", node.inputs)
    assert node.folder.exists()

    data_folders.remove_volume(node.api, node.volume)
    assert not node.folder.exists()


def test_removal_without_the_disk_keeps_the_volume_and_says_so(node, disk, capsys):
    node.fill()
    with disk.unmounted():
        DataFolderProvider().delete("id", node.inputs)
        with pytest.raises(DockerEngineError, match="not mounted"):
            data_folders.remove_volume(node.api, node.bind())
    assert "not mounted" in capsys.readouterr().out
    assert node.volume


def test_removal_of_a_volume_in_use_keeps_its_data(node):
    node.fill()
    node.bind()
    user = harness.client().containers.create(node.image, volumes=[f"{node.folder.name}:/data"])
    try:
        with pytest.raises(docker.errors.APIError):
            data_folders.remove_volume(node.api, node.volume)
    finally:
        user.remove(v=True)
    assert node.folder.exists()


def test_a_volume_that_was_bound_by_hand_is_accepted_and_keeps_its_folder(node):
    node.fill()
    node.bind(node.owner.labels(DATA))
    assert node.faults("", deployed="") == ""
    data_folders.remove_volume(node.api, node.volume)
    assert node.folder.exists()
