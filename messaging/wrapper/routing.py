"""Sends a ``pulumi`` command to the backend that has its stack, and prints a notice if that is unusual."""

import hashlib
import subprocess
import sys
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from messaging.plugins.cli import find
from messaging.report.redact import Redactor
from messaging.texts.documents import read_yaml_strings
from messaging.workspace import backends
from messaging.workspace.backends import Backends
from messaging.workspace.stack_files import PROJECT_FILE, short_name
from messaging.wrapper.request import Request

_NO_SUCH_STACK = 6
_SECONDS = 30


@dataclass(frozen=True, kw_only=True, slots=True)
class Router:
    """Chooses between a project's backends."""

    available: Backends
    folder: Path
    cli: Path
    environment: Mapping[str, str]

    def route(self, request: Request) -> tuple[str, str]:
        """The backend for a command, and the stack that it works on there."""
        if request.selects:
            with suppress(OSError):
                self._record_file("selected").parent.mkdir(parents=True, exist_ok=True)
                self._record_file("selected").write_text(request.stack, encoding="utf-8")
        available = self.available
        stack = request.stack or self._current()
        if request.is_about_backends or (request.lists and not available.is_login):
            backend = available.chosen
        elif not stack and self._last() == backends.PERSONAL and available.is_personal(self._last()):
            backend = available.checkout  # the stack was removed; no earlier selection may take its place
        else:
            backend = self._backend(stack, request)
            is_hidden = available.is_login or not backend.startswith(backends.FOLDER)
            if is_hidden and backend != available.checkout and available.in_checkout(stack):
                copy = available.state_file(available.checkout, stack)
                _say(f"ignoring {copy}: the stack {stack} is looked for in {backend}")
        if backend != available.chosen and (request.lists or not available.is_personal(stack)):
            _say(f"using the state in this checkout; set PULUMI_BACKEND_URL to use {available.chosen}")
        elif request.lists and backend != available.checkout and available.in_checkout(backends.PERSONAL):
            _say(f"this checkout has a stack {backends.PERSONAL} of its own, which is not listed")
        return backend, request.stack or self._selected(backend)

    def _backend(self, stack: str, request: Request) -> str:
        available = self.available
        backend = available.of(stack)
        if available.is_default:
            if stack and (request.may_create or available.in_checkout(stack)):
                available.keep(stack)
            return available.checkout
        if backend != available.checkout and request.may_create and available.is_personal(stack):
            advice = f"`pulumi stack init {stack}` gives you your own in this checkout"
            if not request.must_create and self._is_in_chosen(stack, advice):
                _say(f"everybody who uses {available.chosen} shares this stack {stack}. {advice}")
                return available.chosen
            _say(
                f"the stack {stack} is yours alone: its state is in this checkout, not in {available.chosen}"
            )
        elif backend is not None:
            return backend
        elif self._is_in_chosen(
            stack, f"Set PULUMI_BACKEND_URL={available.checkout} to use this checkout's state"
        ):
            return available.chosen
        available.keep(stack)
        return available.checkout

    def _is_in_chosen(self, stack: str, advice: str) -> bool:
        """Whether the chosen backend has the stack; an error if it cannot tell."""
        try:
            export = subprocess.run(
                [self.cli, "stack", "export", "--non-interactive", "--stack", stack],
                cwd=self.folder,
                env={**self.environment, find.CALLER: find.ASKING},
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE,
                text=True,
                timeout=_SECONDS,
                check=False,
            )
        except subprocess.TimeoutExpired:
            reason = f"no answer within {_SECONDS} s"
        else:
            if export.returncode in {0, _NO_SUCH_STACK}:
                return export.returncode == 0
            reason = export.stderr.strip().removeprefix("error: ")
        problem = f"cannot tell whether {self.available.chosen} has the stack {stack}: {reason}\n{advice}"
        raise find.NoCliError(Redactor({}).text(problem))

    def _current(self) -> str:
        """The stack that was selected last. Pulumi remembers one for each backend, but not their order."""
        chosen = self._selected(self.available.chosen)
        last = self._last()
        if chosen and (not last or short_name(last) == short_name(chosen)):
            return last or chosen
        return short_name(self._selected(self.available.checkout))

    def _last(self) -> str:
        """The name that the last `pulumi stack select` was given, whether it succeeded or not."""
        try:
            return self._record_file("selected").read_text(encoding="utf-8")
        except (OSError, ValueError):
            return ""

    def _selected(self, backend: str) -> str:
        """The stack that `pulumi stack select` has chosen in a backend, from the CLI's own file."""
        noted = read_yaml_strings(self._record_file("workspace.json"))
        return str((noted.get("stacks") or {}).get(backend) or noted.get("stack") or "")

    def _record_file(self, name: str) -> Path:
        place = hashlib.sha1(str(self.folder / PROJECT_FILE).encode(), usedforsecurity=False).hexdigest()
        return backends.home(self.environment) / "workspaces" / f"{self.available.project}-{place}-{name}"


def _say(text: str) -> None:
    sys.stderr.write(f"note: {Redactor({}).text(text)}\n")
