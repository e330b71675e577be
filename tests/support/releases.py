"""Earlier releases, installed from the checkout's history."""

import shutil
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from tests.support import harness, package
from tests.support.harness import Workspace

OWN_ENGINE, PULUMI_CLI = "392a704", "6fd6768"
"""The last release that brought a Pulumi engine of its own, and the first one without."""
FIRST_VERSION, SECOND_VERSION = "f21dfea", "534faf1"
"""The last commits of 0.1.0 and 0.2.0."""
THIRD_VERSION = "d45656f4"
"""The last commit of 0.3.0, the last version with Kafka 4.1."""
FOURTH_VERSION = "6d190590"
"""The last commit of 0.4.0."""
FIFTH_VERSION = "4b521877"
"""The last commit of 0.5.0."""
SIXTH_VERSION = "1dd9da77"
"""The last commit of 0.6.0."""
SEVENTH_VERSION = "f265b305"
"""The last commit of 0.6.1."""
EIGHTH_VERSION = "999101a3"
"""The last commit of 0.7.0."""
NINTH_VERSION = "d7b296c0"
"""The last commit of 0.8.0."""
TENTH_VERSION = "a5679ca0"
"""The last commit of 0.9.0."""
ELEVENTH_VERSION = "5c1fb544"
"""The last commit of 0.10.0."""
TWELFTH_VERSION = "1514a72a"
"""The last commit of 0.10.1."""
THIRTEENTH_VERSION = "435c70e7"
"""The last commit of 0.10.2."""
FOURTEENTH_VERSION = "b7b99efd"
"""The last commit of 0.10.3."""
FIFTEENTH_VERSION = "2e73fa94"
"""The last commit of 0.10.4."""
LAST_RELEASE = "350636f2"
"""The last commit of the version before this one. The gate upgrades from it."""
WITH_TODAYS_KAFKA = (
    FOURTH_VERSION,
    FIFTH_VERSION,
    SIXTH_VERSION,
    SEVENTH_VERSION,
    EIGHTH_VERSION,
    NINTH_VERSION,
    TENTH_VERSION,
    ELEVENTH_VERSION,
    TWELFTH_VERSION,
    THIRTEENTH_VERSION,
    FOURTEENTH_VERSION,
    FIFTEENTH_VERSION,
    LAST_RELEASE,
)
"""The releases whose brokers an upgrade does not restart."""


def install(release: str, folder: Path, today: Workspace) -> Workspace:
    """A release with its own packages, and with the state, settings and images of a workspace of today."""
    archive = subprocess.run(["git", "archive", release], cwd=harness.ROOT, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip(f"this clone does not have {release}")
    folder.mkdir()
    subprocess.run(["tar", "-x"], cwd=folder, input=archive.stdout, check=True)
    environment = package.environment(folder / ".venv", lent=())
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
