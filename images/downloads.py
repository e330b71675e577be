"""Downloads Maven artifacts and Python packages on the host, and verifies their checksums.

Maven and pip use the host's own configuration (``settings.xml``, ``pip.conf``, their variables) and
certificates.
"""

import hashlib
import platform
import sys
import tempfile
from pathlib import Path

from messaging.docker.errors import HostError
from messaging.images.catalogue import Image
from messaging.images.steps import Log
from messaging.own_image import PYTHON

LIST = "artifacts.sha256"
"""The file with an image's artifacts and their checksums, in the format of ``sha256sum -c``."""
_GLIBC = 41
"""The images are Debian 13, which has glibc 2.41."""
_LINUX_TAGS = (*(f"manylinux_2_{minor}" for minor in range(_GLIBC, 16, -1)), "manylinux2014")
"""The wheels that run on it, the preferred ones first. pip does not take older tags than it is given."""


def artifacts(image: Image, *, target: Path, repository: Path, log: Log) -> None:
    """Downloads the artifacts of an image's ``pom.xml`` and compares them with its list."""
    locked = dict(line.split()[::-1] for line in (image.folder / LIST).read_text().splitlines())
    _download(image, target, repository, log)
    checksums = _checksums(target)
    if differing := sorted(name for name in checksums | locked if checksums.get(name) != locked.get(name)):
        raise HostError(
            f"Maven's downloads differ from {image.role}/{LIST}: {', '.join(differing)}. After a change of "
            f"pom.xml run `python -m images lock`, else remove {repository}: a download may be damaged."
        )


def lock(image: Image, log: Log) -> Path:
    """Writes an image's list of artifacts again, after checking them against their repository's checksums."""
    with tempfile.TemporaryDirectory() as name:
        # Earlier downloads do not count: a damaged file would get into the list.
        _download(image, Path(name, "target"), Path(name, "repository"), log, "--strict-checksums")
        checksums = _checksums(Path(name, "target"))
    (image.folder / LIST).write_text("".join(f"{checksums[name]}  {name}\n" for name in sorted(checksums)))
    return image.folder / LIST


def _download(image: Image, target: Path, repository: Path, log: Log, *options: str) -> None:
    """Lets Maven copy a pom's artifacts into a folder, unverified."""
    log.run(
        [
            "mvn",
            "--batch-mode",
            "--no-transfer-progress",
            *options,
            f"--file={image.folder / 'pom.xml'}",
            f"-Dmaven.repo.local={repository}",
            f"-Drevision={image.version}",
            f"-DoutputDirectory={target}",
            "dependency:copy-dependencies",
        ]
    )


def python_packages(lock: Path, *, target: Path, log: Log) -> None:
    """Installs a lock's Python packages into a folder, for the images' Python instead of the host's."""
    log.run(pip_command(lock, target, platform.machine(), PYTHON))


def pip_command(lock: Path, target: Path, machine: str, python: str) -> list[str]:
    """The command for Linux on a processor and a Python version. It accepts only the lock's wheels."""
    return [
        *(sys.executable, "-m", "pip", "install", "--disable-pip-version-check", "--no-input"),
        "--require-hashes",
        "--only-binary=:all:",
        "--no-deps",
        "--no-compile",
        f"--python-version={python}",
        "--implementation=cp",
        *(f"--platform={tag}_{machine}" for tag in _LINUX_TAGS),
        f"--target={target}",
        f"--requirement={lock}",
    ]


def _checksums(folder: Path) -> dict[str, str]:
    return {path.name: hashlib.sha256(path.read_bytes()).hexdigest() for path in folder.iterdir()}
