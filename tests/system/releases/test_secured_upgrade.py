"""An earlier secured production, with a bridge and a backup, is upgraded while applications work."""

import json
import re
import shutil
from collections import Counter

import pytest

from messaging.conventions import tokens
from messaging.security.own_users import ANCHOR, SERVICES
from tests.support import backends, cluster, devices, harness
from tests.support.recovery_site import Application, Site, bucket
from tests.support.releases import COMMITS, assert_restarted_once, give_mosquitto, install

pytestmark = backends.NEEDS_S3
KEPT = {
    tokens.VOLUME,
    tokens.TOPIC,
    tokens.SUBJECT,
    tokens.CREDENTIAL,
    tokens.PASSWORD,
    tokens.AUTHORITY,
    tokens.CERTIFICATE,
}
"""The types of resources that hold data, or that applications depend on."""
FOR_DEVICES = re.compile("rabbitmq|devices|-mqtt-certificate")


def upgrade(workspace):
    """Runs `pulumi up`, and returns the step of each resource."""
    printed = workspace.up("--skip-preview", "--json", timeout=cluster.UP_SECONDS).out
    events = map(json.loads, printed.splitlines())
    return [event["resOutputsEvent"]["metadata"] for event in events if "resOutputsEvent" in event]


def application(site, user, role):
    return Application(site.run("client-config", "--for", "env", "--user", user).out, "steady.py", role, user)


@pytest.mark.parametrize("version", ["0.6.1", "0.12.0"])
def test_an_upgrade_replaces_no_volume_topic_subject_or_credential_and_restarts_brokers_once(
    tmp_path, version
):
    with bucket() as s3:
        site = Site(tmp_path, "prod", s3)
        today = site.workspace
        with today:
            earlier = install(COMMITS[version], tmp_path / "released", today)
            shutil.copy(today.root / "schemas/streams.yaml", earlier.root / "schemas")
            give_mosquitto(earlier)
            earlier.up("--skip-preview", timeout=cluster.UP_SECONDS)
            harness.wait_for(site.is_bridge_connected, "the bridge's subscription", 180, pause=2)
            today.container("mqtt-bridge").stop()
            queued = [f"d-{number}" for number in range(500)]
            devices.publish(today.port(1883), devices.readings(range(len(queued))))
            assert "`messaging device add`" in today.pulumi("preview").text
            brokers = {name: today.container(name).id for name in cluster.BROKERS}
            schemas = site.run("schema", "list", "-o", "json").json()
            reader = application(site, "alerting", "read")
            with application(site, "sensor-gateway", "write") as writer:
                writer.wait_until_working()

                steps = upgrade(today)

                writer.wait_until_working()

            kept = [step for step in steps if step["type"] in KEPT]
            assert {step["type"] for step in kept} == KEPT
            changed = [step for step in kept if step["op"] not in {"same", "update"}]
            passwords = [f"{SERVICES}-password"]
            services = ["prometheus", "alertmanager"]
            if version == "0.6.1":
                passwords += [f"{ANCHOR}-password", f"{ANCHOR}-credential"]
                services.append("kafka-disk-guard")
            files = [today.name(f"{name}-{kind}") for name in services for kind in ("certificate", "secrets")]
            assert {step["op"] for step in changed} == {"create"}
            created = {step["urn"].rpartition("::")[2] for step in changed}
            assert {name for name in created if not FOR_DEVICES.search(name)} == {*passwords, *files}
            assert {step["op"] for step in steps if step["type"] == tokens.ACL} <= {"same", "create"}
            assert_restarted_once(today, brokers)
            assert site.run("schema", "list", "-o", "json").json() == schemas
            stored = Counter(site.sensors())
            assert {stored[sensor] for sensor in (*writer.reported, *queued)} == {1}
            with reader:  # its first login, with the password and the authority from before the upgrade
                harness.wait_for(
                    lambda: writer.reported.keys() <= reader.reported.keys(), "the last message", 180
                )
            site.wait_for_point(site.first)
            cluster.wait_until_healthy(today, 180)
            # Mosquitto's protected volume leaves the state without `pulumi state unprotect`, and stays.
            assert set(today.change()) == {("delete", "mqtt-mosquitto-data")}
            assert [name for name in today.remains() if "mosquitto" in name] == [today.name("mosquitto-data")]
            site.run("reclaim", "--volumes", "--yes")
            assert [name for name in today.remains() if "mosquitto" in name] == []
            today.pulumi("preview", "--expect-no-changes")
