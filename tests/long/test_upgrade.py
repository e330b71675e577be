"""A development platform that an earlier release has made keeps its messages with this one.

Takes Docker, a clone with its history, the packages of each release, and five minutes.
"""

from __future__ import annotations

import shutil
import subprocess
import uuid
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest
import yaml

from tests.support import harness, package

if TYPE_CHECKING:
    from pathlib import Path

    from tests.support.harness import Workspace

OWN_ENGINE, PULUMI_CLI = "392a704", "6fd6768"
"""The last release that brought a Pulumi engine of its own, and the first one without."""
FIRST_VERSION = "f21dfea"
"""The last commit of 0.1.0."""
LAST_RELEASE = "534faf1"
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
    shutil.copy(today.root / "Pulumi.dev.yaml", folder)
    site = yaml.safe_load((today.root / ".site.yaml").read_text())
    site.get("images", {}).pop("monitoring", None)  # development has none, and the first release refuses it
    (folder / ".site.yaml").write_text(yaml.safe_dump(site))
    variables = {"PULUMI_BACKEND_URL": today.root.as_uri()}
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
    "release", [OWN_ENGINE, PULUMI_CLI, FIRST_VERSION, pytest.param(LAST_RELEASE, id="last_release")]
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
