"""Protects a project's virtual environment from what Pulumi's language host would do to it."""

import subprocess
import sys
from collections.abc import MutableMapping
from pathlib import Path

from messaging.plugins.cli import find
from messaging.texts.documents import read_yaml_strings
from messaging.workspace import toolchain, virtual_environment
from messaging.workspace.stack_files import PROJECT_FILE, runtime_options
from messaging.wrapper.invocation import Invocation

_WITHOUT_PYTHON = frozenset(
    {"", "cancel", "config", "help", "login", "logout", "stack", "state", "version", "whoami"}
)
"""Commands that start no language host."""


def protect(project: Path, run: Invocation) -> None:
    """Prepares the project for a command that starts its Python."""
    if run.request.command in _WITHOUT_PYTHON or run.flags.is_set("help"):
        return
    for file, lock in toolchain.undecided(project).items():
        if lock:
            toolchain.choose_pip(file)
            sys.stderr.write(
                f"note: added `{toolchain.PIP}` to {file}, or Pulumi would take the packages of {lock}. "
                "Commit it\n"
            )
    if run.request.command == "install" and not run.flags.is_set("no-dependencies"):
        _prepare_install(project, run.environment)
    elif problem := virtual_environment.mismatch(project):
        sys.stderr.write(f"warning: {problem}. If you have upgraded, run `messaging ready` first\n")


def _prepare_install(project: Path, environment: MutableMapping[str, str]) -> None:
    """Keeps an existing environment. Pulumi runs any `python3 -m venv` over it, and fails for a link."""
    options = runtime_options(read_yaml_strings(project / PROJECT_FILE))
    is_named = options.get("toolchain", "pip") == "pip" and options.get("virtualenv")
    python = project / str(options.get("virtualenv")) / "bin" / "python"
    requirements = project / "requirements.txt"
    if not (is_named and python.exists()):
        return
    if requirements.is_file():
        command = [str(python), "-m", "pip", "install", "-r", str(requirements)]
        if subprocess.run(command, cwd=project, env=environment, check=False).returncode:
            raise find.NoCliError(f"pip could not install {requirements}; its reason is above")
    elif not options.get("toolchain"):
        return  # a lock file may name the packages
    environment["PULUMI_OPTION_NO_DEPENDENCIES"] = "true"
