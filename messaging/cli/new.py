"""``messaging new`` and ``ready``: a project of one's own, and what its deployment needs."""

import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Annotated

import typer

import messaging
from messaging.errors import CommandError
from messaging.stack import pulumi_cli
from messaging.stack.state_file import find_project
from messaging.stack_files import PROJECT_FILE
from messaging.streams import catalogue, schema_history, stream_docs

FILES = Path(messaging.__file__).with_name("project")
"""The files of a new project."""
PACKAGE = "iot-platform-messaging"

app = typer.Typer(add_completion=False)


@app.command()
def new(folder: Annotated[Path, typer.Argument(metavar="DIR", help="Where it is to be.")]) -> None:
    """Write a small Pulumi project: program, stacks, a catalogue with its schemas, policies."""
    if (FILES.parents[1] / PROJECT_FILE).exists():
        raise CommandError("this is a checkout, which is a project itself: `make up`")
    if existing := sorted(file.name for file in FILES.iterdir() if (folder / file.name).exists()):
        raise CommandError(f"{folder} has {', '.join(existing)} already. Name another folder")
    freeze = [sys.executable, "-m", "pip", "freeze"]
    # A virtual environment that uv made has no pip.
    installed = subprocess.run(freeze, check=False, capture_output=True, text=True).stdout.splitlines()
    shutil.copytree(FILES, folder, ignore=shutil.ignore_patterns("__pycache__"), dirs_exist_ok=True)
    _complete(folder / "schemas")
    version = next((line for line in installed if re.match(rf"{PACKAGE}(?![\w-])", line)), PACKAGE)
    (folder / "requirements.txt").write_text(f"{version}\n", encoding="utf-8")
    if not (folder / ".venv").exists():
        (folder / ".venv").symlink_to(sys.prefix)
    typer.echo(f"wrote {folder}; README.md there says how to go on")


def _complete(schemas: Path) -> None:
    """Adds generated files: recorded versions of the schemas, and the JSON schema for editors."""
    streams = catalogue.load(schemas)
    for subject in streams.subjects:
        schema_history.record(schemas, subject, 1)
    rules = "schemas/streams.schema.json"
    (schemas.parent / rules).write_text(stream_docs.generate(streams)[rules], encoding="utf-8")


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
    pulumi_cli.ask("stack", "select", "--create", "dev")
    typer.echo("Everything is ready. Next, start the platform: `pulumi up --stack dev`")
