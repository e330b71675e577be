"""Runs the commands of a check, and ends with a report whatever goes wrong."""

import os
import re
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile

from messaging.errors import CommandError, MessagingError
from messaging.report import markdown
from messaging.report.redact import Redactor

_CREDENTIAL = re.compile(
    r"PULUMI_(BACKEND_URL|ACCESS_TOKEN|CONFIG_PASSPHRASE)|PGPASSWORD|AWS_|AZURE_|GOOGLE_|VAULT_"
)
_REASON_CHARACTERS = 4000


@dataclass(frozen=True, slots=True)
class Report:
    """The result of a check."""

    markdown: str
    exit_code: int


class Job:
    """One check of one stack, with a folder that is removed afterwards."""

    def __init__(self, stack: str, scratch: Path) -> None:
        self.stack = stack
        self.scratch = scratch
        self.log: list[str] = []
        """The lines that its commands have written to standard error."""
        # CI systems pass an unset secret as an empty variable, which Pulumi and its libraries would use.
        self.environment = {
            name: value for name, value in os.environ.items() if value or not _CREDENTIAL.match(name)
        }
        self.environment["PATH"] = os.pathsep.join([str(Path(sys.executable).parent), *os.get_exec_path()])

    def run(self, folder: Path, /, *words: str | Path, **variables: str) -> subprocess.CompletedProcess[str]:
        """Run a command. Its standard error is shown at once, and kept."""
        start = len(self.log)
        with (
            TemporaryFile("w+", encoding="utf-8", errors="surrogateescape") as output,
            subprocess.Popen(
                words,
                cwd=folder,
                env=self.environment | variables,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.PIPE,
                encoding="utf-8",
                errors="replace",
            ) as process,
        ):
            for line in process.stderr or ():
                self.say(line)
            code = process.wait()
            output.seek(0)
            return subprocess.CompletedProcess(words, code, output.read(), "".join(self.log[start:]))

    def say(self, line: str) -> None:
        """Show a line, and keep it for the report of a failure."""
        sys.stderr.write(line)
        self.log.append(line)

    def report(self, events: Path, ended: int, *options: str | Path) -> Report:
        """Turn a preview's events and exit code into the report."""
        words = ("preview-report", events, f"--stack={self.stack}", f"--ended={ended}", "--output=table")
        done = self.run(self.scratch, "messaging", *words, *options)
        if not done.stdout:
            raise CommandError("the preview has no result")
        return Report(done.stdout, done.returncode)


def output_of(done: subprocess.CompletedProcess[str]) -> str:
    """Return the output of a command that must have succeeded."""
    if done.returncode:
        raise CommandError(f"`{' '.join(map(str, done.args[:3]))}` ended with exit code {done.returncode}")
    return done.stdout


def reported(stack: str, check: Callable[[Job], Report], failure: str) -> Report:
    """Run a check. If it cannot finish, the report has the heading `failure` and the reason."""
    with TemporaryDirectory() as scratch:
        job = Job(stack, Path(scratch).resolve())
        try:
            return check(job)
        except (MessagingError, OSError, ValueError) as error:
            job.say(f"error: {error}\n")
    reason = Redactor(os.environ).text("".join(job.log))[-_REASON_CHARACTERS:]
    return Report(f"{failure}\n\n{markdown.block(reason.rstrip(), 6 * _REASON_CHARACTERS)}", 1)
