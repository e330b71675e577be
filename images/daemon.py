"""Uses Docker's command line to list and build images.

It follows the user's context and starts faster than the SDK. Builds use the classic builder, which every
engine since 20.10 has, without network: everything was downloaded before on the host.
"""

import os
import re
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from messaging.docker.errors import HostError
from messaging.images.catalogue import CHECKOUT, LABEL
from messaging.images.steps import Log

WORKSHOP = "assembled"
"""The stage of a Dockerfile that only creates files for the last one."""
WORKSHOP_LABEL = f"{LABEL}.workshop"


def present(label: str = "") -> dict[str, str]:
    """Sizes of the Docker engine's images, such as ``312MB``, by repository and tag; `label` filters them."""
    chosen = [f"--filter=label={label}"] if label else []
    rows = ask("image", "ls", "--format={{.Repository}}:{{.Tag}} {{.Size}}", *chosen).splitlines()
    return {
        short(name): size for name, _, size in (row.partition(" ") for row in rows if "<none>" not in row)
    }


def short(name: str) -> str:
    """An image's name as Docker writes it; Podman adds its default registry."""
    return re.sub(r"^(docker\.io/(library/)?|localhost/)", "", name)


def build(folder: Path, reference: str, *, arguments: Mapping[str, str], label: str, log: Log) -> None:
    """Builds a folder's Dockerfile with the additional instruction ``label``."""
    recipe = folder / "Dockerfile"
    recipe.write_text(labelled(recipe.read_text(), reference, label))
    words = [f"--build-arg={name}={value}" for name, value in arguments.items()]
    log.run(
        ["docker", "build", "--network=none", "--force-rm", f"--tag={reference}", *words, folder],
        environment={**_without_proxies(), "DOCKER_BUILDKIT": "0"},
    )
    # The classic builder keeps images of all stages for later builds, which never use them.
    ask("image", "prune", "--force", f"--filter=label={WORKSHOP_LABEL}={reference}")


def labelled(recipe: str, reference: str, label: str) -> str:
    """Adds the instruction ``label`` to a Dockerfile, and marks its first stage for removal."""
    # as an option, a label would be a step with its own container
    marked = rf'\1\nLABEL {WORKSHOP_LABEL}="{reference}"'
    return re.sub(rf"(?m)^(FROM .* AS {WORKSHOP})$", marked, recipe) + f"{label}\n"


@contextmanager
def container(image: str) -> Iterator[str]:
    """A container without network that waits for commands, and is removed at the end. Yields its name."""
    # Each checkout has one at a time: one that a killed build left is removed first.
    name = f"images-build-{CHECKOUT}"
    remove = ("container", "rm", "--force", "--volumes", name)
    subprocess.run(["docker", *remove], capture_output=True, check=False)
    words = ["--detach", "--network=none", "--user=0", f"--name={name}", image, "sleep", "infinity"]
    try:
        ask("container", "run", *words, environment=_without_proxies())
        yield name
    finally:
        ask(*remove)


def ask(*words: str, environment: Mapping[str, str] | None = None) -> str:
    """The output of a Docker command."""
    try:
        done = subprocess.run(
            ["docker", *words], capture_output=True, text=True, check=False, env=environment
        )
    except FileNotFoundError:
        raise HostError(
            "`docker` is not installed: `python3 -m messaging.machine packages images` installs it"
        ) from None
    if done.returncode:
        raise HostError(f"`docker {' '.join(words[:2])}` failed: {done.stderr.strip()}")
    return done.stdout


def _without_proxies() -> dict[str, str]:
    """Variables with which Docker's client has no configuration.

    Otherwise it would pass the ``proxies`` of its ``config.json`` to every container and every step of a
    Dockerfile. ``DOCKER_HOST`` selects the engine, even if a context was chosen.
    """
    return {**os.environ, "DOCKER_CONFIG": "/nonexistent"}
