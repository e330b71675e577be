"""Decides which backend keeps a stack's state, for the commands ``pulumi`` and ``messaging`` alike.

The order is Pulumi's: PULUMI_BACKEND_URL, `backend.url` in Pulumi.yaml, the login, PULUMI_ACCESS_TOKEN;
without any, the checkout. A state in the checkout stays there in two cases: a login or token, which may be
for another project, moves no stack, and a shared backend does not take over `dev`.
This module imports little: shell completion waits for it.
"""

import json
import stat
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from messaging.texts.text import read_bytes
from messaging.workspace.stack_files import short_name

FOLDER = "file://"
CLOUD = ("https://", "http://")
_PULUMI_CLOUD = "https://api.pulumi.com"
PERSONAL = "dev"
"""The stack that each person has for themselves."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Backends:
    """The backends that may hold a project's states."""

    project: str
    checkout: str
    """The address of the project's folder as a backend."""
    chosen: str
    """The address that the user has chosen; the checkout's if there is none."""
    is_default: bool
    """Whether the user has chosen nothing."""
    is_login: bool
    """Whether ``chosen`` comes from `pulumi login` or an access token, and is not named for this project."""
    is_token: bool = False
    """Whether only PULUMI_ACCESS_TOKEN chooses it."""

    def of(self, stack: str) -> str | None:
        """Return a stack's backend; None if the checkout has a state that may be an old copy.

        The state is an old copy if the chosen backend also has the stack. Otherwise, call :meth:`keep`.
        """
        if self.chosen == self.checkout or not self._may_stay(stack) or not self.in_checkout(stack):
            return self.chosen
        return self.checkout if self.is_token or self._mark(stack).exists() else None

    def is_personal(self, stack: str) -> bool:
        """Whether a new stack of this name belongs in the checkout although a shared backend is chosen."""
        return stack == PERSONAL and not self.chosen.startswith(FOLDER)

    def in_checkout(self, stack: str) -> bool:
        """Whether the checkout has a state of this stack."""
        file = self.state_file(self.checkout, stack)
        return any(Path(f"{file}{compressed}").is_file() for compressed in ("", ".gz", ".zst"))

    def keep(self, stack: str) -> None:
        """Record that the checkout's state of a stack is the real one."""
        with suppress(OSError):  # then the next command checks again
            self._mark(stack).parent.mkdir(parents=True, exist_ok=True)
            self._mark(stack).touch()

    def keep_private(self, backend: str) -> None:
        """Close a backend in a folder, and what the checkout has of earlier states, to other users."""
        for address in {backend, self.checkout}:
            if not address.startswith(FOLDER):
                continue
            folder = folder_of(address)
            with suppress(OSError):  # it belongs to a colleague, or Pulumi reports what is wrong with it
                if address == backend:
                    folder.mkdir(exist_ok=True)
                mode = stat.S_IMODE(folder.stat().st_mode)
                is_shared_with_group = address != self.checkout and mode & stat.S_IWGRP
                folder.chmod(mode & ~(0o007 if is_shared_with_group else 0o077))

    def state_file(self, backend: str, stack: str) -> Path:
        """Return the path of a stack's uncompressed state in a folder backend."""
        return folder_of(backend) / "stacks" / self.project / f"{short_name(stack)}.json"

    def _may_stay(self, stack: str) -> bool:
        is_folder_name = "/" not in stack or stack.startswith("organization/")
        return self.is_personal(stack) or (self.is_login and is_folder_name)

    def _mark(self, stack: str) -> Path:
        return folder_of(self.checkout) / "kept" / short_name(stack)


def find(folder: Path, settings: Mapping[str, Any], environment: Mapping[str, str]) -> Backends:
    """Find the backends of the project in a folder; `settings` is the content of its Pulumi.yaml."""
    section = settings.get("backend")
    named = environment.get("PULUMI_BACKEND_URL") or (section.get("url") if isinstance(section, dict) else "")
    login = "" if named else _login(environment)
    is_token = not named and not login and bool(environment.get("PULUMI_ACCESS_TOKEN"))
    if is_token:
        login = environment.get("PULUMI_API") or _PULUMI_CLOUD
    return Backends(
        project=str(settings.get("name")),
        checkout=folder.as_uri(),
        chosen=str(named or login or folder.as_uri()),
        is_default=not named and not login,
        is_login=bool(login),
        is_token=is_token,
    )


def home(environment: Mapping[str, str]) -> Path:
    """Pulumi's folder for the user's settings."""
    return Path(environment.get("PULUMI_HOME") or Path.home() / ".pulumi")


def folder_of(address: str) -> Path:
    """The folder of a file backend."""
    path = unquote(address.removeprefix(FOLDER).partition("?")[0])
    return Path(path).expanduser().absolute() / ".pulumi"


def _login(environment: Mapping[str, str]) -> str:
    file = Path(environment.get("PULUMI_CREDENTIALS_PATH") or home(environment)) / "credentials.json"
    try:
        return str(json.loads(read_bytes(file)).get("current") or "")
    except (OSError, ValueError, AttributeError, RecursionError):
        return ""
