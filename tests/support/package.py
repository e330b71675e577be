"""The packages as others install them: built from a copy of the checkout, in an environment of their own."""

import re
import shutil
import subprocess
import sys
import sysconfig
from importlib.metadata import distribution
from pathlib import Path
from typing import TYPE_CHECKING

from packaging.requirements import Requirement

from tests.support import harness

if TYPE_CHECKING:
    from collections.abc import Iterable

PLATFORM, CLIENT = ".", "clients/python"
"""The folders of the two packages in a checkout."""
OWN = ("iot_platform_messaging", "__editable__")
"""Prefixes of the files that link a virtual environment to a checkout."""


def source(folder: Path) -> Path:
    """A copy of the checkout, without the files that building a package does not need."""
    ignored = shutil.ignore_patterns(*harness.LEFT_OUT, "__pycache__")

    def left_out(place: str, names: list[str]) -> set[str]:
        if place == str(harness.ROOT / "clients"):
            return {"node"}
        # An image may have a folder `build` of its own.
        return ignored(place, names) - (set() if place == str(harness.ROOT) else {"build"})

    copy = Path(shutil.copytree(harness.ROOT, folder / "source", ignore=left_out, symlinks=True))
    harness.copy_manual(copy)
    return copy


def wheel(folder: Path, part: str = PLATFORM) -> Path:
    """Builds a wheel from a fresh copy of the checkout, without the package index."""
    pip = [sys.executable, "-m", "pip", "wheel", "--quiet", "--no-deps", "--no-build-isolation", "--no-index"]
    subprocess.run([*pip, "--wheel-dir", folder, source(folder) / part], check=True)
    return next(folder.glob("*.whl"))


def needed(names: Iterable[str]) -> set[str]:
    """These packages and all their dependencies, according to the installed metadata."""
    known: set[str] = set()
    wanted = {Requirement(name) for name in names}
    while wanted:
        name = re.sub(r"[-_.]+", "-", wanted.pop().name).lower()
        if name not in known:
            known.add(name)
            required = map(Requirement, distribution(name).requires or ())
            wanted |= {need for need in required if not need.marker or need.marker.evaluate({"extra": ""})}
    return known


def environment(folder: Path, *wheels: Path, lent: Iterable[str] | None = None) -> Path:
    """Makes a virtual environment with these packages.

    Their dependencies are linked from the running environment: those in `lent`, or else all.
    """
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder], check=True)
    running_site = Path(sysconfig.get_path("purelib"))
    new_site = folder / running_site.relative_to(sys.prefix)
    if lent is None:
        names = {path.name for path in running_site.iterdir()}
    else:
        names = {file.parts[0] for name in lent for file in distribution(name).files or ()} - {".."}
    for name in names:
        if not name.startswith(OWN):
            (new_site / name).symlink_to(running_site / name)
    if wheels:
        pip(folder, "install", "--no-deps", "--no-index", *wheels)
    return folder


def pip(environment: Path, *arguments: str | Path) -> str:
    """Runs pip for an environment, which needs none itself."""
    command = [sys.executable, "-m", "pip", "--python", environment / "bin" / "python", *arguments]
    # Run outside the checkout, or Python would find the checkout beside the installed package.
    done = subprocess.run(command, check=False, cwd=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout
