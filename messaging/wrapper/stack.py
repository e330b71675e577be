"""A program with the arguments ``STACK [WORD...]``: selects or creates a stack, then runs ``pulumi WORD...``.

A new stack's passphrase is asked for once, for both steps. Pulumi would ask in each step, and would accept
an empty one. Of ``up``, the terminal gets the progress, and a log all of the output.
"""

import os
import signal
import subprocess
import sys
from collections.abc import Sequence
from getpass import getpass
from pathlib import Path

from messaging.texts.documents import read_yaml_strings
from messaging.workspace.stack_files import file_name, short_name
from messaging.wrapper import closed_pipes, progress

_PULUMI = str(Path(sys.executable).with_name("pulumi"))
_PASSPHRASE = "PULUMI_CONFIG_PASSPHRASE"  # noqa: S105 - a variable's name
_WANTS_PASSPHRASE = "passphrase must be set"  # noqa: S105 - Pulumi's message
_INTERRUPTED = b"\ninterrupted: when Pulumi has ended, run `make up` again to finish the update\n"


def main(stack: str, *words: str) -> None:
    """Exits with Pulumi's code."""
    done = _select(stack)
    if done.returncode and _WANTS_PASSPHRASE in done.stderr and sys.stdin.isatty():
        os.environ[_PASSPHRASE] = _ask(stack)
        done = _select(stack)
    sys.stderr.write(done.stderr)
    if done.returncode or not words:
        sys.exit(done.returncode)
    command = [_PULUMI, *words, "--stack", stack]
    if words[0] != "up":
        os.execv(_PULUMI, command)  # noqa: S606 - replaces this process on purpose
    if sys.stdin.isatty() and _lacks_passphrase(stack):
        os.environ[_PASSPHRASE] = _ask(stack)
    sys.exit(_run_logged(command, Path("build") / f"up-{short_name(stack)}.log"))


def _lacks_passphrase(stack: str) -> bool:
    """Whether Pulumi would ask for one, which it cannot while its output goes to a log."""
    command = [_PULUMI, "stack", "export", "--show-secrets", "--stack", stack]
    done = subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False)
    return _WANTS_PASSPHRASE in done.stderr


def _run_logged(command: Sequence[str], path: Path) -> int:
    """Runs Pulumi to its end, also after Ctrl-C, and returns its exit code."""
    closed_pipes.relay_output()
    path.parent.mkdir(exist_ok=True)
    print(f"Pulumi's full output is in {path}", flush=True)  # noqa: T201 - this program's output
    with (
        path.open("w", buffering=1) as log,
        subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as pulumi,
    ):
        signal.signal(signal.SIGINT, lambda *_: os.write(2, _INTERRUPTED))  # Pulumi gets it, too
        signal.signal(signal.SIGTERM, lambda *_: pulumi.terminate())
        for line in pulumi.stdout or ():
            log.write(line)
            if progress.is_shown(line):
                print(line, end="", flush=True)  # noqa: T201 - this program's output
    return pulumi.returncode


def _select(stack: str) -> subprocess.CompletedProcess[str]:
    """Selects or creates the stack. Pulumi does not prompt here, as its output is not a terminal."""
    command = [_PULUMI, "stack", "select", "--create", stack]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def _ask(stack: str) -> str:
    """Asks for the stack's existing passphrase, or twice for a new one."""
    file = Path(file_name(stack))
    if file.is_file() and "encryptionsalt" in read_yaml_strings(file):
        return getpass(f"Enter the passphrase of the stack {stack}: ")
    while True:
        passphrase = getpass(f"Choose a passphrase for the secrets of the stack {stack}: ")
        if not passphrase.strip():
            sys.stderr.write("The passphrase must not be empty.\n")
        elif getpass("Repeat the passphrase: ") == passphrase:
            return passphrase
        else:
            sys.stderr.write("The two passphrases differ.\n")


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except (EOFError, KeyboardInterrupt):
        sys.exit("\ninterrupted")
