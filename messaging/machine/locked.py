"""Installs the Python packages of a lock file, and this project in place. The file is the only argument.

uv takes seconds instead of pip's minute, and gets the site's settings for pip. If uv is unavailable or fails,
pip installs the same packages.
"""

import ast
import os
import platform
import re
import subprocess
import sys
import tempfile
from pathlib import Path

_PIP = (sys.executable, "-m", "pip")
_INSTALL = ("install", "--quiet", "--no-deps")
_PROJECT = ("--no-build-isolation", "--config-settings", "editable_mode=compat", "--editable", ".")
"""Installs the project as a plain path: setuptools' default mode more than doubles Python's start time."""
_NAMES = {
    "index-url": "UV_DEFAULT_INDEX",
    "extra-index-url": "UV_INDEX",
    "find-links": "UV_FIND_LINKS",
    "no-index": "UV_NO_INDEX",
    "trusted-host": "UV_INSECURE_HOST",
    "cert": "SSL_CERT_FILE",
    "client-cert": "SSL_CLIENT_CERT",
    "proxy": "ALL_PROXY",
}
"""uv's variables for pip's settings."""


def main() -> None:
    """Runs the command line."""
    lock = Path(sys.argv[1])
    if not _by_uv(lock) and (_pip("--no-compile", "--require-hashes", "-r", str(lock)) or _pip(*_PROJECT)):
        hint = advice(platform.system(), platform.machine(), sys.version_info[:2])
        sys.exit(f"The packages of {lock} were not installed. {hint}")


def advice(system: str, machine: str, python: tuple[int, int]) -> str:
    """What most likely helps on a machine where the installation failed."""
    if python > (3, 15):
        return "They are locked for Python 3.14 and 3.15: name one, as in `make ready PYTHON=python3.14`."
    if (system, machine) == ("Darwin", "x86_64"):
        return (
            "cryptography has no wheel for Intel Macs and must be compiled: run "
            "`brew install rust openssl@3`, then the command again. On Apple silicon, use a Python for arm64."
        )
    return "Check that pip reaches its package index (`pip config list`), then run the command again."


def _by_uv(lock: Path) -> bool:
    """Installs uv, which is one of the locked packages, and then all others; returns whether that worked."""
    pinned = re.search(r"(?m)^uv==.*\n(?:[ #].*\n)*", lock.read_text(encoding="utf-8"))
    if pinned is None:
        return False
    with tempfile.TemporaryDirectory() as folder:
        own = Path(folder, "uv.lock")
        own.write_text(pinned[0], encoding="utf-8")
        if _pip("--require-hashes", "-r", str(own)):
            return False
    install = (str(Path(sys.executable).with_name("uv")), "pip", *_INSTALL, "--python", sys.executable)
    packages = ("--index-strategy", "unsafe-best-match", "--require-hashes", "-r", str(lock))
    listing = [*_PIP, "config", "list", "--disable-pip-version-check"]
    configured = subprocess.run(listing, capture_output=True, text=True, check=False).stdout
    environment = {**os.environ, **settings(configured)}
    return all(
        subprocess.run([*install, *what], env=environment, check=False).returncode == 0
        for what in (packages, _PROJECT)
    )


def _pip(*words: str) -> int:
    return subprocess.run([*_PIP, *_INSTALL, "--disable-pip-version-check", *words], check=False).returncode


def settings(configured: str) -> dict[str, str]:
    """Variables for uv from pip's configuration, as ``pip config list`` prints it."""
    options = re.findall(r"(?m)^(\S+)\.([\w-]+)=(.+)$", configured)
    # The environment has the highest priority, then settings for `pip install`.
    ranks = {"install": 1, ":env:": 2}
    values = {
        name: ast.literal_eval(value)
        for _, name, value in sorted(options, key=lambda row: ranks.get(row[0], 0))
    }
    return {
        _NAMES[name]: (",".join if name == "find-links" else " ".join)(str(value).split())
        for name, value in values.items()
        if name in _NAMES
    }


if __name__ == "__main__":
    main()
