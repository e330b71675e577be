"""``messaging generate``: typed handles of streams, for an application's code."""

from contextlib import suppress
from pathlib import Path
from typing import Annotated

import typer

from messaging.cli.consent import Consent, DryRun, Yes
from messaging.codegen import files
from messaging.errors import CommandError
from messaging.stack.state_file import find_project
from messaging.streams.catalogue.files import FILE

app = typer.Typer(add_completion=False)


@app.command()
def generate(
    python: Annotated[Path | None, typer.Option(metavar="FILE", help="The Python module to write.")] = None,
    typescript: Annotated[
        Path | None, typer.Option(metavar="FILE", help="The TypeScript module to write.")
    ] = None,
    services: Annotated[
        list[str] | None,
        typer.Option("--service", metavar="NAME", help="Only the streams that it may use. Can be repeated."),
    ] = None,
    streams: Annotated[
        list[str] | None,
        typer.Option(
            "--stream", metavar="NAME", help="Only this stream, beside a service's. Can be repeated."
        ),
    ] = None,
    schemas: Annotated[
        Path | None,
        typer.Option(metavar="FOLDER", help="The catalogue's folder; by default the project's schemas/."),
    ] = None,
    check_only: Annotated[bool, typer.Option("--check", help="Only fail if a module is stale.")] = False,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Write a module with a typed handle for each stream. Needs only the catalogue's folder."""
    consent = Consent(dry_run=dry_run or check_only, yes=yes)
    wanted = [
        (target, path) for target, path in ((files.PYTHON, python), (files.TYPESCRIPT, typescript)) if path
    ]
    if not wanted:
        raise CommandError("name the module to write: --python FILE, --typescript FILE, or both")
    stale = files.stale_files(
        _catalogue_folder(schemas), wanted, services=services or (), streams=streams or ()
    )
    if check_only and stale:
        reasons = "; ".join(f"{file.path} {file.reason}" for file in stale)
        raise CommandError(f"out of date: {reasons}. Run this command without --check")
    if consent.acts:
        for file in stale:
            file.write()
    lines = "\n".join(f"{'wrote' if consent.acts else 'would write'} {file.path}" for file in stale)
    text = lines or f"up to date: {', '.join(str(path) for _, path in wanted)}"
    consent.show_result(text, written=[str(file.path) for file in stale])


def _catalogue_folder(given: Path | None) -> Path:
    folder = given or Path("schemas")
    if not (given or folder.is_dir()):
        with suppress(CommandError):
            folder = find_project() / "schemas"
    if not (folder / FILE).is_file():
        raise CommandError(f"there is no {folder / FILE}. Give --schemas the folder that has {FILE}")
    return folder.resolve()
