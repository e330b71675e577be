"""The runbook brings back what stray folders hold, after a broker has lost the cluster's metadata.

Takes root and five minutes.
"""

import json
import re
from dataclasses import replace

import pytest

from tests.support import cluster, harness, manual, runbooks
from tests.support.faults import files

pytestmark = [harness.needs(root=True), pytest.mark.timeout(3000)]
TOPIC = "sensor-data"
GROUP = "alerting"
THREE_PARTITIONS = {"streams": {TOPIC: {"environments": {"dev": {"partitions": 3}}}}}


@pytest.fixture
def platform(tmp_path):
    workspace = harness.new_workspace(tmp_path)
    try:
        cluster.keep_one_stream(workspace)
        manual.edit(workspace.root / "schemas" / "streams.yaml", THREE_PARTITIONS)
        workspace.up("--skip-preview")
        yield workspace
    finally:
        replace(workspace, instance=rescue_instance(workspace)).remove()
        workspace.remove()


def rescue_instance(platform):
    return f"{platform.instance}r"


def messaging(platform, *words, **options):
    return platform.command("messaging", *words, **options)


def write(platform, numbers):
    readings = (
        {"sensor_id": f"s{n % 20}", "timestamp": n, "value": n, "unit": "celsius", "location": "hall"}
        for n in numbers
    )
    messaging(platform, "topic", "produce", TOPIC, text="\n".join(map(json.dumps, readings)))


def contents(platform):
    """Returns the decoded messages with their places and times, and the group's lag."""
    lines = messaging(platform, "topic", "consume", TOPIC, "-o", "json").out.splitlines()
    fields = ("partition", "offset", "timestamp", "key", "value")
    messages = sorted([message[name] for name in fields] for message in map(json.loads, lines))
    return messages, messaging(platform, "group", "lag", GROUP, "-o", "json").json()


def lose_metadata(platform):
    """Empties the metadata log, as a start on a full disk did."""
    node = platform.container("kafka-dev")
    node.kill()
    node.wait()
    folder = files.data_folder(node)
    for segment in folder.glob("__cluster_metadata-0/*.log"):
        segment.write_bytes(b"")
    node.start()
    harness.wait_for(lambda: not list(folder.glob(f"{TOPIC}-?")), "stray folders", 300)


def follow(platform, block):
    """Runs a block with the test's own names and ports, on one broker in place of production's three."""
    block = re.sub(r"kafka-1( kafka-2 kafka-3)?", platform.name("kafka-dev"), block)
    block = block.replace("--stack prod", "--stack dev")
    block = re.sub(r"(?<=instance: )rescue|(?<= )rescue(?=-)", rescue_instance(platform), block)
    return runbooks.run(platform, block.replace("portOffset: 4000", f"portOffset: {harness.free_offset()}"))


def test_the_runbook_restores_messages_schemas_and_offsets_from_stray_folders(platform):
    write(platform, range(100))
    messaging(platform, "group", "reset-offsets", GROUP, "-t", TOPIC, "--to", "end", "--execute", "--yes")
    messaging(platform, "restart", "kafka-dev", "--yes")  # raises leader epochs
    write(platform, range(100, 160))
    before = contents(platform)
    lose_metadata(platform)
    check, *steps = runbooks.blocks("disks.md", "Stray folders hold messages")

    assert f"{TOPIC}-0." in follow(platform, check).out
    for step in steps:
        follow(platform, step)

    assert len(before[0]) == 160
    assert contents(platform) == before
    write(platform, range(160, 180))
    messaging(platform, "health")
    platform.pulumi("preview", "--refresh", "--expect-no-changes")
    assert replace(platform, instance=rescue_instance(platform)).remains() == []
