"""Runs the commands of an image's build and logs their output."""

import shutil
import subprocess
import time
from collections.abc import Mapping, Sequence
from pathlib import Path

from messaging.docker.errors import HostError

_TAIL_LINES = 25


class Log:
    """The log file of a build, with each command's line, output and duration."""

    def __init__(self, path: Path) -> None:
        """Creates the file."""
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("")
        self.path = path

    def run(self, command: Sequence[str | Path], *, environment: Mapping[str, str] | None = None) -> None:
        """Runs a command to its end."""
        if shutil.which(command[0]) is None:
            raise HostError(
                f"`{command[0]}` is not installed: `python3 -m messaging.machine packages images` "
                "installs it, or says how"
            )
        started = time.monotonic()
        with self.path.open("a") as log:
            log.write(f"$ {' '.join(map(str, command))}\n")
            log.flush()
            with subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT, env=environment
            ) as process:
                try:
                    process.wait()
                except BaseException:
                    process.terminate()  # not killed, because it has mounts and containers to remove
                    process.wait()
                    raise
            log.write(f"# code {process.returncode} after {time.monotonic() - started:.1f} s\n")
        if process.returncode:
            lines = self.path.read_text(errors="replace").splitlines()[-_TAIL_LINES:]
            raise HostError(
                f"`{command[0]}` failed with code {process.returncode}. The end of {self.path}:\n"
                + "\n".join(f"  {line}" for line in lines)
            )
