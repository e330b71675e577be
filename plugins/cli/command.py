"""The ``pulumi`` command of the virtual environment: the Pulumi CLI with this project's defaults.

It sets what neither the environment nor a login determines, and then runs the CLI.
"""

import argparse
import hashlib
import os
import sys
from collections.abc import MutableMapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NoReturn

import yaml

from host import context
from plugins.cli import find

_PASSPHRASE, _PASSPHRASE_FILE = "PULUMI_CONFIG_PASSPHRASE", "PULUMI_CONFIG_PASSPHRASE_FILE"
_NAMING = ("init", "new", "create", "select", "rm", "remove", "delete")
"""Subcommands of `pulumi stack` that take a stack's name."""
_PACK, _LEVELS = "PULUMI_OPTION_POLICY_PACK", "PULUMI_OPTION_POLICY_PACK_CONFIG"


def main() -> NoReturn:
    """Replaces this process with the CLI, with the same arguments."""
    context.follow(os.environ)
    try:
        cli = find.chosen(os.environ)
        if cli is None:
            from plugins.cli import provide  # needed once for each checkout

            cli = provide.provide(os.environ)
        set_defaults(sys.argv[1:], os.environ)
        os.execv(cli, ["pulumi", *sys.argv[1:]])  # noqa: S606 - replaces this process on purpose
    except find.NoCliError as error:
        sys.exit(f"error: {error}")
    except OSError as error:
        sys.exit(f"error: the Pulumi CLI cannot be run: {error}")


def set_defaults(arguments: Sequence[str], environment: MutableMapping[str, str]) -> None:
    """Sets the project's defaults if the command runs inside a project."""
    flags = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    flags.add_argument("-s", "--stack", nargs="?")
    flags.add_argument("-C", "--cwd", nargs="?", default=environment.get("PULUMI_OPTION_CWD"))
    options, others = flags.parse_known_args(arguments)
    folder = Path(options.cwd or ".").resolve()
    project = next((place for place in (folder, *folder.parents) if (place / "Pulumi.yaml").is_file()), None)
    if project is None:
        return
    home = Path(environment.get("PULUMI_HOME") or Path.home() / ".pulumi")
    settings = _mapping(project / "Pulumi.yaml")
    backend = _backend(settings, home, environment)
    if not backend:
        backend = environment["PULUMI_BACKEND_URL"] = project.as_uri()
    environment.setdefault("PULUMI_SKIP_UPDATE_CHECK", "true")
    # The CLI serializes the whole state for each step, and Go would collect garbage after nearly every one.
    environment.setdefault("GOGC", "400")

    words = [word for word in others if not word.startswith("-")]
    named = words[2] if words[:1] == ["stack"] and words[2:] and words[1] in _NAMING else None
    named = named or options.stack
    named = named or environment.get("PULUMI_OPTION_STACK") or environment.get("PULUMI_STACK")
    stack = (named or _selected(settings, project, home, backend)).rpartition("/")[2]
    kind = (_mapping(project / f"Pulumi.{stack}.yaml").get("config") or {}).get("messaging:environment")
    levels = project / "policies" / f"{kind}.json"
    own_pack = (levels.parent / "PulumiPolicy.yaml").is_file()
    if own_pack and _PACK not in environment and "--policy-pack" not in " ".join(arguments):
        environment[_PACK] = str(levels.parent)
        # without levels of its own, an environment gets the pack's defaults: all mandatory
        if levels.is_file():
            environment.setdefault(_LEVELS, str(levels))
    _choose_passphrase(stack, kind, environment)
    _use_stand_ins(home, environment)


def _backend(settings: dict[str, Any], home: Path, environment: MutableMapping[str, str]) -> str:
    """The backend that the user has chosen; empty if there is none."""
    login = Path(environment.get("PULUMI_CREDENTIALS_PATH") or home) / "credentials.json"
    return str(
        environment.get("PULUMI_BACKEND_URL")
        or (settings.get("backend") or {}).get("url")
        or _mapping(login).get("current")
        or ""
    )


def _selected(settings: dict[str, Any], project: Path, home: Path, backend: str) -> str:
    """The stack chosen by `pulumi stack select`, from the CLI's own file."""
    place = hashlib.sha1(str(project / "Pulumi.yaml").encode(), usedforsecurity=False).hexdigest()
    noted = _mapping(home / "workspaces" / f"{settings.get('name')}-{place}-workspace.json")
    return str((noted.get("stacks") or {}).get(backend) or noted.get("stack") or "")


def _choose_passphrase(stack: str, kind: object, environment: MutableMapping[str, str]) -> None:
    passphrase = environment.get(_PASSPHRASE)
    if passphrase is None and (file := environment.get(_PASSPHRASE_FILE)):
        with suppress(OSError, ValueError):  # the CLI reports the problem with the file
            passphrase = Path(file).read_text(encoding="utf-8").strip()
    elif passphrase is None and kind == "dev":
        environment[_PASSPHRASE] = ""  # these stacks have no secrets, so the passphrase protects nothing
    if passphrase == "" and kind not in {None, "dev"}:
        raise find.NoCliError(
            f"the passphrase for the stack {stack} is empty: who has its files could read its secrets. "
            f"Choose one, and set {_PASSPHRASE} or {_PASSPHRASE_FILE} to it"
        )


def _use_stand_ins(home: Path, environment: MutableMapping[str, str]) -> None:
    """Makes the CLI find our plugins in a separate home, so that other projects do not use them."""
    if not find.STAND_INS.is_dir():
        return
    own = home / "messaging" / hashlib.sha256(str(find.STAND_INS).encode()).hexdigest()[:12]
    (home / "workspaces").mkdir(parents=True, exist_ok=True)
    own.mkdir(parents=True, exist_ok=True)
    for name, target in (("plugins", find.STAND_INS), ("workspaces", home / "workspaces")):
        with suppress(FileExistsError):
            (own / name).symlink_to(target)
    environment.setdefault("PULUMI_CREDENTIALS_PATH", str(home))
    environment["PULUMI_HOME"] = str(own)


def _mapping(file: Path) -> dict[str, Any]:
    """The mapping in a YAML or JSON file; empty if it cannot be read, which the CLI reports."""
    try:
        # All values stay strings, so that none, such as an invalid date, fails to parse.
        content = yaml.load(file.read_text(encoding="utf-8-sig"), Loader=yaml.BaseLoader)  # noqa: S506 - texts
    except (OSError, ValueError, yaml.YAMLError):
        return {}
    return content if isinstance(content, dict) else {}
