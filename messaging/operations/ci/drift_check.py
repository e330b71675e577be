"""Compares what really exists with what a stack's program declares."""

import shutil
import sys
from contextlib import ExitStack
from pathlib import Path

from messaging.config.sources import SITE_FILE
from messaging.operations.ci.job import Job, Report, reported
from messaging.stack.state_file import find_project


def check(folder: Path, stack: str) -> Report:
    """Report the drift of a stack of the project around a folder."""
    failure = f"<!-- messaging preview-report drift {stack} -->\n## Drift of `{stack}`: ❌ could not be asked"
    return reported(stack, lambda job: _compare(job, find_project(folder)), failure)


def _compare(job: Job, project: Path) -> Report:
    findings = job.scratch / "findings.json"
    events = job.scratch / "events.jsonl"
    site = project / SITE_FILE
    with ExitStack() as cleanup:
        if (lent := job.environment.get("SITE_FILE")) and not site.exists():
            cleanup.callback(site.unlink, missing_ok=True)
            shutil.copy(project / lent, site)
        done = job.run(
            project, sys.executable, "-m", "messaging.operations.drift", job.stack, findings, events
        )
    return job.report(events, done.returncode, "--drift", "--health", findings)
