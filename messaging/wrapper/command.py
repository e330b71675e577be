"""The ``pulumi`` command of the virtual environment: the Pulumi CLI with this project's defaults.

It sets what neither the environment nor a login determines, and then runs the CLI.
"""

import hashlib
import os
import sys
from collections.abc import MutableMapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NoReturn

from messaging.docker import context
from messaging.errors import CommandError
from messaging.plugins.cli import find, provide
from messaging.texts.documents import read_yaml_strings
from messaging.texts.text import LimitError
from messaging.workspace import backends
from messaging.workspace.stack_files import PROJECT_FILE, configuration, file_name, short_name
from messaging.wrapper import (
    closed_pipes,
    docker_check,
    environments,
    flag_check,
    killed_saves,
    own_projects,
    passphrase,
)
from messaging.wrapper.flags import Flags
from messaging.wrapper.invocation import Invocation
from messaging.wrapper.request import read
from messaging.wrapper.routing import Router

_PACK = "PULUMI_OPTION_POLICY_PACK"
_LEVELS = "PULUMI_OPTION_POLICY_PACK_CONFIG"
_INTERRUPTED = 130


def main() -> NoReturn:
    """Replaces this process with the CLI, unless the command would get past a guard."""
    try:
        find.refuse_loop(os.environ)
        cli = find.chosen(os.environ) or provide.provide(os.environ)
        arguments = _prepare(cli, sys.argv[1:])
        os.environ[find.CALLER] = str(os.getpid())
        os.execv(cli, ["pulumi", *arguments])  # noqa: S606 - replaces this process on purpose
    except find.NoCliError as error:
        sys.stderr.write(f"error: {error}\n")
        sys.exit(error.code)
    except (CommandError, LimitError) as error:
        sys.exit(f"error: {error}")
    except OSError as error:
        sys.exit(f"error: the Pulumi CLI cannot be run: {error}")
    except KeyboardInterrupt:
        sys.exit(_INTERRUPTED)


def _prepare(cli: Path, arguments: Sequence[str]) -> Sequence[str]:
    """Sets the defaults and runs the guards, except in an unrelated project. Returns the CLI's arguments."""
    project = own_projects.around(read(arguments, os.environ).folder)
    if project and not own_projects.uses_package(project):
        return arguments
    context.follow(os.environ)
    set_defaults(cli, arguments, os.environ)
    run = Invocation(cli, arguments, os.environ)
    if project:
        environments.protect(project, run)
    docker_check.refuse_another(run)
    arguments = flag_check.safe_arguments(run)
    if run.request.command in closed_pipes.LOCKING:
        closed_pipes.relay_output()
    return arguments


def set_defaults(cli: Path, arguments: Sequence[str], environment: MutableMapping[str, str]) -> None:
    """Sets the project's defaults if the command runs inside a project."""
    request = read(arguments, environment)
    project = own_projects.around(request.folder)
    if project is None:
        return
    environment.setdefault("PULUMI_SKIP_UPDATE_CHECK", "true")
    # The CLI serializes the whole state for each step, and Go would collect garbage after nearly every one.
    environment.setdefault("GOGC", "400")
    if Flags(arguments, environment).has_plan:
        # Only then can a plan leave a new login's password open: see `credential` in components/access.py.
        environment.setdefault("PULUMI_DISABLE_PROVIDER_PREVIEW", "true")

    settings = read_yaml_strings(project / PROJECT_FILE)
    available = backends.find(project, settings, environment)
    killed_saves.clear(available)  # before routing, which may list the stacks
    backend, stack = Router(available=available, folder=project, cli=cli, environment=environment).route(
        request
    )
    if (available.is_default and not request.logs_in) or backend != available.chosen:
        environment["PULUMI_BACKEND_URL"] = backend
    available.keep_private(backend)
    stack_file = read_yaml_strings(project / file_name(stack))
    stack_environment = configuration(settings, stack_file).get("environment") if stack else None
    levels = project / "policies" / f"{stack_environment or short_name(stack)}.json"
    own_pack = (levels.parent / "PulumiPolicy.yaml").is_file()
    if own_pack and _PACK not in environment and "--policy-pack" not in " ".join(arguments):
        environment[_PACK] = str(levels.parent)
        # without levels of its own, an environment gets the pack's defaults: all mandatory
        if levels.is_file():
            environment.setdefault(_LEVELS, str(levels))
    if stack_environment == "dev":
        passphrase.for_development(str(stack_file.get("encryptionsalt", "")), environment)
    elif not passphrase.is_used(stack_file, request.secrets_provider, backend):
        passphrase.drop_empty(environment)
    elif stack_environment is not None:
        passphrase.refuse_empty(short_name(stack), environment)
    if request.command == "install" and find.STAND_INS.is_dir():
        # Downloads are out of reach here, and a new environment's `pulumi` provides its own plugins.
        environment.setdefault("PULUMI_OPTION_NO_PLUGINS", "true")
    _use_own_kafka_plugin(backends.home(environment), environment)
    _use_stand_ins(backends.home(environment), environment)


def _use_own_kafka_plugin(home: Path, environment: MutableMapping[str, str]) -> None:
    """Puts our kafka plugin on PATH if that is asked for; the CLI then prefers it to the official one."""
    if environment.get("MESSAGING_KAFKA_PLUGIN") != "own":
        return
    folder = home / "messaging" / f"kafka-{hashlib.sha256(str(find.STAND_INS).encode()).hexdigest()[:12]}"
    draft = folder / str(os.getpid())
    provide.write_start(draft, "kafka")
    draft.replace(folder / "pulumi-resource-kafka")  # in one step, as another run may start it
    environment["PATH"] = f"{folder}{os.pathsep}{environment.get('PATH', os.defpath)}"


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
