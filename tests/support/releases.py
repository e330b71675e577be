"""Earlier releases, installed from the checkout's history."""

import shutil
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from tests.runner import needs, versions
from tests.support import harness, package, site_images
from tests.support.harness import Workspace

OWN_ENGINE, PULUMI_CLI = "392a704", "6fd6768"
"""The last release that brought a Pulumi engine of its own, and the first one without."""
WITHOUT_STACK_TRANSFORM = "135d6895"
"""The last release that gave spare names to requests before the engine saw them."""
WITH_STANDALONE = "0f50dc49"
"""The last release with the component ``Standalone``."""
WITH_MOSQUITTO = "703b7794"
"""The last release whose MQTT broker is Mosquitto."""
COMMITS = versions.released()
"""The last commit of each earlier version."""
*_, LAST_RELEASE = COMMITS.values()
"""The gate upgrades from it."""
WITH_TODAYS_KAFKA = [commit for version, commit in COMMITS.items() if versions.in_order(version) >= (0, 4)]
"""The releases whose brokers run the Kafka release of today."""


def extract(release: str, folder: Path) -> None:
    """Writes a release's files into a new folder, or skips the test."""
    archive = subprocess.run(["git", "archive", release], cwd=harness.ROOT, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip(f"this clone does not have {release}")
    folder.mkdir()
    subprocess.run(["tar", "-x"], cwd=folder, input=archive.stdout, check=True)


def earlier_python() -> Path:
    """The Python that earlier releases run on; skips the test if it cannot be installed."""
    if reason := needs.provide("earlier-python"):
        pytest.skip(reason)
    return needs.programs("earlier-python") / "python3"


def install(release: str, folder: Path, today: Workspace) -> Workspace:
    """A release with its own packages, and with the state, settings and images of a workspace of today."""
    extract(release, folder)
    environment = folder / ".venv"
    # With pip, which Pulumi's language host needs and these locks may lack.
    python = sys.executable if (folder / ".python-version").exists() else earlier_python()
    subprocess.run([python, "-m", "venv", environment], check=True)
    package.pip(environment, "install", "--no-deps", "--require-hashes", "-r", folder / "requirements.lock")
    harness.make_home(folder)
    shutil.copy(today.root / f"Pulumi.{today.stack}.yaml", folder)
    site = yaml.safe_load((today.root / ".site.yaml").read_text())
    if release == OWN_ENGINE:
        site.get("images", {}).pop("monitoring", None)  # which that release refuses
    if release in WITH_TODAYS_KAFKA:
        # Today's Kafka with public images, too: its upgrade has a test of its own.
        public = yaml.safe_load((harness.ROOT / "images" / "registry.yaml").read_text())
        site.setdefault("images", {}).setdefault("kafka", public["kafka"])
    (folder / ".site.yaml").write_text(yaml.safe_dump(site))
    variables = today.environment | {"PULUMI_BACKEND_URL": today.root.as_uri()}
    return replace(today, root=folder, environment=variables)


def give_mosquitto(release: Workspace) -> None:
    """Gives a release the last built image of the services that has Mosquitto, in place of today's."""
    if site_images.are_built():
        source = release.root.with_name("with-mosquitto")
        extract(WITH_MOSQUITTO, source)
        shutil.copy(release.root / ".site.yaml", source)
        build = [sys.executable, "-m", "images", "build", "console", "services"]
        subprocess.run(build, cwd=source, check=True)
        shutil.copy(source / ".site.yaml", release.root)


def assert_restarted_once(workspace: Workspace, before: Mapping[str, str]) -> None:
    """Checks that one update has replaced these brokers, given with their former ids, and that none crashed.

    The brokers of all earlier versions lack the script that guards their disks.
    """
    for name, former in before.items():
        container = workspace.container(name)
        assert (container.id != former, container.attrs["RestartCount"]) == (True, 0), name
