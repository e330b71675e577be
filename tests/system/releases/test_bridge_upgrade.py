"""Upgrades of stacks with a bridge: from the stack's Mosquitto to RabbitMQ, and on a broker of one's own."""

import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress

import yaml
from paho.mqtt.client import Client
from paho.mqtt.enums import CallbackAPIVersion

from tests.support import devices, foreign_cluster, harness, mosquitto
from tests.support.devices import Reader, publish, reading, readings
from tests.support.releases import COMMITS, WITH_MOSQUITTO, give_mosquitto, install

BRIDGE = "mqtt-bridge-dev"
MOSQUITTO = "mosquitto-dev"
BACKLOG = 20_000


def set_pattern(workspace, pattern):
    file = workspace.root / "schemas/streams.yaml"
    document = yaml.safe_load(file.read_text())
    stream = document["streams"]["sensor-data"]
    stream["mqtt"] = {"topic": pattern}
    stream["environments"]["dev"]["partitions"] = 3
    file.write_text(yaml.safe_dump(document))


def deploy(workspace, pattern):
    set_pattern(workspace, pattern)
    workspace.up("--skip-preview")
    devices.wait_until_connected(workspace)


def wait_for_one_filter(workspace):
    def filters():
        saved = workspace.container(BRIDGE).exec_run(["cat", "/var/lib/bridge/state.json"]).output
        return yaml.safe_load(saved)["filters"]

    harness.wait_for(lambda: len(filters()) == 1, "the end of the earlier subscription")


@contextmanager
def publishing(port):
    """A device publishes without pause, and sends nothing again. Yields the acknowledged numbers."""
    acknowledged = []
    numbers = itertools.count()
    stop = threading.Event()

    def publish_until_cut_off():
        client = Client(CallbackAPIVersion.VERSION2, reconnect_on_failure=False)
        client.connect("127.0.0.1", port)
        with closing(client.socket()):
            while not stop.wait(0.005):
                number = next(numbers)
                message = client.publish("devices/steady/readings", reading(number), qos=1)
                deadline = time.monotonic() + 10
                while not message.is_published():
                    if client.loop(0.5) or time.monotonic() > deadline:
                        return
                acknowledged.append(number)

    def run():
        while not stop.wait(0.05):
            with suppress(OSError, RuntimeError):
                publish_until_cut_off()

    with ThreadPoolExecutor() as pool:
        running = pool.submit(run)
        try:
            yield acknowledged
        finally:
            stop.set()
        running.result()


def wait_for_more(acknowledged):
    before = len(acknowledged)
    harness.wait_for(lambda: len(acknowledged) > before + 100, "a broker that serves the device", 120)


def test_an_upgrade_empties_mosquittos_queue_while_devices_publish_or_leaves_it_running(tmp_path):
    today = harness.new_workspace(tmp_path)
    port = today.port(1883)
    with today:
        today.configure("mqtt.enabled", "true")
        today.configure("mqtt.clientId", "our-bridge")
        released = install(WITH_MOSQUITTO, tmp_path / "released", today)
        give_mosquitto(released)
        deploy(released, devices.PATTERN)
        set_pattern(today, devices.PATTERN)
        deployed = [today.container(name).id for name in (MOSQUITTO, BRIDGE)]

        with closing(Reader(today)) as reader:
            with publishing(port) as acknowledged:
                assert f"replaces Mosquitto ({today.name(MOSQUITTO)})" in today.pulumi("preview").text
                for part in ("--target=**::bridge-container", "--exclude=**::mqtt-rabbitmq-dev"):
                    today.up("--skip-preview", part, check=False)
                    assert [today.container(name).id for name in (MOSQUITTO, BRIDGE)] == deployed, part

                today.command("messaging", "hold", "sensor-data")
                refused = today.up("--skip-preview", "--continue-on-error", check=False)
                assert refused.code
                assert "messaging resume" in refused.text, refused.text
                assert [today.container(name).id for name in (MOSQUITTO, BRIDGE)] == deployed
                wait_for_more(acknowledged)
                today.command("messaging", "resume")

                killed = today.start("pulumi", "up", "--yes", "--skip-preview", "--stack", today.stack)
                try:
                    harness.wait_for(
                        lambda: today.container(MOSQUITTO).status == "exited",
                        "Mosquitto's end",
                        180,
                        pause=0.05,
                    )
                finally:
                    harness.kill(killed)
                today.container(MOSQUITTO).start()
                wait_for_more(acknowledged)
                publish(port, readings(range(BACKLOG), 1))
                today.finish_killed_up("--skip-preview")
                wait_for_more(acknowledged)

            def missing():
                reader.has(0)
                queued = set(range(BACKLOG)).difference(reader.numbers["d-0"])
                return queued, set(acknowledged).difference(reader.numbers["steady"])

            with suppress(AssertionError):
                harness.wait_for(lambda: not any(missing()), "all messages")
            assert missing() == (set(), set())
            assert reader.numbers["steady"] == sorted(set(reader.numbers["steady"]))
        assert (
            today.command("messaging", "health", "-o", "json", check=False).json()["bridge"]["losses"] == []
        )
        assert [name for name in today.remains() if "mosquitto" in name] == []
        today.pulumi("preview", "--expect-no-changes")


def test_an_upgrade_that_also_widens_the_pattern_writes_each_message_once(tmp_path):
    """The released bridge saved no patterns."""
    today = harness.new_workspace(tmp_path)
    port = today.port(1883)
    host = foreign_cluster.bridge()
    with today, mosquitto.running(tmp_path, port, f"listener {port} {host}"):
        today.configure("mqtt.url", f"mqtt://{host}:{port}")
        deploy(install(COMMITS["0.4.0"], tmp_path / "released", today), devices.PATTERN)
        with closing(Reader(today)) as reader:
            publish(port, readings([0], 1), retain=True)
            harness.wait_for(lambda: reader.has(1), "the retained message")
            today.container(BRIDGE).stop()
            publish(port, readings(range(1, 1500), 1))

            deploy(today, f"{devices.PATTERN}/#")
            wait_for_one_filter(today)
            today.pulumi("preview", "--expect-no-changes")
            today.command("messaging", "hold", "sensor-data")
            publish(port, readings(range(1500, 3000), 1))
            deploy(today, "moved/{sensor_id}")
            today.command("messaging", "resume")
            wait_for_one_filter(today)
            publish(port, [*readings([-1], 1), ("moved/d-0", reading(3000))])

            harness.wait_for(lambda: reader.has(3001), "all messages")
            assert reader.numbers == {"d-0": list(range(3001))}
