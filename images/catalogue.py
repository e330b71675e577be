"""The images, their contents, and the names that follow from these.

Each image has a folder here. Its files determine how it is built (:mod:`messaging.images.build`):

* ``packages``: names of Debian packages, one a line;
* ``pom.xml`` with ``artifacts.sha256``: artifacts from Maven repositories;
* ``requirements.lock``: hashed Python packages;
* ``Dockerfile``: how the image is assembled from these.

This module only reads files, and does not use Docker.
"""

import hashlib
import platform
import stat
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

import messaging
from messaging import own_image

ROOT = messaging.DATA
"""The parent of this folder: a checkout, or the installed package."""
CODE = Path(messaging.__file__).parent.parent
"""The parent of `messaging`."""
PROJECT = next(
    (folder for folder in (Path.cwd(), *Path.cwd().parents) if (folder / "Pulumi.yaml").exists()), Path.cwd()
)
"""The project for which images are built. Its folder gets ``.site.yaml``, logs and downloads."""

SUITE = "trixie"
"""The Debian release of all images; the host may run another."""

NAMESPACE = "iot-platform"
"""First part of every image's name."""

LABEL = "com.iotplatform.messaging"
"""Prefix of the labels that identify the images."""

CHECKOUT = hashlib.sha256(str(PROJECT).encode()).hexdigest()[:12]
"""Identifies this project among others that use the same engine."""

RECIPE = "2"
"""Increase it when a change of this package's code changes the contents of an image."""

CERTIFICATES = Path("/usr/local/share/ca-certificates")
"""Where Debian keeps additional CAs of a site; images trust them, too."""

_NOT_INPUTS = frozenset({"__pycache__", "README.md"})


@dataclass(frozen=True, kw_only=True)
class Image:
    """An image, with a name that follows from its inputs."""

    role: str
    """The name of its folder, and of its repository under :data:`NAMESPACE`."""
    version: str
    """The product's version: first part of the tag, and Maven's ``revision``."""
    title: str
    parent: Image | None = None
    """The image that it is built from; None for the first one."""
    tools: tuple[Image, ...] = ()
    """Images from which its build takes files; the Dockerfile's ``KAFKA`` is the image ``kafka``."""
    has_sources: bool = False
    """Whether it gets the project's own programs."""
    is_alias: bool = False
    """Whether it is only another repository for its parent, with the same tag."""
    site_key: str | None = None
    """Its key under ``images`` in the site file; None if the file does not name it."""

    @property
    def folder(self) -> Path:
        """The folder with its files."""
        return ROOT / "images" / self.role

    @cached_property
    def inputs(self) -> str:
        """SHA-256 over everything that it is built from, including parents and tools."""
        digest = hashlib.sha256()
        trusted = sorted(
            f"{'-'.join(file.relative_to(CERTIFICATES).parts)}={hashlib.sha256(file.read_bytes()).hexdigest()}"
            for file in CERTIFICATES.rglob("*.crt")
        )
        origin = self.parent.inputs if self.parent else f"{SUITE} {platform.machine()} {' '.join(trusted)}"
        parts = [RECIPE, self.role, self.version, self.title, origin, *(tool.inputs for tool in self.tools)]
        for part in parts:
            digest.update(part.encode() + b"\0")
        for name, path in self.files():
            digest.update(f"{name}\0{bool(path.stat().st_mode & stat.S_IXUSR)}\0".encode())
            digest.update(hashlib.sha256(path.read_bytes()).digest())
        return digest.hexdigest()

    @property
    def reference(self) -> str:
        """Repository and tag."""
        inputs = self.parent.inputs if self.parent and self.is_alias else self.inputs
        return f"{NAMESPACE}/{self.role}:{self.version}-{inputs[:12]}"

    def files(self) -> Iterator[tuple[Path, Path]]:
        """All its files by their paths in a checkout."""
        files = {path: path.relative_to(ROOT) for path in sorted(self.folder.rglob("*"))}
        if self.has_sources:
            files |= {path: name for name, path in own_image.sources(CODE).items()}
        for path, name in files.items():
            if path.is_file() and not _NOT_INPUTS & set(path.parts):
                yield name, path

    def packages(self) -> list[str]:
        """Its Debian packages, without comments."""
        listing = self.folder / "packages"
        lines = listing.read_text().splitlines() if listing.exists() else ()
        return [name for line in lines for name in line.partition("#")[0].split()]


_BASE = Image(role="base", version=SUITE, title="Debian with the site's certificates")
_JAVA = Image(role="java", version="25", title="Java runtime", parent=_BASE)
_KAFKA = Image(
    role="kafka",
    version="4.4.0",
    title="Apache Kafka broker and controller",
    parent=_JAVA,
    site_key="kafka",
)
_REGISTRY = Image(
    role="schema-registry",
    version="3.3.3",
    title="Apicurio Registry behind the paths of Confluent's",
    parent=_JAVA,
    tools=(_KAFKA,),
    site_key="schemaRegistry",
)
_HAPROXY = Image(
    role="haproxy", version="3.0", title="HAProxy load balancer", parent=_BASE, site_key="loadBalancer"
)
_PYTHON = Image(role="python", version=own_image.PYTHON, title="Python and its packages", parent=_BASE)
_CONSOLE = Image(
    role="console",
    version=own_image.VERSION,
    title="Web console, backup and canary",
    parent=_PYTHON,
    has_sources=True,
    site_key="console",
)
# A second name, because a stack may have pinned a console from before the backup and the canary.
_SERVICES = Image(
    role="services",
    version=own_image.VERSION,
    title="The console's image, for backup and canary",
    parent=_CONSOLE,
    is_alias=True,
)
_MONITORING = Image(
    role="monitoring",
    version=SUITE,
    title="Prometheus, Alertmanager and node_exporter",
    parent=_BASE,
    site_key="monitoring",
)
# Earlier releases, which may share the site file, refuse a new key there. They ignore this one.
_RABBITMQ = Image(
    role="rabbitmq", version="4.0", title="RabbitMQ, the MQTT broker", parent=_BASE, site_key="mosquitto"
)
_ALL = (_BASE, _JAVA, _KAFKA, _REGISTRY, _HAPROXY, _PYTHON, _CONSOLE, _SERVICES, _MONITORING, _RABBITMQ)
IMAGES = {image.role: image for image in _ALL}
"""All images by role, each after its parent and its tools."""
