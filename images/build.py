"""Builds missing images one after another, as most need earlier ones.

An image's name contains a hash of its inputs. It is missing if the engine has no image of that name, so a
build without changes asks the engine once and does nothing.
"""

import fcntl
import shutil
import stat
import sys
from collections.abc import Container, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from messaging.docker.errors import HostError
from messaging.images import daemon, debian, downloads
from messaging.images.catalogue import CHECKOUT, LABEL, PROJECT, Image
from messaging.images.steps import Log

LOGS = PROJECT / "build" / "images"
"""Folder for a log of each image, and the working folder of a build."""

CACHE = PROJECT / ".cache"
"""Downloads, kept between builds; safe to remove."""


def missing(images: Iterable[Image], present: Container[str]) -> list[Image]:
    """The images to build: missing ones, each after those that it needs."""
    absent: dict[str, Image] = {}
    for image in images:
        if image.reference not in present:  # an existing image needs nothing: its parents are layers of it
            needed = (*([image.parent] if image.parent else ()), *image.tools)
            absent |= {other.role: other for other in (*missing(needed, present), image)}
    return list(absent.values())


def build(images: Iterable[Image]) -> None:
    """Builds missing images and those that they need; finished ones stay after a failure."""
    with build_lock():
        todo = missing(images, daemon.present())
        for number, image in enumerate(todo, start=1):
            log = Log(LOGS / f"{image.role}.log")
            say(f"building the image {image.role}, {number} of {len(todo)}; its log is {log.path}")
            with TemporaryDirectory(dir=LOGS, prefix=f"{image.role}.") as work:
                try:
                    _collect(image, Path(work), log)
                    _assemble(image, Path(work), log)
                except HostError as error:
                    raise HostError(f"The image {image.role} was not built: {error}") from None


def _collect(image: Image, work: Path, log: Log) -> None:
    """Creates the build's folder with the image's files, sources and downloads."""
    for name, path in image.files():
        own = path.is_relative_to(image.folder)
        target = work / path.relative_to(image.folder) if own else work / "sources" / name
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(path, target)
    if (image.folder / "pom.xml").exists():
        downloads.artifacts(image, target=work / "maven", repository=CACHE / "maven", log=log)
    if (lock := image.folder / "requirements.lock").exists():
        downloads.python_packages(lock, target=work / "site-packages", log=log)
    # The image's name assumes these modes, whatever the checkout's umask was.
    for path in (work, *work.rglob("*")):
        if not path.is_symlink():
            path.chmod(0o755 if path.is_dir() or path.stat().st_mode & stat.S_IXUSR else 0o644)


def _assemble(image: Image, work: Path, log: Log) -> None:
    """Builds the image from its parent and the files of :func:`_collect`."""
    label = f"LABEL {LABEL}.inputs={image.inputs} {LABEL}.checkout={CHECKOUT}"
    packages = image.packages()
    if image.parent is None:
        tarball = work / "root.tar"
        debian.bootstrap(packages, target=tarball, log=log)
        log.run(["docker", "import", f"--change={label}", tarball, image.reference])
        return
    parent = image.parent.reference
    if packages:
        parent = debian.add_packages(parent, packages, cache=CACHE / "apt", label=label, log=log)
    if (work / "Dockerfile").exists():
        tools = {tool.role.replace("-", "_").upper(): tool.reference for tool in image.tools}
        arguments = {"PARENT": parent, "VERSION": image.version, **tools}
        daemon.build(work, image.reference, arguments=arguments, label=label, log=log)
    else:
        daemon.ask("image", "tag", parent, image.reference)


@contextmanager
def build_lock() -> Iterator[None]:
    """Holds the lock for building and removing images; waits for another build of this checkout."""
    LOGS.mkdir(parents=True, exist_ok=True)
    with (LOGS / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            say("another build of this checkout is running: waiting for it")
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def say(text: str) -> None:
    """Prints progress; standard output is for results."""
    sys.stderr.write(f"{text}\n")
