"""Builds the image of console, backup and canary on a public Python, for stacks with public images.

It needs only Docker's API and pip, so it works on a Mac, and for an engine on another machine. pip runs here,
with this site's index and proxies, and downloads for the processor and the Python of the engine's image.
The build needs no network.
"""

import io
import json
import re
import subprocess
import tarfile
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from typing import TYPE_CHECKING

from messaging import own_image
from messaging.docker.docker_engine import DockerEngineError, first_error, has_image, pull_if_missing
from messaging.images import daemon, downloads
from messaging.images.catalogue import CHECKOUT, LABEL
from messaging.texts.phrases import phrase, stack_key

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    import docker

_MACHINES = {"amd64": "x86_64", "arm64": "aarch64"}
"""pip's names of processors, by Docker's."""
_VERSION = re.compile(r"PYTHON_VERSION=(\d+\.\d+)")
_STEP_SECONDS = 600
_TAIL_LINES = 5


def build(client: docker.APIClient, python: str) -> None:
    """Builds the missing layers on the image ``python``; raises a DockerEngineError if that fails."""
    layers = own_image.on_public(python)
    if not has_image(client, layers.packages):
        pull_if_missing(client, python)
        parent = client.inspect_image(python)  # type: ignore[no-untyped-call]
        machine = _MACHINES.get(parent["Architecture"], parent["Architecture"])
        version = _python_version(parent["Config"].get("Env") or ())
        with TemporaryDirectory() as name:
            packages = Path(name)
            _download(packages, machine, version, layers.sources)
            files = {
                f"site-packages/{path.relative_to(packages).as_posix()}": path
                for path in sorted(packages.rglob("*"))
                if path.is_file()
            }
            _build_layer(client, layers.packages, python, own_image.PACKAGES_FOLDER, files)
    files = {f"sources/{name.as_posix()}": path for name, path in own_image.sources().items()}
    _build_layer(client, layers.sources, layers.packages, own_image.SOURCES_FOLDER, files)


def _python_version(environment: Iterable[str]) -> str:
    """Returns the Python of an image with these variables: the public image names it, Debian's does not.

    The tag would not do: a mirror may have another one, or only a digest.
    """
    versions = (match[1] for variable in environment if (match := _VERSION.match(variable)))
    return next(versions, own_image.PYTHON)


def _download(target: Path, machine: str, version: str, image: str) -> None:
    command = downloads.pip_command(own_image.PACKAGES_FOLDER / "requirements.lock", target, machine, version)
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode:
        reason = " ".join(done.stderr.strip().splitlines()[-_TAIL_LINES:])
        advice = "Check that pip on this machine reaches its package index"
        if "No module named pip" in reason:
            advice = f"Install pip: `{command[0]} -m ensurepip`, or `uv pip install pip`"
        raise DockerEngineError(
            phrase(
                f"the image {image} was not built, because pip cannot download its packages for Python "
                f"{version} on {machine}: {reason}. {advice}. Or name an image that was built elsewhere in ",
                stack_key("images.services"),
            )
        )


def _build_layer(
    client: docker.APIClient, image: str, parent: str, folder: Path, files: Mapping[str, Path]
) -> None:
    label = f"LABEL {LABEL}.inputs={image.rpartition('-')[2]} {LABEL}.checkout={CHECKOUT}"
    recipe = daemon.labelled((folder / "Dockerfile").read_text(encoding="utf-8"), image, label)
    options = {"t": image, "buildargs": json.dumps({"PARENT": parent}), "networkmode": "none", "forcerm": "1"}
    with TemporaryFile() as context:
        with tarfile.open(fileobj=context, mode="w") as archive:
            _add(archive, "Dockerfile", recipe.encode())
            for name, path in files.items():
                _add(archive, name, path.read_bytes())
        context.seek(0)
        # The library's `build` would send the operator's proxies and all registry logins to the engine.
        with client.post(
            f"{client.base_url}/v{client.api_version}/build",
            params=options,
            data=context,
            headers={"Content-Type": "application/x-tar"},
            stream=True,
            timeout=_STEP_SECONDS,
        ) as answer:
            steps = (json.loads(line) for line in answer.iter_lines() if line)
            reason = first_error(steps) if answer.ok else answer.text
    if reason or not has_image(client, image):
        raise DockerEngineError(
            phrase(
                f"the Docker engine cannot build the image {image} on {parent}: "
                f"{reason.strip() or 'it gives no reason'}. Check the free disk space on its host, and that ",
                stack_key("images.python"),
                f", if set, is a mirror of the public Python, or Debian with Python {own_image.PYTHON}",
            )
        )
    client.prune_images(filters={"label": f"{daemon.WORKSHOP_LABEL}={image}"})  # type: ignore[no-untyped-call]


def _add(archive: tarfile.TarFile, name: str, content: bytes) -> None:
    """Adds a file that belongs to root and that all can read, whatever the umask of this machine is."""
    member = tarfile.TarInfo(name)
    member.size = len(content)
    archive.addfile(member, io.BytesIO(content))
