"""``messaging new`` and ``ready``: create a project, and prepare its deployment."""

import subprocess
import sys
from pathlib import Path
from typing import Annotated

import typer

from messaging.operations import new_project
from messaging.stack import pulumi_cli
from messaging.stack.project import declares_platform
from messaging.stack.state_file import find_project

app = typer.Typer(add_completion=False)


@app.command()
def new(folder: Annotated[Path, typer.Argument(metavar="DIR", help="The project's folder.")]) -> None:
    """Write a small Pulumi project: program, stacks, a catalogue with its schemas, policies."""
    new_project.write(folder)
    typer.echo(f"wrote {folder}; README.md there says how to go on")


@app.command()
def ready() -> None:
    """Prepare what a deployment needs: Docker, images, the Pulumi CLI, the stack `dev`."""
    folder = find_project()

    def run(*words: str) -> str:
        done = subprocess.run(
            [sys.executable, "-m", *words], cwd=folder, check=False, stdout=subprocess.PIPE, text=True
        )
        if done.returncode:
            raise typer.Exit(done.returncode)  # it has printed the reason
        return done.stdout

    run("messaging.host", "packages")
    run("messaging.host", "docker", "start")
    # begins first: a CLI that must be built takes longest
    with subprocess.Popen([sys.executable, "-m", "messaging.plugins.cli", "begin"]) as cli:
        try:
            typer.echo(run("messaging.images", "build"), nl=False)
            run("messaging.plugins.cli")
        finally:
            cli.terminate()
    if declares_platform(folder):  # such a program has stacks of its own
        typer.echo("Everything is ready for `pulumi up`")
        return
    pulumi_cli.ask("stack", "select", "--create", "dev")
    if (pulumi_cli.deployment("dev") or {}).get("resources"):
        typer.echo("Everything is ready. The stack dev is deployed: read `pulumi preview --stack dev` next")
    else:
        typer.echo("Everything is ready. Next, start the platform: `pulumi up --stack dev`")
