"""Secured production is lost twice, and `messaging recover` brings it back. No application gets new settings.

The first loss takes Pulumi's state with it, and that recovery is killed in each of its steps. The second one
keeps the state, and reads the backup that the first recovery has begun. `-s` shows the figures.
"""

import os
import time
from collections import Counter
from contextlib import ExitStack

import pytest

from tests.support import backends, cluster, harness
from tests.support.device_logins import SecuredBroker
from tests.support.recovery_site import STREAM, Application, Site, bucket, killed_at

pytestmark = [backends.NEEDS_S3, pytest.mark.timeout(2400)]
STACK = os.environ.get("MESSAGING_TEST_STACK", "prod")
DEVICES = [f"device-{number}" for number in range(100)]
"""All get their certificates before the first loss."""


class Scene:
    """The platform with its applications and devices."""

    def __init__(self, site, applications):
        self.site = site
        self.applications = applications
        self.published = {}
        self.gone = []
        """The times from a last point to the end of its platform: only their messages may be lost."""

    def work(self):
        """Waits until devices and all applications have got on."""
        harness.wait_for(self.site.is_bridge_connected, "the bridge's subscription", 180, pause=2)
        names = DEVICES[len(self.published) :][:20]
        assert names
        assert all(map(SecuredBroker(self.site.workspace).accepts, names))
        self.published |= dict.fromkeys(names, time.time())
        for application in self.applications:
            application.wait_until_working()

    def lose(self, location, *, state):
        self.site.wait_for_point(location)
        self.site.lose(state=state)
        self.gone.append((self.site.store(location).newest().saved_at / 1000, time.time()))
        for application in self.applications:
            application.kill()  # their machines are lost, too

    def count(self):
        """Checks that each acknowledged message is there once, and that both groups have handled all."""
        acknowledged = dict(self.published)
        for application in self.applications:
            acknowledged |= application.reported if application.role == "write" else {}
        due = {
            sensor
            for sensor, moment in acknowledged.items()
            if not any(point <= moment <= end for point, end in self.gone)
        }
        stored = Counter(self.site.sensors())
        assert {sensor: stored[sensor] for sensor in due if stored[sensor] != 1} == {}
        for reader in (application for application in self.applications if application.role == "read"):
            harness.wait_for(lambda seen=reader.reported: due <= seen.keys(), "a group's last message", 120)
        lost = len(acknowledged.keys() - stored.keys())
        print(f"{len(due):,} messages are there once; {lost} after a last point are lost")  # noqa: T201


@pytest.fixture(scope="module")
def scene(tmp_path_factory):
    with bucket() as s3, ExitStack() as running:
        site = Site(tmp_path_factory.mktemp("recovery"), STACK, s3)
        running.callback(site.workspace.remove)
        site.workspace.up("--skip-preview", timeout=cluster.UP_SECONDS)
        site.run("device", "add", *DEVICES)
        applications = [
            running.enter_context(
                Application(
                    site.run("client-config", "--for", "env", "--user", user).out, program, role, name
                )
            )
            for program, language in (("steady.py", "python"), ("steady.js", "node"))
            for user, role, name in (
                ("sensor-gateway", "write", language),
                ("alerting", "read", f"alerting-{language}"),
            )
        ]
        scene = Scene(site, applications)
        scene.work()
        yield scene


def test_a_platform_that_has_its_data_is_not_recovered(scene):
    before = sorted(scene.site.workspace.remains())

    refused = scene.site.run("recover", scene.site.first, "--yes", check=False)

    assert refused.code == 1
    assert "still has data" in refused.err
    assert sorted(scene.site.workspace.remains()) == before


def test_the_store_has_no_secret_in_plain_text(scene):
    site = scene.site
    site.wait_for_point(site.first)
    store = site.store(site.first)
    copy = str(store.document(store.newest().documents["secrets"]))
    outputs = site.workspace.pulumi("stack", "output", "--json", "--show-secrets").json()

    assert "alerting-password" in copy
    assert "PRIVATE KEY" not in copy
    assert not [login for login in outputs["logins"].values() if login["password"] in copy]


def test_a_recovery_without_the_state_goes_on_after_a_kill_in_each_step(scene):
    site = scene.site
    workspace = site.workspace
    schemas = site.run("schema", "list", "-o", "json").json()
    scene.lose(site.first, state=True)
    last = site.store(site.first).newest()
    before = site.file.read_text()
    plan = site.run("recover", site.first, "--dry-run", "-o", "json").json()
    assert (plan["point"]["number"], plan["secrets"], plan["newStore"]) == (
        last.number,
        "backup",
        f"{site.first}-2",
    )
    assert (workspace.remains(), site.file.read_text()) == ([], before)
    recover = ("recover", site.first, "--yes")

    def has(name):
        return lambda: any(name in remains for remains in workspace.remains())

    killed_at(site, recover, "preparing", once=lambda: any(workspace.root.glob(".pulumi/stacks/*/*.json")))
    killed_at(site, recover, "creating the empty", once=has("schema-registry"))
    for refused in (workspace.up(check=False), workspace.up("--skip-preview", check=False)):
        assert refused.code
    killed_at(site, recover, r"\S+-\d+: [\d,]+ records")
    for refused in (workspace.up("--skip-preview", check=False), site.run("health", check=False)):
        assert refused.code
        assert f"`messaging recover {site.first} --stack {STACK}`" in refused.text
        assert "`pulumi up" not in refused.text
    killed_at(site, recover, "comparing")
    killed_at(
        site,
        recover,
        "letting the applications in",
        once=lambda: any(workspace.root.glob(".pulumi/locks/*/*/*/*.json")),
        alone=True,
    )
    killed_at(site, recover, "waiting for a complete restore point")
    killed_at(site, recover, "checking")
    done = site.run(*recover, "-o", "json").json()

    assert done["oldStoreMayGo"]
    assert done["restored"]["messages"] == plan["saved"]["messages"]
    assert site.run("schema", "list", "-o", "json").json() == schemas
    scene.work()
    scene.count()
    assert site.store(site.first).newest() == last
    workspace.pulumi("preview", "--expect-no-changes")


def test_a_drill_restores_the_new_backup_and_leaves_nothing_behind(scene):
    site = scene.site
    before = {
        container.id for container in harness.client().containers.list(all=True, filters={"name": "drill-"})
    }
    if STACK == "prod":
        assert "--beside-production" in site.run("backup", "drill", check=False).err

    result = site.run("backup", "drill", "--beside-production", "-o", "json").json()

    assert result["missing"] == []
    assert result["hasSecrets"]
    assert next(row["messages"] for row in result["topics"] if row["topic"] == STREAM) > len(scene.published)
    assert {
        each.id for each in harness.client().containers.list(all=True, filters={"name": "drill-"})
    } <= before
    print(result["seconds"], result["restored"])  # noqa: T201


def test_a_second_recovery_with_the_state_reads_the_new_location(scene):
    site = scene.site
    scene.lose(f"{site.first}-2", state=False)

    done = site.run("recover", "--yes", "-o", "json").json()

    assert (done["store"], done["newStore"], done["secrets"]) == (
        f"{site.first}-2",
        f"{site.first}-3",
        "state",
    )
    assert done["oldStoreMayGo"]
    scene.work()
    scene.count()
    site.workspace.pulumi("preview", "--expect-no-changes")
    print(f"recovered in {done['seconds']} s")  # noqa: T201
