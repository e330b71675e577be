"""A platform that an earlier release has made keeps its messages with this one.

Takes Docker, a clone with its history, the packages of each release, and a quarter of an hour.
"""

from __future__ import annotations

import shutil
import subprocess
import uuid
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest
import yaml

from tests.support import cluster, harness, package

if TYPE_CHECKING:
    from pathlib import Path

    from tests.support.harness import Workspace

OWN_ENGINE, PULUMI_CLI = "392a704", "6fd6768"
"""The last release that brought a Pulumi engine of its own, and the first one without."""
FIRST_VERSION, SECOND_VERSION = "f21dfea", "534faf1"
"""The last commits of 0.1.0 and 0.2.0."""
LAST_RELEASE = "d45656f4"
"""The last commit of the version before this one. The gate upgrades from it."""
TOPIC = "sensor-data.dlq"


def install(release: str, folder: Path, today: Workspace) -> Workspace:
    """A release with its own packages, and with the state, settings and images of a workspace of today."""
    found = subprocess.run(["git", "archive", release], cwd=harness.ROOT, capture_output=True, check=False)
    if found.returncode:
        pytest.skip(f"this clone does not have {release}")
    folder.mkdir()
    subprocess.run(["tar", "-x"], cwd=folder, input=found.stdout, check=True)
    environment = package.environment(folder / ".venv", lent=())
    package.pip(environment, "install", "--no-deps", "--require-hashes", "-r", folder / "requirements.lock")
    harness.make_home(folder)
    shutil.copy(today.root / f"Pulumi.{today.stack}.yaml", folder)
    site = yaml.safe_load((today.root / ".site.yaml").read_text())
    if release == OWN_ENGINE:
        site.get("images", {}).pop("monitoring", None)  # which that release refuses
    (folder / ".site.yaml").write_text(yaml.safe_dump(site))
    variables = today.environment | {"PULUMI_BACKEND_URL": today.root.as_uri()}
    return replace(today, root=folder, environment=variables)


def deploy(release: str, earlier: Workspace) -> None:
    """Creates the stack and its platform with that release's program."""
    for arguments in (("stack", "select", "--create"), ("up", "--yes")):
        if release != OWN_ENGINE:
            earlier.pulumi(*arguments)
            continue
        launcher = (str(earlier.root / ".venv/bin/python"), "-c", "from launcher.main import main; main()")
        variables = {"MESSAGING_ENGINE": "embedded", "PYTHONPATH": str(earlier.root)}
        earlier.command(*launcher, *arguments, "--stack", "dev", environment=variables)


@pytest.mark.parametrize(
    "release",
    [OWN_ENGINE, PULUMI_CLI, FIRST_VERSION, SECOND_VERSION, pytest.param(LAST_RELEASE, id="last_release")],
)
def test_a_stack_of_an_earlier_release_opens_whole(release: str, tmp_path: Path) -> None:
    today = harness.new_workspace(tmp_path, f"u{uuid.uuid4().hex[:6]}")
    try:
        shutil.rmtree(today.root / ".pulumi")
        deploy(release, install(release, tmp_path / "released", today))
        today.command("messaging", "topic", "produce", TOPIC, "--raw", text="written before\n")
        broker = today.container("kafka-dev").id

        # The steps of docs/upgrading.md.
        today.pulumi("refresh", "--yes")
        today.up()

        if release == LAST_RELEASE:
            assert today.container("kafka-dev").id == broker
        today.pulumi("preview", "--expect-no-changes")
        assert "written before" in today.command("messaging", "topic", "consume", TOPIC).out
        today.command("messaging", "health")
        today.pulumi("destroy", "--yes")
        assert today.remains() == []
    finally:
        today.remove()


def test_released_production_is_upgraded_without_a_restart_and_can_shrink(tmp_path: Path) -> None:
    today = cluster.make(tmp_path)
    cluster.change(today, "cluster", {"brokers": 4})
    messaging = ("messaging", "--stack", "prod")
    try:
        install(LAST_RELEASE, tmp_path / "released", today).up("--skip-preview", timeout=cluster.UP_SECONDS)
        today.command(*messaging, "topic", "produce", TOPIC, "--raw", text="written before\n")
        brokers, fourth = cluster.ids(today), today.container("kafka-4").id

        today.up(timeout=cluster.UP_SECONDS)

        assert (cluster.ids(today), today.container("kafka-4").id) == (brokers, fourth)
        quiet = today.pulumi("preview", "--expect-no-changes")
        assert "Diagnostics" not in quiet.text, quiet.text

        cluster.change(today, "cluster", {"brokers": 3})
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
    finally:
        today.remove()
