"""Runs the ``pulumi`` command in the current folder, so that it uses the same project and backend."""

import functools
import json
import os
import subprocess
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from subprocess import CompletedProcess

from messaging.errors import CommandError
from messaging.report import preview as events
from messaging.report.redact import Redactor
from messaging.stack.project import owner_of

NO_SUCH_STACK = 6
"""The Pulumi CLI's exit code for a stack that does not exist."""


class PulumiError(CommandError):
    """A Pulumi command failed; the message has its last output."""

    def __init__(self, arguments: tuple[str, ...], code: int, text: str = "") -> None:
        command = " ".join(word for word in arguments[:2] if not word.startswith("-"))
        self.code = code
        super().__init__(f"`pulumi {command}` ended with code {code}{text and ':'}\n{public(text)}".rstrip())


def run(*arguments: str, shown: bool = False, **variables: str) -> CompletedProcess[str]:
    """Runs Pulumi without prompts. If `shown`, its output goes to standard error."""
    return subprocess.run(
        [Path(sys.executable).with_name("pulumi"), *arguments],
        check=False,
        stdin=subprocess.DEVNULL,
        stdout=sys.stderr if shown else subprocess.PIPE,
        stderr=None if shown else subprocess.PIPE,
        text=True,
        env=os.environ | variables,
    )


def ask(*arguments: str, shown: bool = False, **variables: str) -> str:
    """Pulumi's output, unless it is `shown`; raises an error if it fails."""
    done = run(*arguments, shown=shown, **variables)
    if done.returncode:
        # An update reports errors at the end of its progress, other commands on standard error.
        in_run = "" if shown else done.stdout.partition("\nDiagnostics:\n")[2].partition("\nResources:\n")[0]
        raise PulumiError(arguments, done.returncode, f"{in_run}{done.stderr or ''}")
    return done.stdout


@functools.cache
def configuration(stack: str) -> Mapping[str, str]:
    """A stack's values by keys without prefix, secrets decrypted. Cached, since Pulumi is slow to start."""
    values = json.loads(ask("config", "--show-secrets", "--json", "--stack", stack))
    prefix = f"{owner_of(stack).project}:"
    return {
        key.removeprefix(prefix): str(value["value"]) for key, value in values.items() if "value" in value
    }


def preview(stack: str, *options: str) -> events.Preview:
    """Runs a preview; raises an error with all reasons if it fails."""
    done = run("preview", "--json", *options, "--stack", stack, PULUMI_ENABLE_STREAMING_JSON_PREVIEW="true")
    if not done.returncode:
        return events.read(done.stdout.splitlines(), "what `pulumi preview` printed")
    text = done.stderr
    with suppress(events.EventsError):
        text = "\n".join(error.text for error in events.read(done.stdout.splitlines(), "").errors) or text
    raise PulumiError(("preview",), done.returncode, text)


def public(text: str) -> str:
    """A text without passwords in addresses."""
    return Redactor({}).text(text.strip())
