"""Decides whether images come from public registries, or are built here.

A decision is kept in the git-ignored ``.site.yaml``, because a stack with data refuses to change the source
of its images. Other keys of that file are not touched.
"""

import os
import re
import shutil
import time
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING, Any

import yaml

from messaging.docker import context
from messaging.docker.errors import HostError
from messaging.images import daemon
from messaging.images.catalogue import IMAGES, PROJECT, ROOT
from messaging.machine import packages
from messaging.texts.documents import DocumentError, read_yaml_file

if TYPE_CHECKING:
    from docker import APIClient

VARIABLE = "MESSAGING_IMAGE_SOURCE"
"""The environment variable for this choice."""

LOCAL = "local"
REGISTRY = "registry"
AUTO = "auto"

PINS = ROOT / "images" / "registry.yaml"

SITE = PROJECT / ".site.yaml"
_HEADER = "# Written by `make`: what this machine decided. Not for git.\n"
_SECONDS = 20
"""Longer than Docker itself waits for a registry, so that its own reason is shown."""
_PAUSES = (0.0, 1.0, 2.0)
"""Seconds before each attempt."""
_NO_OBSTACLE = re.compile(
    r"(?i)too ?many ?requests|rate limit|^(page )?not found$|^path .* is not supported$"
)
"""Errors that do not show an unreachable registry: a rate limit, or a request that Podman lacks."""


def decide(choice: str | None, site: Mapping[str, Any]) -> tuple[str, str]:
    """The source and the reason for it.

    The ``choice`` may be ``auto`` to decide again. If neither source works, nothing is decided.
    """
    words = {"--source": choice if choice != AUTO else None, VARIABLE: os.environ.get(VARIABLE)}
    if choice != AUTO:
        words["imageSource in .site.yaml"] = site.get("imageSource")
    for name, word in words.items():
        if word in {LOCAL, REGISTRY}:
            return word, f"{name} says so"
        if word:
            raise HostError(f"{name} is '{word}': it must be {LOCAL} or {REGISTRY}, or {AUTO} for --source")
    present = present_images()
    try:
        listed: Any = read_yaml_file(PINS)
    except DocumentError as error:
        raise HostError(f"{PINS} cannot be read: {error}") from None
    pins = [pin for pin in listed.values() if pin not in present]
    with ThreadPoolExecutor(max(len(pins), 1)) as pool:
        reason = next(filter(None, pool.map(_why_unreachable, pins)), "")
    if not reason:
        return REGISTRY, "the container registries answer"
    try:
        if any(image.reference not in present for image in IMAGES.values()):
            check_tools()
    except HostError as error:
        raise HostError(
            f"The Docker engine cannot get the public image {reason}\nCheck its network and proxy settings, "
            f"and run the command again. To use public images anyway, set {VARIABLE}={REGISTRY}.\n"
            f"Images cannot be built here instead. {error}"
        ) from None
    return LOCAL, f"the Docker engine cannot get the public image {reason}"


def check_tools() -> None:
    """Raises a HostError unless this machine has the tools that build images, or can install them."""
    if shutil.which("apt-get") is None:
        raise HostError("Building images requires Debian or Ubuntu.")
    packages.check(packages.IMAGES)


@contextmanager
def _engine() -> Iterator[APIClient]:
    """A client of the Docker engine. Its failure is a HostError, and says nothing about registries."""
    # Loaded late: only the first decision needs it, and it would double the start of every command.
    from docker.errors import DockerException
    from requests import RequestException

    try:
        with closing(context.connect(seconds=_SECONDS)) as client:
            yield client
    except (DockerException, RequestException) as error:
        raise HostError(
            context.login_fault(error)
            or f"The Docker engine at {context.address()} failed a request about images: {error}\n"
            "Start it, or set DOCKER_HOST to where it is."
        ) from None


def present_images() -> set[str]:
    """The names of the engine's images; this works without the ``docker`` command."""
    with _engine() as client:
        return {daemon.short(name) for image in client.images() for name in image.get("RepoTags") or ()}


def _why_unreachable(reference: str) -> str:
    """Why the engine cannot reach an image's registry in several attempts; empty if it can.

    The engine is asked, because it has its own proxy and mirrors.
    """
    from docker.errors import APIError
    from requests import Timeout

    with _engine() as client:
        for pause in _PAUSES:
            time.sleep(pause)
            try:
                client.inspect_distribution(reference)  # type: ignore[no-untyped-call]
            except Timeout:
                reason = f"no answer within {_SECONDS} s"
            except APIError as error:
                reason = str(error.explanation or error).strip()
                if error.status_code == HTTPStatus.TOO_MANY_REQUESTS or _NO_OBSTACLE.search(reason):
                    return ""
            else:
                return ""
    return f"{reference}: {reason}"


def read_site(path: Path = SITE) -> dict[str, Any]:
    """Reads ``.site.yaml``; the result always has the key ``images``."""
    try:
        content: Any = (read_yaml_file(path) if path.exists() else None) or {}
        images = content.get("images") or {}
        if isinstance(origin := content.get("imageSource"), str):
            content["imageSource"] = origin.lower()
        return {**content, "images": dict(images)}
    except (OSError, ValueError, TypeError, AttributeError) as error:
        raise HostError(
            f"{path} cannot be read: {error}\nCorrect it, or remove it to decide again."
        ) from None


def write_site(origin: str, images: Mapping[str, str], path: Path = SITE) -> None:
    """Writes the source of images to the file; other keys stay."""
    content = read_site(path)
    images = {**content.pop("images"), **images}
    content["imageSource"] = origin
    if origin == LOCAL and images:
        content["images"] = images
    path.write_text(_HEADER + yaml.safe_dump(content, sort_keys=False))
