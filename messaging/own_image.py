"""The sources of the image for console, backup and canary, and its name on a public Python.

That name depends on the contents of files alone, so every operator and every CI runner finds the same one.
"""

import hashlib
import re
from collections.abc import Iterable
from functools import cache
from pathlib import Path
from typing import NamedTuple

import messaging
from messaging import imports

PYTHON = "3.13"
"""The Python of the built images, which is Debian's, and the oldest on which the programs run."""
VERSION = "0.13.0"
"""The package's version, for the image's tag. A test compares it with pyproject.toml."""
PACKAGES_FOLDER, SOURCES_FOLDER = (messaging.DATA / "images" / name for name in ("python", "console"))
"""The folders with the Dockerfiles of the two layers."""
_PROGRAMS = ("console", "services")
_TAG = re.compile(r":(?P<version>\d+\.\d+\.\d+)-[0-9a-f]{12}(@|$)")
_CODE = Path(messaging.__file__).parent.parent


class Layers(NamedTuple):
    """The names of the image with the Python packages, and of the one that adds the sources."""

    packages: str
    sources: str


def sources(code: Path = _CODE) -> dict[Path, Path]:
    """Return the programs' files and the modules that they import, by their paths below ``code``."""
    package = code / "messaging"
    files = {
        path
        for program in _PROGRAMS
        for path in (package / program).rglob("*")
        if path.is_file() and path.suffix in {".py", ".html", ".css", ".svg"} and path.name[0] != "."
    }
    entries = [
        ".".join(path.relative_to(code).with_suffix("").parts) for path in files if path.suffix == ".py"
    ]
    # No image has Docker's SDK.
    files |= imports.needed(entries, {"messaging": package}, ["messaging.docker.docker_engine"])
    return {path.relative_to(code): path for path in sorted(files)}


@cache
def on_public(python: str) -> Layers:
    """Return the names of the layers that are built on the public image ``python``."""
    packages = _digest(
        python, ((name, PACKAGES_FOLDER / name) for name in ("Dockerfile", "requirements.lock"))
    )
    files = {"Dockerfile": SOURCES_FOLDER / "Dockerfile"}
    files |= {name.as_posix(): path for name, path in sources().items()}
    return Layers(
        packages=f"iot-platform/python:public-{packages[:12]}",
        sources=f"iot-platform/services:{VERSION}-{_digest(packages, files.items())[:12]}",
    )


def is_of_another_release(image: str) -> bool:
    """Whether an image's tag, in any registry, is one that another release gave it."""
    tag = _TAG.search(image)
    return tag is not None and tag["version"] != VERSION


def _digest(parent: str, files: Iterable[tuple[str, Path]]) -> str:
    digest = hashlib.sha256(parent.encode())
    for name, path in files:
        digest.update(f"\0{name}\0".encode() + hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()
