"""Installs what a shard needs from conda-forge, or says what is missing. The Makefile installs Debian's."""

import os
import shutil
import subprocess
import threading
from pathlib import Path

from tests.runner.table import TABLE, image_source

# Tests of root run some programs as other users, who cannot enter root's home.
_CACHE = Path("/var/cache" if os.geteuid() == 0 else os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"))
_INSTALLING = threading.Lock()
"""Shards that run side by side may have the same need."""


def programs(need: str) -> Path:
    """The folder with the commands of a need from conda-forge."""
    return _CACHE / "messaging" / "programs" / TABLE["needs"][need]["conda"].replace("=", "-") / "bin"


def search_path(needs: list[str]) -> str:
    """PATH for tests with these needs. Installed programs come last, and hide none of the machine's."""
    installed = [programs(need) for need in needs if TABLE["needs"][need].keys() >= {"conda", "commands"}]
    return os.pathsep.join(map(str, [os.environ["PATH"], "/usr/sbin", "/sbin", *installed]))


def provide(need: str) -> str:
    """Installs a need if it is missing; returns why it cannot be met, or nothing."""
    row = TABLE["needs"][need]
    if row.get("root") and os.geteuid():
        return "it needs root"
    if "images" in row and row["images"] != image_source():
        return f"it needs built images: set MESSAGING_IMAGE_SOURCE={row['images']}"
    if "image" in row and image_source() == "local" and not os.environ.get(row["image"]):
        return f"it needs an image that is not built here: name one in {row['image']}, or use public images"
    absent = [name for name in row.get("commands", ()) if not shutil.which(name, path=search_path([]))]
    if "conda" in row and (absent or "commands" not in row):
        with _INSTALLING:
            return _install(row["conda"], programs(need).parent)
    return f"not installed: {', '.join(absent)}" if absent else ""


def _install(package: str, prefix: Path) -> str:
    complete = prefix / ".installed"
    if complete.exists():
        return ""
    if not shutil.which("micromamba"):
        return f"it needs {package} from conda-forge: put micromamba on PATH, which then installs it"
    shutil.rmtree(prefix, ignore_errors=True)  # what an interrupted installation left
    create = ["micromamba", "create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge"]
    done = subprocess.run(
        [*create, "--prefix", prefix, package], capture_output=True, text=True, check=False, umask=0o022
    )
    if done.returncode:
        return f"micromamba cannot install {package}: {' '.join(done.stderr.split())[-300:]}"
    complete.touch()
    return ""
