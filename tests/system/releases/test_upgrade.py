"""A platform that an earlier release deployed keeps its messages after an upgrade to this one.

Takes Docker, a clone with its history, the packages of each release, and a quarter of an hour.
"""

import json
import shutil
from operator import itemgetter
from typing import TYPE_CHECKING

import pytest

from tests.support import cluster, harness
from tests.support.releases import (
    COMMITS,
    LAST_RELEASE,
    OWN_ENGINE,
    PULUMI_CLI,
    WITH_STANDALONE,
    assert_restarted_once,
    install,
)

if TYPE_CHECKING:
    from pathlib import Path

    from tests.support.harness import Workspace

TOPIC = "sensor-data.dlq"
OWN_LAUNCHER = """
import os
from launcher.main import main

def unsupported(pid):
    raise OSError("as on an old kernel")

vars(os).setdefault("pidfd_open", unsupported)  # conda-forge's Python lacks it
main()
"""
SUCCESSOR = """
import json
import pulumi
from messaging.components import KafkaPlatform, Stream

config = pulumi.Config()
names = {"instance": config.require("name"), "port_offset": config.require_int("portOffset")}
kafka = KafkaPlatform("shop", {"environment": "dev", **names})
fields = [{"name": "id", "type": "string"}, {"name": "amount", "type": "double"}]
order = json.dumps({"type": "record", "name": "Order", "fields": fields})
Stream("orders", platform=kafka, owner="shop", purpose="Orders.", value=order, partitions=3)
"""


def deploy(release: str, earlier: Workspace) -> None:
    """Creates the stack and its platform with that release's program."""
    for arguments in (("stack", "select", "--create"), ("up", "--yes")):
        if release != OWN_ENGINE:
            earlier.pulumi(*arguments)
            continue
        launcher = (str(earlier.root / ".venv/bin/python"), "-c", OWN_LAUNCHER)
        variables = {"MESSAGING_ENGINE": "embedded", "PYTHONPATH": str(earlier.root)}
        earlier.command(*launcher, *arguments, "--stack", "dev", environment=variables)


@pytest.mark.parametrize(
    "release",
    [
        OWN_ENGINE,
        PULUMI_CLI,
        *(pytest.param(commit, id=version) for version, commit in COMMITS.items() if commit != LAST_RELEASE),
        pytest.param(LAST_RELEASE, id="last_release"),
    ],
)
def test_upgrading_a_stack_of_an_earlier_release_keeps_its_messages(release: str, tmp_path: Path) -> None:
    with harness.new_workspace(tmp_path) as today:
        shutil.rmtree(today.root / ".pulumi")
        deploy(release, install(release, tmp_path / "released", today))
        today.command("messaging", "topic", "produce", TOPIC, "--raw", text="written before\n")
        broker = today.container("kafka-dev").id

        # The steps under "Before you upgrade" in the changelog.
        if release == OWN_ENGINE:
            today.pulumi("refresh", "--yes")
        today.up()

        assert_restarted_once(today, {"kafka-dev": broker})
        today.pulumi("preview", "--expect-no-changes")
        assert "written before" in today.command("messaging", "topic", "consume", TOPIC).out
        harness.wait_for(lambda: today.command("messaging", "health"), "a healthy platform", 120, pause=1)
        today.pulumi("destroy", "--yes")
        assert today.remains() == []


@pytest.mark.parametrize(
    "release", [pytest.param(COMMITS["0.4.0"], id="0.4.0"), pytest.param(LAST_RELEASE, id="last_release")]
)
def test_released_production_is_upgraded_with_one_restart_and_can_shrink(
    release: str, tmp_path: Path
) -> None:
    today = cluster.make(tmp_path)
    today.change_settings("cluster", {"brokers": 4})
    messaging = ("messaging", "--stack", "prod")
    with today:
        install(release, tmp_path / "released", today).up("--skip-preview", timeout=cluster.UP_SECONDS)
        today.command(*messaging, "topic", "produce", TOPIC, "--raw", text="written before\n")
        earlier = {name: today.container(name).id for name in (*cluster.BROKERS, "kafka-4")}

        today.up(timeout=cluster.UP_SECONDS)

        assert_restarted_once(today, earlier)
        brokers = cluster.ids(today)
        quiet = today.pulumi("preview", "--expect-no-changes")
        diagnostics = quiet.text.partition("Diagnostics:")[2].partition("Resources:")[0]
        remarks = [line for line in diagnostics.splitlines() if line.startswith("    ")]
        ours = [line for line in remarks if "from $PATH" not in line]  # Pulumi's own, about plugins
        # Only the advice that is due: the state is on the brokers' machine, and alerts have no receiver.
        due = ["docs/teams.md#move-the-state", "docs/monitoring.md#notifications"]
        if harness.client().info().get("LiveRestoreEnabled") is False:
            due.append("live-restore")
        subjects = [next((subject for subject in due if subject in line), line) for line in ours]
        assert sorted(subjects) == sorted(due)

        today.change_settings("cluster", {"brokers": 3})
        today.up(timeout=cluster.UP_SECONDS)

        assert cluster.ids(today) == brokers
        assert [name for name in today.remains() if "kafka-4" in name] == [today.name("kafka-4-data")]
        assert "written before" in today.command(*messaging, "topic", "consume", TOPIC).out

        before = sorted(today.remains())
        assert today.pulumi("destroy", "--yes", check=False).code != 0
        assert sorted(today.remains()) == before
        today.pulumi("state", "unprotect", "--all", "--yes")
        today.pulumi("destroy", "--yes", "--skip-preview", timeout=cluster.UP_SECONDS)
        assert today.remains() == []


def test_a_standalone_stack_is_destroyed_and_its_messages_move_by_backup_and_restore(tmp_path: Path) -> None:
    archive = str(tmp_path / "orders.backup")
    orders = [{"id": f"order-{number}", "amount": 1.5} for number in range(5)]
    with harness.new_workspace(tmp_path) as today:
        settings = (f"--plaintext=name={today.instance}", f"--plaintext=portOffset={today.offset}")
        today.pulumi("config", "set-all", *settings)
        earlier = install(WITH_STANDALONE, tmp_path / "released", today)
        for workspace in (earlier, today):  # today's packages cannot run this program
            shutil.copy(earlier.root / "tests/data/programs/standalone.py", workspace.root / "__main__.py")
        earlier.up("--skip-preview")
        brokers, registry = f"localhost:{today.port(9092)}", f"http://localhost:{today.port(8081)}"
        messaging = ("messaging", "--brokers", brokers, "--registry", registry)
        today.command(*messaging, "topic", "produce", "orders", text="\n".join(map(json.dumps, orders)))

        today.command(*messaging, "backup", "create", archive, "--records")
        today.pulumi("destroy", "--yes")
        assert today.remains() == []
        (today.root / "__main__.py").write_text(SUCCESSOR)
        today.up("--skip-preview")
        today.command("messaging", "restore", archive, "--execute")

        lines = today.command("messaging", "topic", "consume", "orders", "-o", "json").out.splitlines()
        assert sorted((json.loads(line)["value"] for line in lines), key=itemgetter("id")) == orders
