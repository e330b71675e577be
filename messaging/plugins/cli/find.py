"""Finds the Pulumi CLI: one on PATH, or the project's own."""

import hashlib
import os
import sys
from collections.abc import Mapping
from pathlib import Path

VERSION = "3.278.0"
"""Version of the project's own CLI; go.mod pins the same."""
OLDEST = "3.259.0"
"""The oldest version on PATH that was tested."""
CHOICE = "MESSAGING_ENGINE"
"""Environment variable: ``auto`` (default), ``cli`` for the one on PATH, ``embedded`` for our own."""
CALLER = "MESSAGING_PULUMI_CALLER"
"""Environment variable: the id of the wrapper's process as it becomes the CLI, or `ASKING`."""
ASKING = "asking"
"""For a question to the CLI that a wrapper would have to ask again."""
HOST = Path(__file__).with_name("pulumi-language-python")
"""The language host beside a CLI that was built."""
DECIDED = Path(sys.prefix) / "pulumi-cli"
"""A link to the CLI that `make` has chosen."""
STAND_INS = Path(sys.prefix) / "pulumi-plugins"
"""Our docker and kafka plugins; `make` puts them here if the official ones cannot be downloaded."""


class NoCliError(Exception):
    """There is no CLI to run, or its command is refused; the message says what to do."""

    def __init__(self, message: str, code: int = 1) -> None:
        super().__init__(message)
        self.code = code


def chosen(environment: Mapping[str, str]) -> Path | None:
    """The CLI for this environment, whatever its version; None if one must be provided."""
    choice = environment.get(CHOICE) or "auto"  # CI systems pass unset variables as empty ones
    if choice == "auto":
        # One step only: a version manager's shim links to the manager, which acts by the name that is called.
        return DECIDED.parent / DECIDED.readlink() if DECIDED.exists() else None
    if choice == "embedded":
        return own_cli(environment)
    if choice != "cli":
        raise NoCliError(f"{CHOICE} is {choice!r}; allowed are auto, cli and embedded")
    if cli := on_path(environment):
        return cli
    raise NoCliError(f"{CHOICE} is 'cli', but no Pulumi CLI is on PATH. Install it, or unset {CHOICE}")


def refuse_loop(environment: Mapping[str, str]) -> None:
    """Raises an error if the wrapper has started itself, through a shim that it took for the CLI."""
    if environment.get(CALLER) in {ASKING, str(os.getpid())}:
        raise NoCliError(
            "the `pulumi` on PATH is a version manager's shim that has no Pulumi CLI for this folder. Choose "
            f"a version for all folders there, or set {CHOICE}=embedded to use the project's own CLI"
        )


def on_path(environment: Mapping[str, str]) -> Path | None:
    """The first ``pulumi`` on PATH that is not a wrapper like ours."""
    for folder in environment.get("PATH", os.defpath).split(os.pathsep):
        candidate = Path(folder or ".") / "pulumi"
        if candidate.is_file() and os.access(candidate, os.X_OK) and not _is_wrapper(candidate):
            return candidate.absolute()
    return None


def own_cli(environment: Mapping[str, str]) -> Path | None:
    """The CLI that the project has downloaded or built."""
    return next((file for file in (downloaded(), built(environment)) if file.is_file()), None)


def downloaded() -> Path:
    """Where Pulumi's own installer puts the CLI."""
    return Path.home() / ".pulumi" / "versions" / VERSION / "bin" / "pulumi"


def built(environment: Mapping[str, str]) -> Path:
    """Where the CLI built from Go modules is; all checkouts of a user share it."""
    cache = environment.get("XDG_CACHE_HOME") or Path.home() / ".cache"
    # The language host beside it may differ between checkouts.
    source = hashlib.sha256((HOST / "main.go").read_bytes()).hexdigest()[:8]
    return Path(cache) / "iot-platform-messaging" / f"pulumi-{VERSION}-{source}" / "pulumi"


def _is_wrapper(candidate: Path) -> bool:
    """Whether it is the command of one of our virtual environments: a script that names this package."""
    with candidate.open("rb") as file:  # a CLI has many megabytes
        return b"from messaging." in file.read(4096)
