"""Runs the commands of a runbook as the manual prints them, on a test's own containers."""

import os
import re
import textwrap
from typing import TYPE_CHECKING

from tests.support import harness

if TYPE_CHECKING:
    from tests.support.harness import Run, Workspace


def blocks(page: str, heading: str) -> list[str]:
    """Returns the shell blocks of a section of the runbooks, in order."""
    text = (harness.ROOT / "docs" / "runbooks" / page).read_text()
    section = text.partition(f"# {heading}\n")[2].partition("\n#")[0]
    return [textwrap.dedent(block) for block in re.findall(r"(?s)```sh\n(.+?) *```", section)]


def run(production: Workspace, block: str) -> Run:
    """Runs a block in one shell, which ends at the first command that fails."""
    script = re.sub(r"(?<![\w-])kafka-\d\b", lambda node: production.name(node[0]), block)
    script = script.replace("messaging tool ", "messaging tool --yes ")  # an operator has a terminal
    path = f"{production.programs}{os.pathsep}{os.environ['PATH']}"
    return production.command("/bin/bash", "-ec", script, environment={"PATH": path}, timeout=1200)
