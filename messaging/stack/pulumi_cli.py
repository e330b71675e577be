"""Runs the ``pulumi`` command in the current folder, so that it uses the same project and backend."""

from __future__ import annotations

import json
import logging
import os
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from subprocess import CompletedProcess
from typing import TYPE_CHECKING, Any

from messaging import waiting
from messaging.errors import CommandError
from messaging.report.redact import Redactor

if TYPE_CHECKING:
    from messaging.report.preview import Preview

log = logging.getLogger(__name__)

NO_SUCH_STACK = 6
"""The Pulumi CLI's exit code for a stack that does not exist."""
_BEING_SAVED = "error: failed to load checkpoint: EOF"
"""In a folder, each save of a state empties its `.attrs` file for a moment. A reader then fails like this."""
_RETRY_SECONDS = 15
"""Enough for several attempts on a busy machine."""


class PulumiError(CommandError):
    """A Pulumi command failed; the message has its last output."""

    def __init__(self, arguments: tuple[str, ...], code: int, text: str = "") -> None:
        command = " ".join(word for word in arguments[:2] if not word.startswith("-"))
        self.code = code
        if _BEING_SAVED in text:
            text = f"{text.rstrip()}\nSee docs/runbooks/state.md#failed-to-load-checkpoint"
        super().__init__(f"`pulumi {command}` ended with code {code}{text and ':'}\n{public(text)}".rstrip())


def run(*arguments: str, shown: bool = False, **variables: str) -> CompletedProcess[str]:
    """Run Pulumi without prompts. If `shown`, its output goes to standard error."""
    return retry_while_saved(partial(_run_once, partial(_start, arguments, variables, shown=shown)))


def follow(listener: Callable[[str], object], *arguments: str, **variables: str) -> None:
    """Run Pulumi, and pass on each line of its output as it comes; raise an error if it fails."""

    def once() -> CompletedProcess[str]:
        lines = []
        errors: list[str] = []
        with _signals_postponed(partial(_start, arguments, variables)) as process, process:
            reader = threading.Thread(target=errors.extend, args=[process.stderr], daemon=True)
            reader.start()
            for line in process.stdout or ():
                lines.append(line)
                listener(line)
            reader.join()
        return CompletedProcess(process.args, process.returncode, "".join(lines), "".join(errors))

    _output(arguments, retry_while_saved(once))


def _start(
    arguments: tuple[str, ...], variables: Mapping[str, str], *, shown: bool = False
) -> subprocess.Popen[str]:
    return subprocess.Popen(
        [Path(sys.executable).with_name("pulumi"), *arguments],
        stdin=subprocess.DEVNULL,
        stdout=sys.stderr if shown else subprocess.PIPE,
        stderr=None if shown else subprocess.PIPE,
        text=True,
        env={**os.environ, **variables},
    )


def retry_while_saved(command: Callable[[], CompletedProcess[str]]) -> CompletedProcess[str]:
    """Run a Pulumi command, and again if it could not start because an update was saving the state."""
    return waiting.until(
        command,
        seconds=_RETRY_SECONDS,
        done=lambda process: not process.returncode or _BEING_SAVED not in (process.stderr or ""),
    )


def _run_once(start: Callable[[], subprocess.Popen[str]]) -> CompletedProcess[str]:
    with _signals_postponed(start) as process, process:
        out, err = process.communicate()
    return CompletedProcess(process.args, process.returncode, out, err)


@contextmanager
def _signals_postponed(start: Callable[[], subprocess.Popen[str]]) -> Iterator[subprocess.Popen[str]]:
    """Start Pulumi. Ctrl-C or SIGTERM ends this command only after that has removed its lock."""
    if threading.current_thread() is not threading.main_thread():
        yield start()  # other threads get no signals, and only read
        return
    received: list[int] = []
    pulumi: subprocess.Popen[str] | None = None

    def postpone(number: int, _frame: object) -> None:
        received.append(number)
        # A terminal sends Ctrl-C to Pulumi, too, and a second signal would make it abandon its steps.
        if number == signal.SIGTERM and pulumi:
            pulumi.terminate()

    heeded = [
        number for number in (signal.SIGINT, signal.SIGTERM) if signal.getsignal(number) != signal.SIG_IGN
    ]
    before = {number: signal.signal(number, postpone) for number in heeded}
    try:
        pulumi = start()
        if signal.SIGTERM in received:  # it came during the start
            pulumi.terminate()
        yield pulumi
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
    if received:
        with suppress(OSError):  # the reader of the output may have been interrupted, too
            log.info("interrupted. Run the same command again to finish")
        signal.raise_signal(received[0])


def ask(*arguments: str, shown: bool = False, **variables: str) -> str:
    """Run Pulumi and return its output, unless it is `shown`; raise an error if it fails."""
    return _output(arguments, run(*arguments, shown=shown, **variables))


def _output(arguments: tuple[str, ...], process: CompletedProcess[str]) -> str:
    if process.returncode:
        # An update reports errors at the end of its progress, other commands on standard error.
        in_run = (process.stdout or "").partition("\nDiagnostics:\n")[2].partition("\nResources:\n")[0]
        raise PulumiError(arguments, process.returncode, f"{in_run}{process.stderr or ''}")
    return process.stdout


def configuration(stack: str, project: str) -> Mapping[str, str]:
    """Return a stack's values by keys without prefix, with secrets decrypted."""
    entries = json.loads(ask("config", "--show-secrets", "--json", "--stack", stack)).items()
    return {key.removeprefix(f"{project}:"): str(item["value"]) for key, item in entries if "value" in item}


def export_state(stack: str) -> dict[str, Any]:
    """Export a stack's state."""
    return dict(json.loads(ask("stack", "export", "--stack", stack)))


def export_state_with_secrets(stack: str) -> dict[str, Any]:
    """Export a stack's state with its secrets decrypted. `state_file.revealed` unwraps them."""
    return dict(json.loads(ask("stack", "export", "--show-secrets", "--stack", stack)))


def import_state(stack: str, exported: Mapping[str, Any]) -> None:
    """Replace a stack's state with an edited export."""
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        json.dump(exported, file)
        file.flush()
        ask("stack", "import", "--file", file.name, "--stack", stack)


def deployment(stack: str) -> Mapping[str, Any] | None:
    """Return a stack's resources and pending operations; None if there is no such stack."""
    exported = export_if_exists(stack)
    return None if exported is None else exported.get("deployment") or {}


def export_if_exists(stack: str) -> dict[str, Any] | None:
    """Export a stack's state; None if there is no such stack."""
    try:
        return export_state(stack)
    except PulumiError as error:
        if error.code == NO_SUCH_STACK:
            return None
        raise


def preview(stack: str, *options: str, **variables: str) -> Preview:
    """Run a preview; raise an error with all reasons if it fails."""
    from messaging.report import preview as events  # loaded late: few commands run a preview

    variables["PULUMI_ENABLE_STREAMING_JSON_PREVIEW"] = "true"
    process = run("preview", "--json", *options, "--stack", stack, shown=False, **variables)
    if not process.returncode:
        return events.read(process.stdout.splitlines(), "what `pulumi preview` printed")
    text = process.stderr
    with suppress(events.EventsError):
        failed = events.read(process.stdout.splitlines(), "")
        reasons = [error.text for error in failed.errors]
        reasons += [f"{each.policy}: {each.message}" for each in failed.violations if each.mandatory]
        text = "\n".join(reasons) or text
    raise PulumiError(("preview",), process.returncode, text)


def with_passphrase_advice(error: PulumiError) -> str:
    """Return an error's text. If the stack's passphrase is wrong or missing, it says what to do."""
    if not any(words in str(error) for words in ("incorrect passphrase", "passphrase must be set")):
        return str(error)
    return (
        f"{error}\nSet PULUMI_CONFIG_PASSPHRASE to the stack's passphrase. If that is lost, see "
        "docs/restore.md#when-a-recovery-stops"
    )


def public(text: str) -> str:
    """Remove passwords from the addresses in a text."""
    return Redactor({}).text(text.strip())
