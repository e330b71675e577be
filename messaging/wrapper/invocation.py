"""One call of ``pulumi``, and what the wrapper asks the CLI before it hands that call over."""

import json
import subprocess
import sys
from functools import cached_property
from getpass import getpass
from typing import TYPE_CHECKING

from messaging.plugins.cli import find
from messaging.stack import pulumi_cli
from messaging.stack.pulumi_cli import PulumiError
from messaging.wrapper import request
from messaging.wrapper.flags import Flags, variable_of

if TYPE_CHECKING:
    from collections.abc import MutableMapping, Sequence
    from pathlib import Path

    from messaging.report.preview import Preview
    from messaging.stack.platforms import Resources

_NOT_PASSED_ON = frozenset(
    variable_of(flag)
    for flag in (
        *("target", "target-replace", "exclude", "replace"),
        *("expect-no-changes", "save-plan", "import-file", "event-log", "output"),
    )
)
_NO_STACK_CHOSEN = ("error: no stack selected", "no Pulumi.yaml project file found")
"""Pulumi ends with its general exit code for these."""


class UncheckedError(find.NoCliError):
    """The CLI has not answered a guard's question. The command ends with the CLI's exit code."""

    def __init__(self, words: tuple[str, ...], code: int, text: str) -> None:
        reason = PulumiError(words, code, text)
        super().__init__(f"nothing was changed: the command cannot be checked: {reason}", max(code, 1))


class NoStackChosenError(UncheckedError):
    """Neither the command nor its folder says which stack is meant. In a terminal, the CLI would ask."""


class Invocation:
    """A command line with its CLI and its environment."""

    def __init__(self, cli: Path, arguments: Sequence[str], environment: MutableMapping[str, str]) -> None:
        self._cli = cli
        self.arguments = arguments
        self.environment = environment
        self.request = request.read(arguments, environment)
        self.flags = Flags(arguments, environment)

    @cached_property
    def resources(self) -> Resources:
        """The resources of the stack; none if it does not exist. Raises an error if the export fails."""
        export = self._ask("stack", "export")
        if export.returncode == pulumi_cli.NO_SUCH_STACK:
            return ()
        if export.returncode and any(words in export.stderr for words in _NO_STACK_CHOSEN):
            raise NoStackChosenError(("stack", "export"), export.returncode, export.stderr)
        if export.returncode:
            raise UncheckedError(("stack", "export"), export.returncode, export.stderr)
        try:
            return (json.loads(export.stdout).get("deployment") or {}).get("resources") or ()
        except ValueError:
            raise UncheckedError(("stack", "export"), export.returncode, "it printed no state") from None

    @cached_property
    def whole_preview(self) -> Preview:
        """The preview of an update of all resources; raises an error if it cannot start."""
        from messaging.report import preview as events  # loaded late: few commands need it

        sys.stderr.write("note: previewing the whole stack first, to check this command's flags\n")
        words = ("preview", "--json", *self.flags.for_program)
        preview = self._ask(*words)
        if preview.returncode and "passphrase must be set" in preview.stderr and self._may_prompt():
            self.environment["PULUMI_CONFIG_PASSPHRASE"] = getpass("Enter the stack's passphrase: ")
            preview = self._ask(*words)
        try:
            return events.read(preview.stdout.splitlines(), "the preview")
        except events.EventsError:
            raise UncheckedError(("preview",), preview.returncode, preview.stderr) from None

    def _may_prompt(self) -> bool:
        return sys.stdin.isatty() and not self.flags.is_set("non-interactive")

    def _ask(self, *words: str) -> subprocess.CompletedProcess[str]:
        stack = [f"--stack={self.request.stack}"] if self.request.stack else []
        variables = {name: value for name, value in self.environment.items() if name not in _NOT_PASSED_ON}
        return pulumi_cli.retry_while_saved(
            lambda: subprocess.run(
                [self._cli, *words, "--non-interactive", *stack, f"--cwd={self.request.folder}"],
                stdin=subprocess.DEVNULL,
                capture_output=True,
                env=variables | {"PULUMI_ENABLE_STREAMING_JSON_PREVIEW": "true"},
                encoding="utf-8",
                errors="replace",
                check=False,
            )
        )
