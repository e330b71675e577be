"""Devices log in at a secured stack's RabbitMQ: `messaging device`, updates, faults and a recovery.

The tests share one platform, in this order. `-s` shows the times for a fleet.
"""

import json
import ssl
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime

import pytest
import yaml
from paho.mqtt.client import MQTTv5

from messaging.backup.store import Location, Store
from messaging.conventions.naming import DEVICES_TOPIC
from messaging.devices import rabbit_rules
from tests.support import devices, harness
from tests.support.device_logins import SecuredBroker

pytestmark = pytest.mark.timeout(900)
MAC = "a4:cf:12:0b:7e:01"
LONG = "L" * 128
FLEET = 10_000


class Site:
    def __init__(self, workspace, store):
        self.workspace = workspace
        self.store = store
        self.broker = SecuredBroker(workspace)

    def run(self, *words, **options):
        done = self.workspace.command("messaging", *words, **options)
        assert "Traceback" not in done.text, done.text
        return done

    def device(self, *words, **options):
        return self.run("device", *words, **options)

    def names(self, *words):
        return self.device("list", "-o", "name", *words).out.split()

    def findings(self):
        health = self.run("health", "-o", "json", check=False).json()
        return [finding for finding in health["findings"] if "device" in finding["kind"] + finding["subject"]]

    def set_pattern(self, pattern):
        file = self.workspace.root / "schemas/streams.yaml"
        catalogue = yaml.safe_load(file.read_text())
        catalogue["streams"]["sensor-data"]["mqtt"] = {"topic": pattern}
        file.write_text(yaml.safe_dump(catalogue))

    def sensors(self):
        lines = self.run("topic", "consume", "sensor-data", "-o", "json").out.splitlines()
        return {json.loads(line)["value"]["sensor_id"] for line in lines}

    def wait_for_point(self):
        now = time.time() * 1000
        store = Store.open(Location(str(self.store)))
        harness.wait_for(
            lambda: store.newest() and store.newest().saved_at > now, "a new point", 180, pause=1
        )
        return store.newest()

    @contextmanager
    def stopped(self, name):
        self.workspace.container(name).stop()
        try:
            yield
        finally:
            self.run("start")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    store = tmp_path_factory.mktemp("stores") / "live"
    store.mkdir()
    with harness.new_workspace(tmp_path_factory.mktemp("logins")) as workspace:
        site = Site(workspace, store)
        site.set_pattern(devices.PATTERN)
        workspace.change_settings("mqtt", {"enabled": True})
        workspace.change_settings("security", {"profile": "tls+scram"})
        workspace.change_settings("backup", {"to": str(store), "every": "5s"})
        workspace.change_settings("monitoring", {"enabled": False})
        workspace.up("--skip-preview")
        site.device("add", "s", "s.1", "s-1", "s/1", MAC, LONG)
        yield site


def test_each_reading_reaches_the_stream_under_its_devices_name(site):
    names = {"s", "s.1", "s-1", MAC, LONG}

    assert all(map(site.broker.accepts, names))

    harness.wait_for(lambda: site.sensors() >= names, "the readings", 120)
    assert site.findings() == []


@pytest.mark.parametrize("other", ["s.1", "s/1", "s-1", "S", "+", "*"])
def test_a_device_neither_writes_nor_reads_as_another(site, other):
    assert other == "+" or not site.broker.accepts("s", f"devices/{other}/readings")
    assert other == "s/1" or not site.broker.subscribes("s", f"devices/{other}/#")
    assert not site.broker.accepts("s/1", "devices/s/readings")


def test_a_device_subscribes_only_below_its_name(site):
    assert site.broker.subscribes("s.1", "devices/s.1/commands/+")
    assert not any(site.broker.subscribes("s.1", wide) for wide in ("#", "devices/#", "devices/s/1/#"))


def test_a_certificate_opens_neither_another_session_nor_kafka(site):
    own = site.broker.tls("s")
    assert not site.broker.accepts("bridge", "devices/s/readings", tls=own)
    assert not site.broker.accepts("s-1", "devices/s/readings", tls=own)
    without = ssl.create_default_context(cafile=site.broker.folder / "authority.pem")
    assert not site.broker.accepts("s", tls=without, login=("bridge", "any"))
    trusted = site.workspace.outputs()["authorities"] + site.workspace.execute(
        "kafka-dev", "cat", "/etc/kafka/secrets/own-ca.pem"
    )
    assert (site.broker.folder / "authority.pem").read_text() not in trusted


def test_a_dry_run_and_a_faulty_list_change_nothing(site):
    before = site.names(), sorted(site.broker.folder.rglob("*"))

    assert site.device("add", "new", "s", "--dry-run").out.split("\n")[:2] == [
        "would add new",
        "would renew the certificate of s",
    ]
    assert site.device("revoke", "s", "--dry-run", "-o", "json").json() == {"revoked": ["s"], "dryRun": True}
    assert "only by case" in site.device("add", "new", "S-1", check=False).err
    assert "no device s-9" in site.device("revoke", "s", "s-9", "--yes", check=False).err
    assert "--yes" in site.device("revoke", "s", check=False).err

    assert (site.names(), sorted(site.broker.folder.rglob("*"))) == before
    assert site.broker.accepts("s")


def test_a_renewal_keeps_the_key_and_the_filters_and_ends_the_warning(site):
    site.device("add", "plug", "--publish", "tele/{name}/+", "--subscribe", "cmnd/{name}/#", "--days", "100")
    key = (site.broker.folder / "plug.key").read_text()
    earlier = site.broker.tls("plug")
    assert [finding["kind"] for finding in site.findings()] == ["device-certificate"]

    (site.workspace.root / "due.txt").write_text("\n".join(site.names("--expiring", "180")))
    (renewed,) = site.device("add", "--file", "due.txt", "-o", "json").json()["devices"]

    assert (renewed["name"], renewed["result"]) == ("plug", "renewed")
    assert (site.broker.folder / "plug.key").read_text() == key
    assert site.broker.accepts("plug", "tele/plug/SENSOR", tls=earlier)
    assert site.broker.subscribes("plug", "cmnd/plug/#")
    assert site.findings() == []


def test_a_connected_device_loses_a_filter_at_once(site):
    with site.broker.connect("plug", clean_session=False) as device:
        device.subscribe("cmnd/plug/#")
        site.device("add", "plug", "--subscribe", "")
        with pytest.raises(OSError):  # noqa: PT011 - TLS and the socket have several errors for it
            device.wait(lambda: False)
    assert not site.broker.subscribes("plug", "cmnd/plug/#")
    assert "plugqos1" not in site.workspace.execute("rabbitmq-dev", "rabbitmqctl", "list_queues")


def test_a_session_with_a_forbidden_subscription_ends_and_others_stay(site):
    """As one from before the logins, or from before a pattern took some of the device's topics."""
    site.device("add", "wide", "narrow")
    for name in ("wide", "narrow"):
        with site.broker.connect(name, clean_session=False) as device:
            device.subscribe(f"devices/{name}/commands")
    everything = {
        "vhost": "/",
        "source": "amq.topic",
        "destination": "mqtt-subscription-wideqos1",
        "destination_type": "queue",
        "routing_key": rabbit_rules.routing_key("#"),
        "arguments": {},
    }
    bind = 'echo "$1" >/tmp/bind.json && rabbitmqctl import_definitions /tmp/bind.json'
    site.workspace.execute("rabbitmq-dev", "sh", "-c", bind, "sh", json.dumps({"bindings": [everything]}))

    site.device("sync")

    queues = site.workspace.execute("rabbitmq-dev", "rabbitmqctl", "list_queues")
    assert "wideqos1" not in queues
    assert "narrowqos1" in queues
    site.device("revoke", "wide", "narrow", "--yes")


def test_a_revoked_device_is_disconnected_and_its_keys_stay_useless(site):
    elsewhere = SecuredBroker(site.workspace, "elsewhere")
    with ThreadPoolExecutor() as pool:
        folders = ("devices", "devices", "elsewhere")
        list(pool.map(lambda folder: site.device("add", "stolen", "--output-folder", folder), folders))
    stolen = site.broker.tls("stolen")
    assert elsewhere.accepts("stolen")

    with site.broker.connect("stolen", protocol=MQTTv5) as device:
        device.publish("devices/stolen/readings", devices.reading(1))
        site.device("revoke", "stolen", "--yes")
        with pytest.raises(OSError):  # noqa: PT011
            device.publish("devices/stolen/readings", devices.reading(2))
    assert "stolen" not in site.names()
    site.device("add", "stolen")

    assert site.broker.accepts("stolen")
    assert not site.broker.accepts("stolen", tls=stolen)
    assert not elsewhere.accepts("stolen")


def test_a_revocation_holds_while_kafka_is_down_and_afterwards(site):
    site.device("add", "early", "late")
    with site.stopped("kafka-dev"):
        refused = site.device("revoke", "early", "--yes", check=False)
        assert (refused.code, "again" in refused.err) == (1, True)
        assert not site.broker.accepts("early")
        assert site.broker.accepts("late")
    (finding,) = site.findings()

    site.workspace.shell(finding["cure"])

    assert "early" not in site.names()
    assert not site.broker.accepts("early")


def test_a_revocation_that_the_broker_has_missed_is_critical_until_an_update(site):
    with site.stopped("rabbitmq-dev"):
        assert "device sync" in site.device("revoke", "late", "--yes", check=False).err
    assert [finding["status"] for finding in site.findings()] == ["critical"]

    assert site.workspace.change() == [("update", "mqtt-logins")]

    assert not site.broker.accepts("late")


def test_an_update_gives_devices_a_changed_pattern_and_the_broker_a_new_certificate_without_a_restart(site):
    def served():
        return ssl.get_server_certificate((site.broker.host, site.broker.port))

    before = served()
    started = site.workspace.container("rabbitmq-dev").attrs["State"]["StartedAt"]
    resources = site.workspace.pulumi("stack", "export").json()["deployment"]["resources"]
    urns = [item["urn"] for item in resources if item["urn"].endswith("rabbitmq-dev-mqtt-certificate")]
    site.set_pattern("plant/+/{sensor_id}")

    site.workspace.up("--skip-preview", "--replace", *urns)

    assert site.broker.accepts("s.1", "plant/a.b/s.1")
    assert not site.broker.accepts("s.1")
    assert served() != before
    assert site.workspace.container("rabbitmq-dev").attrs["State"]["StartedAt"] == started
    site.set_pattern(devices.PATTERN)
    site.workspace.up("--skip-preview")


def test_a_fleet_is_added_after_a_kill_listed_and_revoked(site):
    names = [f"meter-{number}" for number in range(FLEET)]
    rows = ["Site;Device ID", *(f"Köln;{name}" for name in names), ";"]
    (site.workspace.root / "fleet.csv").write_text("\r\n".join(rows), encoding="utf-16")
    fleet = SecuredBroker(site.workspace, "fleet")
    add = ("device", "add", "--file", "fleet.csv", "--output-folder", "fleet")

    def timed(*words):
        began = time.monotonic()
        done = site.run(*words, check=words != ("health",))
        print(f"{' '.join(words)}: {time.monotonic() - began:.1f} s")  # noqa: T201
        return done

    killed = site.workspace.start("messaging", *add)
    harness.wait_for((fleet.folder / "meter-50.key").exists, "the first keys", pause=0.01)
    harness.kill(killed)
    key = (fleet.folder / "meter-0.key").read_text()
    for words in (("device", "add", "one"), ("device", "list"), ("device", "revoke", "one", "--yes"), add):
        timed(*words)

    assert (fleet.folder / "meter-0.key").read_text() == key
    assert {*names} <= {*timed("device", "list", "-o", "name").out.split()}
    for words in (("device", "add", "one"), ("device", "revoke", "one", "--yes"), ("health",)):
        timed(*words)
    with ExitStack() as connections:
        connected = {name: connections.enter_context(fleet.connect(name)) for name in names[:: FLEET // 50]}
        timed("device", "revoke", "--file", "fleet.csv", "--yes")
        for name, device in connected.items():
            with pytest.raises(OSError):  # noqa: PT011
                device.publish(f"devices/{name}/readings")
    assert not fleet.accepts(names[-1])
    assert site.broker.accepts("s")


def test_devices_get_in_again_after_the_brokers_volume_was_lost(site):
    site.workspace.container("rabbitmq-dev").remove(force=True)
    harness.client().volumes.get(site.workspace.name("rabbitmq-dev-data")).remove()

    site.workspace.up("--skip-preview", "--refresh")

    assert site.broker.accepts("s.1")
    assert not site.broker.accepts("late")


def test_a_deleted_list_locks_nobody_out_and_is_restored(site):
    before = site.names()
    at = datetime.fromtimestamp(site.wait_for_point().time / 1000, UTC).isoformat()
    site.run("tool", "kafka-topics", "--yes", "--", "--delete", "--topic", DEVICES_TOPIC)
    assert "is missing" in site.findings()[0]["cause"]
    site.workspace.up("--skip-preview")
    assert "--yes" in site.device("sync", check=False).err
    assert site.broker.accepts("s")

    site.run("restore", "-t", DEVICES_TOPIC, "--at", f"@{at}", "--execute")

    assert (site.names(), site.findings()) == (before, [])


def test_a_recovery_to_an_earlier_point_has_todays_devices(site):
    at = datetime.fromtimestamp(site.wait_for_point().time / 1000, UTC).isoformat()
    site.device("revoke", "s-1", "--yes")
    site.device("add", "newest")
    site.wait_for_point()
    before = site.names()
    site.workspace.remove()
    (site.workspace.root / ".pulumi").rename(site.workspace.root / "lost-state")

    site.run("recover", str(site.store), "--at", f"@{at}", "--yes")

    assert site.names() == before
    assert all(map(site.broker.accepts, ("s.1", MAC, "newest")))
    assert not any(map(site.broker.accepts, ("s-1", "late", "early")))
    harness.wait_for(lambda: "newest" in site.sensors(), "a reading after the recovery", 120)
    site.workspace.pulumi("preview", "--expect-no-changes")
