"""Sends a ``pulumi`` command to the backend that has its stack, and says so where that may surprise."""

import hashlib
import subprocess
import sys
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from messaging import backends
from messaging.backends import Backends
from messaging.documents import read_yaml_strings
from messaging.report.redact import Redactor
from messaging.stack_files import PROJECT_FILE, short_name
from plugins.cli import find
from plugins.cli.request import Request

_NO_SUCH_STACK = 6
_SECONDS = 30


@dataclass(frozen=True, kw_only=True, slots=True)
class Router:
    """Chooses between a project's backends."""

    places: Backends
    folder: Path
    cli: Path
    environment: Mapping[str, str]

    def route(self, request: Request) -> tuple[str, str]:
        """The backend for a command, and the stack that it works on there."""
        if request.selects:
            with suppress(OSError):
                self._note("selected").parent.mkdir(parents=True, exist_ok=True)
                self._note("selected").write_text(request.stack, encoding="utf-8")
        places, stack = self.places, request.stack or self._current()
        if request.is_about_backends or (request.lists and not places.is_login):
            backend = places.chosen
        elif not stack and self._last() == backends.PERSONAL and places.is_personal(self._last()):
            backend = places.checkout  # it was removed, and an earlier selection must not take its place
        else:
            backend = self._backend(stack, request)
            is_hidden = places.is_login or not backend.startswith(backends.FOLDER)
            if is_hidden and backend != places.checkout and places.in_checkout(stack):
                copy = places.state_file(places.checkout, stack)
                _say(f"ignoring {copy}: the stack {stack} is looked for in {backend}")
        if backend != places.chosen and (request.lists or not places.is_personal(stack)):
            _say(f"using the state in this checkout; set PULUMI_BACKEND_URL to use {places.chosen}")
        elif request.lists and backend != places.checkout and places.in_checkout(backends.PERSONAL):
            _say(f"this checkout has a stack {backends.PERSONAL} of its own, which is not listed")
        return backend, request.stack or self._selected(backend)

    def _backend(self, stack: str, request: Request) -> str:
        places = self.places
        backend = places.of(stack)
        if places.is_default:
            if stack and (request.may_create or places.in_checkout(stack)):
                places.keep(stack)
            return places.checkout
        if backend != places.checkout and request.may_create and places.is_personal(stack):
            way_out = f"`pulumi stack init {stack}` gives you your own in this checkout"
            if not request.must_create and self._is_in_chosen(stack, way_out):
                _say(f"everybody who uses {places.chosen} shares this stack {stack}. {way_out}")
                return places.chosen
            _say(f"the stack {stack} is yours alone: its state is in this checkout, not in {places.chosen}")
        elif backend is not None:
            return backend
        elif self._is_in_chosen(
            stack, f"Set PULUMI_BACKEND_URL={places.checkout} to use this checkout's state"
        ):
            return places.chosen
        places.keep(stack)
        return places.checkout

    def _is_in_chosen(self, stack: str, way_out: str) -> bool:
        """Whether the chosen backend has the stack; an error if it cannot tell."""
        try:
            export = subprocess.run(
                [self.cli, "stack", "export", "--non-interactive", "--stack", stack],
                cwd=self.folder,
                env=self.environment,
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
        problem = f"cannot tell whether {self.places.chosen} has the stack {stack}: {reason}\n{way_out}"
        raise find.NoCliError(Redactor({}).text(problem))

    def _current(self) -> str:
        """The stack that was selected last. Pulumi remembers one for each backend, but not their order."""
        chosen, last = self._selected(self.places.chosen), self._last()
        if chosen and (not last or short_name(last) == short_name(chosen)):
            return last or chosen
        return short_name(self._selected(self.places.checkout))

    def _last(self) -> str:
        """The name that the last `pulumi stack select` was given, whether it succeeded or not."""
        try:
            return self._note("selected").read_text(encoding="utf-8")
        except (OSError, ValueError):
            return ""

    def _selected(self, backend: str) -> str:
        """The stack that `pulumi stack select` has chosen in a backend, from the CLI's own file."""
        noted = read_yaml_strings(self._note("workspace.json"))
        return str((noted.get("stacks") or {}).get(backend) or noted.get("stack") or "")

    def _note(self, name: str) -> Path:
        place = hashlib.sha1(str(self.folder / PROJECT_FILE).encode(), usedforsecurity=False).hexdigest()
        return backends.home(self.environment) / "workspaces" / f"{self.places.project}-{place}-{name}"


def _say(text: str) -> None:
    sys.stderr.write(f"note: {Redactor({}).text(text)}\n")
