"""A team's empty folder, with the package installed from its wheel."""

import os
import subprocess

from tests.support import harness, package


def empty(folder, **variables):
    environment = package.environment(folder / "environment", package.wheel(folder))
    (folder / "platform").mkdir()
    variables = {"PULUMI_HOME": str(folder / "home"), **variables}
    return harness.Workspace(folder / "platform", "", 0, "prod", variables, environment / "bin")


def typed(project, line, **options):
    """Runs a line in a shell in which the virtual environment is active."""
    path = {"PATH": f"{project.programs}{os.pathsep}{os.environ['PATH']}"}
    return project.command("/bin/bash", "-ec", line, environment=path, **options)


def commit(folder):
    git = ("git", "-c", "user.name=test", "-c", "user.email=test@example.org", "-C", folder)
    for words in (["init", "-q", "-b", "main"], ["add", "."], ["commit", "-q", "-m", "All"]):
        subprocess.run([*git, *words], check=True)
