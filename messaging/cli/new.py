"""``messaging new``, ``copy-policies`` and ``ready``: create a project, and prepare its deployment."""

import subprocess
import sys
from pathlib import Path
from typing import Annotated

import typer

from messaging.cli import context
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.cli.output import Form, options
from messaging.errors import CommandError
from messaging.operations import image_pins, new_project, policy_copy
from messaging.stack import pulumi_cli
from messaging.stack.project import StackFiles, declares_platform
from messaging.stack.state_file import find_project
from messaging.workspace import toolchain, virtual_environment

app = typer.Typer(add_completion=False)


@app.command()
def new(
    folder: Annotated[Path, typer.Argument(metavar="DIR", help="The project's folder.")],
    backend: Annotated[str, typer.Option(metavar="URL", help="The shared backend for the states.")] = "",
    production: Annotated[
        bool,
        typer.Option("--production", help="Give prod three hosts, authentication, a backup and receivers."),
    ] = False,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Write a small Pulumi project: program, stacks, a catalogue with its schemas, policies, workflows."""
    consent = Consent(dry_run=dry_run, yes=yes)
    new_project.write(folder, backend=backend, production=production, dry_run=dry_run)
    consent.show_result(
        f"wrote {folder}; README.md there says how to go on",
        f"would write a project to {folder}",
        folder=str(folder),
    )


@app.command("copy-policies")
def copy_policies(dry_run: DryRun = False, yes: Yes = False) -> None:
    """Give an existing program its copy of the policies, for exceptions, levels and policies of its own."""
    pack = policy_copy.write(find_project(), dry_run=dry_run)
    Consent(dry_run=dry_run, yes=yes).show_result(
        f"wrote {pack}. The stacks dev and prod get the levels in dev.json and prod.json there. For a stack "
        "of another name, set messaging:environment in its file to dev or prod",
        f"would write {pack}",
        folder=str(pack),
    )


@app.command()
def ready(
    ctx: typer.Context,
    pin_images: Annotated[
        bool, typer.Option("--pin-images", help="Name the images in the file of --stack; do not create dev.")
    ] = False,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Prepare what a deployment needs: Docker, images, the Pulumi CLI, the stack `dev`."""
    consent = Consent(dry_run=dry_run, yes=yes)
    folder = find_project()
    pinned = StackFiles(folder, context.target(ctx).stack) if pin_images else None
    if pinned and declares_platform(folder):
        raise CommandError(
            "--pin-images writes to a stack's file, but this program takes its images as arguments. "
            "Leave the option out: production's preview names these arguments"
        )
    steps = [
        "install missing system packages",
        "start Docker unless it runs",
        "prepare missing images",
        "install the Pulumi CLI if it is missing",
    ]
    if link := virtual_environment.link_to_renew(folder):
        steps.append(f"link {link} to {sys.prefix}")
    steps += [f"add `{toolchain.PIP}` to {file}" for file in toolchain.undecided(folder)]
    if pinned:
        pinned.require_file()
        steps.append(f"name the images in {pinned.file.name}")
    elif not declares_platform(folder):
        steps.append("select the stack dev, and create it if it is missing")
    text = _prepare(folder, pinned) if consent.acts else "\n".join(f"would {step}" for step in steps)
    consent.show_result(text, steps=steps)


def _prepare(folder: Path, pinned: StackFiles | None) -> str:
    """Prepare the machine and the stack, and return what to do next."""
    is_json = options.output is Form.JSON

    def run(*words: str) -> str:
        process = subprocess.run(
            [sys.executable, "-m", *words], cwd=folder, check=False, stdout=subprocess.PIPE, text=True
        )
        if process.returncode and is_json:
            raise CommandError(f"`python -m {' '.join(words)}` failed; its reason is on standard error")
        if process.returncode:
            raise typer.Exit(process.returncode)  # it has printed the reason
        return process.stdout

    if link := virtual_environment.link_to_renew(folder):
        virtual_environment.renew(link)
        typer.echo(f"linked {link} to {sys.prefix}, so that Pulumi runs this release", err=is_json)
    for file in toolchain.undecided(folder):
        toolchain.choose_pip(file)
        typer.echo(f"added `{toolchain.PIP}` to {file}: commit it", err=is_json)
    run("messaging.machine", "packages")
    run("messaging.machine", "docker", "start")
    # Start this first: building the Pulumi CLI takes longest.
    begin = [sys.executable, "-m", "messaging.plugins.cli", "begin"]
    with subprocess.Popen(begin, stdout=sys.stderr if is_json else None) as cli:
        try:
            typer.echo(run("messaging.images", "build"), nl=False, err=is_json)
            run("messaging.plugins.cli")
        finally:
            cli.terminate()
    if pinned:
        result = "now names the images: commit it" if image_pins.write(pinned) else "names the images already"
        return f"Everything is ready. {pinned.file.name} {result}"
    if declares_platform(folder):  # such a program has stacks of its own
        return "Everything is ready for `pulumi up`"
    pulumi_cli.ask("stack", "select", "--create", "dev")
    if (pulumi_cli.deployment("dev") or {}).get("resources"):
        return "Everything is ready. The stack dev is deployed: read `pulumi preview --stack dev` next"
    return "Everything is ready. Next, start the platform: `pulumi up --stack dev`"
