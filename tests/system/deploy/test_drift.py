"""Plays the manual's table of drift on a secured development platform, with and without ``--refresh``.

Each cell makes the platform differ from the state, and changes the checkout so that the update touches that
part. Then either the update succeeds, or its preview refuses and names commands after which it does.
The tests use Pulumi's official plugins where those are installed or on PATH.
"""

import base64
import re
import shlex
import shutil
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from itertools import count

import pytest
from confluent_kafka import admin

from messaging.kafka import cluster as kafka
from messaging.kafka.protocol import Node
from messaging.kafka.raw import call
from messaging.stack import Stack
from tests.support import applications, harness
from tests.support.small_site import TOPIC, USER, Site, refusal

BROKER = "kafka-dev"
REGISTRY = "schema-registry-dev"
PAGE = "kafka-ui-dev"
DAY_MS = 86_400_000
MIB = 1024**2
numbers = count(1)


# Changes of the checkout. Each returns the test of whether it has been applied.


def more_memory(site):
    mib = 1024 + next(numbers)
    site.workspace.configure("ui.memory", f"{mib}m")
    return lambda: site.workspace.container(PAGE).attrs["HostConfig"]["Memory"] == mib * MIB


def another_heap(site):
    mib = 256 + 2 * next(numbers)
    site.workspace.configure("cluster.heap", f"{mib}m")
    return lambda: f"-Xmx{mib}m" in site.workspace.java_command(BROKER)


def another_setting(site):
    value = str(4096 + next(numbers))
    site.entry["settings"] = {"index.interval.bytes": value}
    site.save()
    return lambda: value in site.messaging("topic", "config", TOPIC).out


def another_field(site):
    name = f"field{next(numbers)}"
    site.fields.append({"name": name, "type": "int", "default": 0})
    site.save()
    return lambda: name in site.messaging("schema", "get", f"{TOPIC}-value").out


def another_password(site):
    password = uuid.uuid4().hex
    key = f"messaging:security.users.{USER}.password"
    site.workspace.set_secret("--path", key, text=password)
    client = {"sasl.password": password}
    return lambda: (
        applications.written(applications.settings(site.workspace, USER) | client, TOPIC)[0] is None
    )


def another_reader(site):
    name = f"guard{next(numbers)}"
    site.entry["access"]["consume"] = [name]
    site.save()
    return lambda: name in site.messaging("acl", "list").out


def another_quota(site):
    mib = 1 + next(numbers)
    site.entry["quotas"][USER]["produce"] = f"{mib}m"
    site.save()
    return lambda: quota(site) == mib * MIB


# Drift.


def quota(site):
    query = {"components": [("client-id", 0, USER)], "strict": True}
    answer = call(Node.at(site.broker), "DescribeClientQuotas", **query, version=0)
    return next(value.value for entry in answer.entries for value in entry.values)


def set_quota(site, rate):
    entry = [("client-id", USER)], [("producer_byte_rate", float(rate), not rate)]
    call(Node.at(site.broker), "AlterClientQuotas", entries=[entry], validate_only=False, version=0)
    harness.wait_for(lambda: rate or USER not in kafka.clients_with_quota(site.broker), "the quota's end")


def alter_login(site, alteration):
    client = site.connect().admin_client()
    client.alter_user_scram_credentials([alteration])[USER].result(30)


def remove_login(site):
    alter_login(site, admin.UserScramCredentialDeletion(USER, admin.ScramMechanism.SCRAM_SHA_512))


def change_login(site):
    info = admin.ScramCredentialInfo(admin.ScramMechanism.SCRAM_SHA_512, 8192)
    alter_login(site, admin.UserScramCredentialUpsertion(USER, info, b"set by hand"))


def remove_acls(site):
    (reader,) = site.entry["access"]["consume"]
    everything = admin.ResourceType.ANY, None, admin.ResourcePatternType.ANY
    of_reader = admin.AclBindingFilter(
        *everything, f"User:{reader}", None, admin.AclOperation.ANY, admin.AclPermissionType.ANY
    )
    client = site.connect().admin_client()
    assert client.delete_acls([of_reader])[of_reader].result(30)


def remove(name):
    return lambda site: site.workspace.container(name).remove(force=True, v=True)


def stop(name):
    return lambda site: site.workspace.container(name).stop(timeout=60)


def network(site):
    return harness.client().networks.get(site.workspace.name("iot-platform-dev"))


def remove_network(site):
    site.messaging("stop", "--yes")
    network(site).remove()


def remove_volume(site):
    remove(BROKER)(site)
    harness.client().volumes.get(site.workspace.name(f"{BROKER}-data")).remove()


def raise_retention(site):
    site.messaging("topic", "config", TOPIC, "--set", f"retention.ms={90 * DAY_MS}", "--yes")


def release_with_longer_retention(site):
    raise_retention(site)
    site.messaging("topic", "release", TOPIC, "--yes")


def set_level(site):
    with site.connect().platform.registry_client() as registry:
        registry.set_compatibility(f"{TOPIC}-value", "NONE")


@dataclass(frozen=True)
class Cell:
    drift: Callable
    change: Callable
    plain: str = ""
    """The advised commands that are followed after a refusal, as a pattern; empty if the update must pass."""
    refreshing: str = ""
    """The same with ``--refresh``."""
    warns: str = ""
    """What the preview must say before the update."""
    loses_messages: bool = False


REPAIR = "messaging repair"
REFRESH = "pulumi refresh"
WITH_REFRESH = "pulumi up --refresh"
SHORTER = "retention.ms 90 days -> 7 days deletes messages of doors"
TABLE = {
    "container-removed": Cell(remove(PAGE), more_memory, REFRESH),
    "container-removed-registry": Cell(remove(REGISTRY), another_field, REFRESH, f"{REPAIR}|{REFRESH}"),
    "container-removed-broker": Cell(remove(BROKER), another_setting, REFRESH, f"{REPAIR}|{REFRESH}"),
    "container-changed": Cell(
        lambda site: site.workspace.container(PAGE).update(mem_limit=900 * MIB, memswap_limit=900 * MIB),
        more_memory,
    ),
    "container-renamed": Cell(
        lambda site: site.workspace.container(BROKER).rename(site.workspace.name("old")),
        another_heap,
        "docker rename",
        "docker rename",
    ),
    "container-stopped-broker": Cell(stop(BROKER), another_setting, REPAIR, REPAIR),
    "container-stopped-registry": Cell(stop(REGISTRY), another_field, REPAIR, REPAIR),
    "container-unknown": Cell(lambda site: site.forget("::kafka-ui-container$"), more_memory, REPAIR, REPAIR),
    "container-killed-run": Cell(
        lambda site: site.forget("::kafka-ui-container$", is_pending=True), more_memory, REPAIR, REPAIR
    ),
    "network-changed": Cell(
        lambda site: network(site).disconnect(site.workspace.name(REGISTRY)), another_field, REPAIR, REPAIR
    ),
    "volume-unknown": Cell(lambda site: site.forget("::kafka-1-data$"), another_setting),
    "topic-removed": Cell(
        lambda site: site.messaging("topic", "delete", TOPIC, "--yes"),
        another_setting,
        WITH_REFRESH,
        warns="creates doors again, empty",
        loses_messages=True,
    ),
    "topic-changed": Cell(raise_retention, another_setting, warns=SHORTER),
    "topic-killed-run": Cell(
        lambda site: site.forget("::doors-topic$", is_pending=True), another_setting, REPAIR, REPAIR
    ),
    "topic-unknown": Cell(
        release_with_longer_retention, another_setting, "pulumi config", "pulumi config", SHORTER
    ),
    "subject-removed": Cell(
        lambda site: site.messaging("schema", "delete", f"{TOPIC}-value", "--yes"), another_field
    ),
    "subject-changed": Cell(set_level, another_field),
    "subject-unknown": Cell(lambda site: site.forget("::doors-value-subject$"), another_field),
    "login-removed": Cell(remove_login, another_password, WITH_REFRESH),
    "login-changed": Cell(change_login, another_password),
    "login-unknown": Cell(lambda site: site.forget(f"::{USER}-credential$"), another_password),
    "acl-removed": Cell(remove_acls, another_reader),
    "acl-unknown": Cell(lambda site: site.forget(f":Acl::{USER}"), another_setting),
    "quota-removed": Cell(lambda site: set_quota(site, 0), another_quota),
    "quota-changed": Cell(lambda site: set_quota(site, 5000), another_quota),
    "quota-unknown": Cell(lambda site: site.forget("-quota$"), another_quota),
}


@pytest.fixture(scope="module")
def deployed(tmp_path_factory):
    with harness.new_workspace(
        tmp_path_factory.mktemp("drift"),
        environment={"PULUMI_OPTION_POLICY_PACK": ""},
    ) as workspace:
        site = Site(workspace)
        workspace.configure("security.profile", "tls+scram")
        workspace.configure("ui.product", "console")
        why = {"reason": "It was raised by mistake.", "approvedBy": "the tests"}
        workspace.change_settings("overrides", {f"{TOPIC} retention.ms 90 days -> 7 days": why})
        workspace.up("--skip-preview")
        yield site


@pytest.fixture
def site(deployed, monkeypatch):
    """The platform. This process can connect to it as the operator, too."""
    workspace = deployed.workspace
    monkeypatch.chdir(workspace.root)
    monkeypatch.setenv("PULUMI_HOME", workspace.variables()["PULUMI_HOME"])
    with Stack(workspace.root, "dev").containers() as containers:
        deployed.broker = containers.nodes().anyone()
    yield deployed
    if "adopt" in (workspace.root / "Pulumi.dev.yaml").read_text():
        workspace.pulumi("config", "rm", "messaging:kafka")


def follow(site, text, pattern):
    """Runs the first advised command that matches, and so on while a refusal advises another one."""
    for _ in range(3):
        commands = [command for command in re.findall(r"`([^`]+)`", text) if re.match(pattern, command)]
        assert commands, text
        asks = commands[0].startswith("pulumi up")
        program, *words = shlex.split(commands[0])
        program = shutil.which(program) if program == "docker" else program
        run = site.workspace.command(program, *words, *["--yes"] * asks, check=False)
        if not run.code:
            return run.text
        text = run.err
        pattern = (
            "|".join(other for other in pattern.split("|") if not commands[0].startswith(other)) or pattern
        )
    raise AssertionError(run.text)


def play(site, name, *options):
    cell = TABLE[name]
    message = uuid.uuid4().hex
    site.messaging("topic", "produce", TOPIC, "--raw", text=message)
    cell.drift(site)
    is_applied = cell.change(site)

    said = ""
    if advice := cell.refreshing if options else cell.plain:
        said = follow(site, refusal(site, *options), advice)
    # The advice for a container that is gone goes on with a plain update.
    said += site.workspace.up(*(() if REFRESH in advice else options)).text

    assert cell.warns in said.partition("Updating (")[0]
    assert "left alone" not in said
    assert is_applied()
    kept = site.messaging("topic", "consume", TOPIC, "--raw").out
    assert (base64.b64encode(message.encode()).decode() in kept) != cell.loses_messages


@pytest.mark.parametrize("name", TABLE)
def test_an_update_mends_drift_or_its_preview_names_a_command_that_works(site, name):
    play(site, name)


@pytest.mark.parametrize("name", [name for name, cell in TABLE.items() if cell.refreshing != cell.plain])
def test_an_update_with_a_refresh_mends_more_drift_or_names_another_command(site, name):
    play(site, name, "--refresh")


@pytest.mark.parametrize("name", [name for name, cell in TABLE.items() if cell.refreshing == cell.plain])
def test_an_update_with_a_refresh_treats_other_drift_like_a_plain_one(site, name):
    play(site, name, "--refresh")


def test_a_refresh_alone_warns_of_a_retention_that_it_would_shorten(site):
    raise_retention(site)

    assert SHORTER not in site.workspace.pulumi("preview", "--expect-no-changes").text
    assert SHORTER in site.workspace.up("--refresh").text.partition("Updating (")[0]


def test_an_update_that_failed_after_its_checks_does_not_blame_the_registrys_version(site):
    is_applied = another_field(site)
    site.workspace.up("--skip-preview", "--exclude", "**:Subject::**")

    assert "schema delete" not in site.workspace.up().text
    assert is_applied()


@pytest.mark.parametrize("has_changes", [False, True])
def test_a_removed_network_stops_every_update_until_a_repair_or_its_advice_brings_it_back(site, has_changes):
    site.messaging("topic", "produce", TOPIC, "--raw", text="before")
    before = site.messaging("topic", "consume", TOPIC, "--raw").out
    remove_network(site)
    is_applied = another_setting(site) if has_changes else lambda: True

    assert f"`{REPAIR}" in refusal(site)
    repair = site.messaging("repair", check=not has_changes)
    for command in ("docker rm", REFRESH, "pulumi up") if has_changes else ():
        follow(site, repair.err, command)

    assert is_applied()
    assert site.messaging("topic", "consume", TOPIC, "--raw").out == before


def test_a_lost_volume_stops_every_update_until_a_repair_has_named_the_loss(site):
    remove_volume(site)

    refusal(site, "--refresh")
    assert f"`{REPAIR}" in refusal(site)
    loss = site.messaging("repair", check=False)
    follow(site, loss.err, "messaging repair --accept-loss")

    site.workspace.pulumi("preview", "--refresh", "--expect-no-changes")
