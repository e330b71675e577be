"""Connects to a Docker engine, and explains why one cannot be used."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from typing import TYPE_CHECKING, Any

from messaging.docker import context, tunnel
from messaging.docker.errors import HostError, UnreachableError
from messaging.errors import MessagingError
from messaging.texts.text import root_cause, root_error

if TYPE_CHECKING:
    import docker

ANSWER_SECONDS = 90
"""Longer than a broker's stop timeout: the engine answers a stop only when the container has stopped."""
_CHUNK = 1024 * 1024
WITHOUT_REGISTRY = (
    "load it there with `docker load`, or, for a stack without data, build all images with "
    "`MESSAGING_IMAGE_SOURCE=local messaging ready`"
)
"""Advice for a Docker host that cannot pull an image."""
address_of = context.address


class DockerEngineError(MessagingError):
    """The Docker engine cannot be asked, or refuses; the message says why and what to do."""


class NoAnswerError(DockerEngineError):
    """No engine answers at the address."""


@contextmanager
def connected(configured: str = "") -> Iterator[docker.APIClient]:
    """Open a client of the engine at an address, or else of the one that the environment names.

    Certificates always come from the environment. Docker's errors in the block become a DockerEngineError.
    """
    # Both load slowly. Import the whole packages: threads that import a package and its module can deadlock.
    import docker
    import requests

    address = address_of(configured)
    if address.startswith(context.GONE):
        name = address.removeprefix(context.GONE)
        raise DockerEngineError(
            f"there is no Docker context {name}, or it names no engine. `docker context ls` lists them: "
            "choose one with DOCKER_CONTEXT or `docker context use`"
        )
    try:
        with closing(context.connect(configured, seconds=ANSWER_SECONDS)) as client:
            yield client
    except HostError as error:
        kind = NoAnswerError if isinstance(error, UnreachableError) else DockerEngineError
        raise kind(str(error)) from None
    except docker.errors.APIError as error:
        raise DockerEngineError(f"the Docker engine refuses: {error.explanation or error}") from None
    except docker.errors.TLSParameterError:
        folder = os.environ.get("DOCKER_CERT_PATH") or "not set, so ~/.docker"
        raise DockerEngineError(
            f"the certificates for the Docker engine at {address} are not there: DOCKER_CERT_PATH ({folder}) "
            "must be a folder with ca.pem, cert.pem and key.pem"
        ) from None
    except (docker.errors.DockerException, requests.RequestException) as error:
        if fault := context.login_fault(error):
            raise DockerEngineError(fault) from None
        if isinstance(root_error(error), PermissionError):
            raise DockerEngineError(
                f"permission denied at {address}: this user may not use the Docker engine. Join its group "
                '(`sudo usermod -aG docker "$USER"`, then log in again), or set DOCKER_HOST to your own'
            ) from None
        raise NoAnswerError(
            f"the Docker engine at {address} does not answer: {root_cause(error)}. Start it, or set "
            "DOCKER_HOST to where it is: unix:///PATH, ssh://USER@HOST or tcp://HOST:PORT"
        ) from None


def ssh_options(configured: str = "") -> list[str] | None:
    """Return the options with which Pulumi's docker plugin shares the SSH connection; None without SSH."""
    address = address_of(configured)
    return tunnel.ssh_options(address) if address.startswith(context.SSH) else None


def has_image(client: docker.APIClient, image: str) -> bool:
    """Whether the engine has an image."""
    import docker

    try:
        client.inspect_image(image)  # type: ignore[no-untyped-call]
    except docker.errors.ImageNotFound:
        return False
    return True


def pull_if_missing(client: docker.APIClient, image: str) -> None:
    """Pull an image unless the Docker engine has it; a DockerEngineError says what to do if that fails."""
    import docker

    if has_image(client, image):
        return
    try:
        reason = first_error(client.pull(image, stream=True, decode=True))
    except docker.errors.APIError as error:
        reason = str(error.explanation or error)
    if reason:
        raise DockerEngineError(
            f"the image {image} is not on the Docker host and cannot be pulled: {reason.strip()}. Check that "
            f"the host reaches the image's registry; else {WITHOUT_REGISTRY}"
        )


def first_error(progress: Iterable[Mapping[str, Any]]) -> str:
    """The first error in the progress of a pull or a load, such as a full disk; empty without one."""
    for step in progress:
        # `error` is the older form of `errorDetail`; a refusal of the whole request is a `message`.
        if step.keys() & {"errorDetail", "error", "message"}:
            detail = step.get("errorDetail") or {}
            return str(detail.get("message") or step.get("error") or step.get("message") or step)
    return ""


def copy_images(
    source: docker.APIClient,
    target: docker.APIClient,
    images: Sequence[str],
    progress: Callable[[int], None] = lambda _: None,
) -> None:
    """Copies images between engines, common layers only once; ``progress`` gets the bytes so far."""
    # The library asks for one image at a time, and layers that several have would be sent for each.
    address = f"{source.base_url}/v{source.api_version}/images/get"
    with source.get(address, params={"names": list(images)}, stream=True) as archive:
        archive.raise_for_status()
        steps = target.load_image(  # type: ignore[no-untyped-call]
            _counted(archive.iter_content(_CHUNK), progress)
        )
        reason = first_error(steps)
    lacking = [image for image in images if not has_image(target, image)]
    if reason or lacking:
        raise DockerEngineError(
            f"the Docker engine does not take the images {', '.join(lacking or images)}: "
            f"{reason.strip() or 'it gives no reason'}. Check the free disk space on its host, then run "
            "`pulumi up` again"
        )


def _counted(chunks: Iterable[bytes], progress: Callable[[int], None]) -> Iterator[bytes]:
    sent = 0
    for chunk in chunks:
        yield chunk
        sent += len(chunk)
        progress(sent)
