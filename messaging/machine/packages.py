"""Lists the Debian packages that the platform and its tests need, and installs the missing ones.

It installs only as root, on Debian or Ubuntu, and without ``DOCKER_HOST``: a user who chose an engine
manages the machine. :mod:`messaging.docker.daemon` starts Docker.
"""

import os
import shutil
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from sysconfig import get_path

from messaging.docker.errors import HostError


@dataclass(frozen=True, kw_only=True)
class Need:
    """A package, and a command or file that shows whether it is installed."""

    package: str
    """Debian's name of the package; apt's notation for alternatives, as releases differ."""
    why: str
    """What it is needed for, shown to the user."""
    command: str = ""
    """One of its commands; if it is on PATH (or in /usr/sbin), the package is installed."""
    file: str = ""
    """One of its files, for a package without commands."""


_CLIENT = Need(package="docker-cli | docker.io", command="docker", why="builds the images")
"""Older releases have Docker's command in the engine's package, newer ones in a separate package."""
_AUTHORITIES = Need(package="ca-certificates", command="update-ca-certificates", why="TLS for downloads")
DOCKER: tuple[Need, ...] = (
    Need(package="docker.io", command="dockerd", why="runs the containers"),
    _CLIENT,
    Need(package="iptables", command="iptables", why="Docker's networks"),
    _AUTHORITIES,
)
"""Packages to run a Docker engine on this machine."""

PLATFORM: tuple[Need, ...] = (
    # Debian separates ensurepip from python3, and `import venv` works without it.
    Need(
        package=f"python3.{sys.version_info.minor}-venv",
        file=f"{get_path('stdlib')}/ensurepip",
        why="the virtual environment",
    ),
)
"""Packages for ``make up`` besides a Docker engine."""

PROTOC: tuple[Need, ...] = (
    Need(package="protobuf-compiler", command="protoc", why="compiles Protobuf schemas"),
    Need(package="libprotobuf-dev", file="/usr/include/google/protobuf", why="the imports that protoc knows"),
)
"""Only Protobuf schemas and the tests need these. Python's grpcio-tools conflicts with pulumi-policy."""

IMAGES: tuple[Need, ...] = (
    _CLIENT,
    _AUTHORITIES,
    Need(package="apt", command="apt-get", why="downloads the images' Debian packages"),
    Need(package="mmdebstrap", command="mmdebstrap", why="the images' base system"),
    *([Need(package="uidmap", command="newuidmap", why="mmdebstrap without root")] if os.geteuid() else []),
    Need(
        package="debian-archive-keyring",
        file="/usr/share/keyrings/debian-archive-keyring.gpg",
        why="the signatures of the images' packages",
    ),
    Need(package="maven", command="mvn", why="Kafka and the Schema Registry from their packages"),
    Need(package="openjdk-25-jre-headless | default-jre-headless", command="java", why="runs Maven"),
)
"""Additional packages to build images."""

NODE_CLIENT: tuple[Need, ...] = (
    Need(package="g++", command="g++", why="librdkafka for Node.js, where its download is unreachable"),
    Need(package="libssl-dev", file="/usr/include/openssl/ssl.h", why="TLS and SCRAM in librdkafka"),
    Need(package="libzstd-dev", file="/usr/include/zstd.h", why="compression in librdkafka"),
    Need(package="zlib1g-dev", file="/usr/include/zlib.h", why="compression in librdkafka"),
)
"""Packages to install the client for Node.js, apart from Node.js itself: Debian's is too old."""

TESTS: tuple[Need, ...] = (
    *NODE_CLIENT,
    *PROTOC,
    Need(package="chromium", command="chromium", why="the console's browser tests"),
    Need(package="git", command="git", why="the tests on a fresh clone"),
    Need(package="maven", command="mvn", why="fetches Java's Avro, to compare with"),
    Need(
        package="openjdk-25-jdk-headless | default-jdk-headless",
        command="javac",
        why="compiles that comparison",
    ),
    Need(package="kcat", command="kcat", why="the test of its client settings"),
    Need(package="wget", command="wget", why="the health check of images without bash"),
    Need(package="curl", command="curl", why="the commands of the documentation"),
    Need(package="e2fsprogs", command="mkfs.ext4", why="the too-small-disk test's filesystem"),
    Need(package="mount", command="losetup", why="the too-small-disk test's filesystem"),
    Need(package="nftables", command="nft", why="tests that drop a container's packets"),
    Need(package="gcc", command="gcc", why="tests that move a container's clock"),
    Need(package="iproute2", command="ip", why="tests with a Docker engine of their own"),
    Need(package="openssh-client", command="ssh", why="tests with a Docker engine on another machine"),
    Need(package="openssh-server", command="sshd", why="tests with a Docker engine on another machine"),
)
"""Additional packages for ``make test-all`` and the proofs."""

BENCHMARKS: tuple[Need, ...] = (
    Need(package="docker-compose", command="docker-compose", why="the benchmarks' baseline"),
)
"""Additional packages for the benchmarks."""


def check(needs: Sequence[Need]) -> list[Need]:
    """Returns the missing packages; raises a HostError if they cannot be installed here."""
    missing = list(dict.fromkeys(need for need in needs if not _met(need)))
    if missing and (reason := why_not_installing()):
        names = ", ".join(need.package for need in missing)
        listed = "\n".join(f"  {need.package}: {need.why}" for need in missing)
        how = (
            f" with `sudo apt-get satisfy '{names}'`"
            if shutil.which("apt-get")
            else " (these are Debian's names)"
        )
        raise HostError(
            f"These packages are missing:\n{listed}\nThey were not installed because {reason}.\n"
            f"Install them{how} and run the command again."
        )
    return missing


def install(needs: Sequence[Need]) -> None:
    """Installs missing packages: prints a line for each, and apt's output only on failure."""
    missing = check(needs)
    if not missing:
        return
    _apt_get("update")
    for need in missing:
        sys.stderr.write(f"installing {need.package}: {need.why}\n")
    _apt_get("satisfy", "-y", "--no-install-recommends", *(need.package for need in missing))


def _apt_get(*words: str) -> None:
    command = ["apt-get", "-qq", *words]
    environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    if done.returncode:
        tail = "\n".join((done.stdout + done.stderr).strip().splitlines()[-15:])
        raise HostError(f"`{' '.join(command)}` failed with code {done.returncode}:\n{tail}")


def _met(need: Need) -> bool:
    if need.file:
        return Path(need.file).exists()
    return shutil.which(need.command, path=f"{os.environ.get('PATH', '')}:/usr/sbin:/sbin") is not None


def why_not_installing() -> str:
    """Why packages cannot be installed here; empty if they can."""
    if shutil.which("apt-get") is None:
        return "this is not Debian or Ubuntu (there is no apt-get)"
    if os.geteuid() != 0:
        return "you are not root"
    if os.environ.get("DOCKER_HOST"):
        return "DOCKER_HOST is set, or a Docker context chosen, so the setup of this machine is left to you"
    return ""
