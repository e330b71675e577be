"""Something else fills the disk that all three brokers of production share. Needs root."""

import pytest

from tests.support import cluster, harness
from tests.support.faults import disk, files
from tests.support.sequences.site import FLOODED_TOPIC, deployed

pytestmark = harness.needs("mount", "mkfs.ext4", root=True)
BROKERS = (1, 2, 3)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with deployed(tmp_path_factory.mktemp("shared"), hosts=1) as platform:
        yield platform


def waiting(site):
    findings = site.messaging("health", "-o", "json", check=False).json()["findings"]
    return {finding["subject"] for finding in findings if finding["kind"] == "out-of-disk"}


def test_all_brokers_stop_cleanly_and_come_back_by_themselves(site):
    site.messaging("topic", "produce", FLOODED_TOPIC, "-k", "a", "-v", '{"text": "written before"}', "--yes")
    folders = [files.data_folder(site.node(broker)) for broker in BROKERS]

    disk.fill_bytes(site.mounts[0], leave=40 * 2**20)

    harness.wait_for(lambda: waiting(site) == set(map(site.name, BROKERS)), "all brokers wait", 120)
    assert [(folder / ".kafka_cleanshutdown").exists() for folder in folders] == [True] * 3
    disk.free(site.mounts[0])
    cluster.wait_until_healthy(site.workspace, 300)
    assert "written before" in site.messaging("topic", "consume", FLOODED_TOPIC).out
