"""The command line: ``python -m images build | list | check | prune | source | lock``."""

import os
import signal
import sys
from typing import Annotated

import typer

from messaging.docker import context
from messaging.docker.errors import HostError
from messaging.images import daemon, downloads, source
from messaging.images.build import LOGS, build_lock, missing, say
from messaging.images.build import build as build_images
from messaging.images.catalogue import CHECKOUT, IMAGES, LABEL, PROJECT, ROOT
from messaging.images.steps import Log
from messaging.machine import packages

app = typer.Typer(
    no_args_is_help=True,
    add_completion=False,
    pretty_exceptions_enable=False,
    help="The container images: built here from packages, or the public ones.",
)
Source = Annotated[
    str | None,
    typer.Option("--source", metavar="SOURCE", help="local, registry, or auto to decide again."),
]


def main() -> None:
    """Runs a command; for an error that a person can fix, prints a message and exits with 1."""
    # Handles termination like Ctrl-C, so that builds clean up.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.umask(0o022)  # the contents of images must not depend on the user's umask
    context.follow(os.environ)
    try:
        with context.shared(os.environ):
            app()
    except (HostError, OSError) as error:
        say(str(error))
        sys.exit(1)


@app.command()
def build(
    roles: Annotated[list[str] | None, typer.Argument(metavar="[IMAGE]...", help="Only these.")] = None,
    *,
    chosen: Source = None,
) -> None:
    """Builds what has changed, or chooses the public images; records the result in .site.yaml."""
    origin, reason = source.decide(chosen, source.read_site())
    typer.echo(f"images {origin}: {reason}")
    images: dict[str, str] = {}
    if origin == source.LOCAL:
        if unknown := set(roles or ()) - IMAGES.keys():
            raise HostError(f"No such image: {', '.join(sorted(unknown))}. There are: {', '.join(IMAGES)}")
        wanted = [IMAGES[role] for role in roles or IMAGES]
        if missing(wanted, source.present_images()):
            try:
                source.check_tools()
            except HostError as error:
                public = (
                    f"A stack without data can use public images: set {source.VARIABLE}={source.REGISTRY}."
                )
                raise HostError(f"Images must be built. {error}\n{public}") from None
            packages.install(packages.IMAGES)
            build_images(wanted)
        images = {key: image.reference for image in wanted if (key := image.site_key)}
    source.write_site(origin, images)


@app.command("list")
def list_images() -> None:
    """Shows the images of this checkout and whether the engine has them."""
    present = daemon.present()
    for image in IMAGES.values():
        size = present.get(image.reference, "not built")
        typer.echo(f"{image.reference:50}{size:>10}  {image.title}")


@app.command()
def check() -> None:
    """Checks that all images are built and named in .site.yaml. Changes nothing; exit code 1 if not."""
    faults = []
    site = source.read_site()
    if source.decide(None, site)[0] == source.LOCAL:
        present = daemon.present()
        for image in IMAGES.values():
            key = image.site_key
            if image.reference not in present:
                faults.append(f"{image.reference} is not built: make images")
            elif key and site["images"].get(key) != image.reference:
                faults.append(f".site.yaml does not name {image.reference} for {key}: make images")
    if faults:
        raise HostError("\n".join(faults))
    typer.echo("all images passed the check")


@app.command()
def prune(
    *, all_checkouts: Annotated[bool, typer.Option("--all", help="Those of other checkouts, too.")] = False
) -> None:
    """Removes images of this checkout's earlier builds that no container uses and no stack names."""
    stacks = "".join(path.read_text(errors="replace") for path in PROJECT.glob("Pulumi*.yaml"))
    named = {image.reference for image in IMAGES.values()} | {*source.read_site()["images"].values()}
    label = f"{LABEL}.inputs" if all_checkouts else f"{LABEL}.checkout={CHECKOUT}"
    with build_lock():
        for reference in daemon.present(label):
            if reference in named or reference in stacks:
                continue
            try:
                daemon.ask("image", "rm", reference)
                typer.echo(f"removed {reference}")
            except HostError as error:  # such as the name of the container that uses it
                typer.echo(f"kept {reference}: {error}")
        daemon.ask("image", "prune", "--force", f"--filter=label={label}")


@app.command("source")
def show_source(*, chosen: Source = None) -> None:
    """Prints where images come from and why: one line that begins with local or registry."""
    typer.echo(": ".join(source.decide(chosen, source.read_site())))


@app.command()
def lock() -> None:
    """Renews the checksums of Maven's artifacts."""
    for image in IMAGES.values():
        if (image.folder / "pom.xml").exists():
            written = downloads.lock(image, Log(LOGS / f"{image.role}.lock.log"))
            typer.echo(f"wrote {written.relative_to(ROOT)}")
