"""examples/quix runs exactly once with a login, and with only the rights that its README declares."""

import json
import re
import shutil
import time

import pytest
import yaml

from tests.support import examples, harness

pytestmark = pytest.mark.timeout(900)
README = (harness.ROOT / "examples/quix/README.md").read_text()
WINDOW_MS = 300_000


@pytest.fixture
def site(tmp_path):
    workspace = harness.new_workspace(tmp_path)
    schemas = workspace.root / "schemas"
    streams = yaml.safe_load((schemas / "streams.yaml").read_text())["streams"]
    used = {
        name: streams[name]
        | {"access": {}, "deadLetters": streams[name]["deadLetters"] | {"queues": "general"}}
        for name in ("sensor-data", "metrics")
    }
    shutil.rmtree(schemas / "history")
    for file in schemas.glob("*.avsc"):
        if not file.name.startswith(tuple(used)):
            file.unlink()
    services = yaml.safe_load(re.search(r"```yaml\n(.*?)```", README, re.DOTALL)[1])
    (schemas / "streams.yaml").write_text(json.dumps({"streams": used} | services))
    with workspace:
        workspace.shell("messaging schema record")
        workspace.configure("security.profile", "tls+scram")
        workspace.up("--skip-preview")
        yield workspace


def test_a_window_is_counted_once_through_a_kill_and_the_loss_of_local_state(site, tmp_path):
    folder = examples.copy("quix", tmp_path)
    command = [examples.environment_of(folder) / "bin/python", "windows.py"]
    printed = site.shell('eval "$(messaging client-config --for env --user windows)"; env -0').out
    variables = dict(line.split("=", 1) for line in printed.split("\0") if line)
    start = (int(time.time() * 1000) // WINDOW_MS - 12) * WINDOW_MS

    def send(*readings):
        lines = (
            json.dumps({"sensor_id": sensor, "timestamp": start + minute * 60_000, "value": 1, "unit": "K"})
            for sensor, minute in readings
        )
        site.shell("messaging topic produce sensor-data", text="\n".join([*lines, ""]))

    def counts():
        lines = site.shell("messaging topic consume metrics -o json").out.splitlines()
        values = [json.loads(line)["value"] for line in lines]
        return [(value["labels"]["sensor_id"], value["value"]) for value in values]

    def counts_after(process, windows):
        harness.wait_for(lambda: process.poll() or len(counts()) >= windows, "a window", 120, pause=2)
        return counts()

    send(("a", 0), ("a", 1), ("b", 1), ("b", 6))
    with examples.running(command, folder, variables) as process:
        assert counts_after(process, 1) == [("b", 1)]
        process.kill()
    shutil.rmtree(folder / "state")
    send(("a", 2), ("a", 6))
    with examples.running(command, folder, variables) as process:
        assert counts_after(process, 2) == [("b", 1), ("a", 3)]
