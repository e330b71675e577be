"""A program with the arguments ``STACK [WORD...]``: selects or creates a stack, then runs ``pulumi WORD...``.

A new stack's passphrase is asked for once, for both steps. Pulumi would ask in each step, and would accept
an empty one.
"""

import os
import subprocess
import sys
from getpass import getpass
from pathlib import Path

from messaging.texts.documents import read_yaml_strings

_PULUMI = str(Path(sys.executable).with_name("pulumi"))
_PASSPHRASE = "PULUMI_CONFIG_PASSPHRASE"  # noqa: S105 - a variable's name
_WANTS_PASSPHRASE = "passphrase must be set"  # noqa: S105 - Pulumi's message


def main(stack: str, *words: str) -> None:
    """Exits with Pulumi's code."""
    done = _select(stack)
    if done.returncode and _WANTS_PASSPHRASE in done.stderr and sys.stdin.isatty():
        os.environ[_PASSPHRASE] = _ask(stack)
        done = _select(stack)
    sys.stderr.write(done.stderr)
    if done.returncode or not words:
        sys.exit(done.returncode)
    os.execv(_PULUMI, [_PULUMI, *words, "--stack", stack])  # noqa: S606 - replaces this process on purpose


def _select(stack: str) -> subprocess.CompletedProcess[str]:
    """Selects or creates the stack. Pulumi does not prompt here, as its output is not a terminal."""
    command = [_PULUMI, "stack", "select", "--create", stack]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def _ask(stack: str) -> str:
    """Asks for the stack's existing passphrase, or twice for a new one."""
    file = Path(f"Pulumi.{stack.rpartition('/')[2]}.yaml")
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
