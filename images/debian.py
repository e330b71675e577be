"""Creates Debian images: the base from nothing, and layers with additional packages.

Packages are downloaded on the host (:mod:`messaging.images.apt`) and installed in a container without
network, which is then committed. With a Dockerfile, the packages, or the sources with their credentials,
would stay in a layer, because the classic builder has no mounts.
"""

import tempfile
from collections.abc import Sequence
from pathlib import Path

from messaging.images import apt, daemon
from messaging.images.catalogue import CERTIFICATES, SUITE
from messaging.images.steps import Log

# containers need no manuals and translations; the copyright files stay
_DPKG_OPTIONS = (
    "path-exclude=/usr/share/man/*",
    "path-exclude=/usr/share/doc/*",
    "path-include=/usr/share/doc/*/copyright",
    "path-exclude=/usr/share/locale/*",
    "path-exclude=/usr/share/info/*",
    "force-unsafe-io",
)

# images must not contain how this host reaches its mirror
_FORGET = (
    'cd "$1/etc/apt" && rm -rf auth.conf auth.conf.d/* apt.conf.d/99mmdebstrap sources.list sources.list.d/*'
)

# Runs in the container that becomes the layer. Java's packages need man1 to exist.
_INSTALL = """
set -e
export DEBIAN_FRONTEND=noninteractive
mkdir -p /usr/share/man/man1
apt-get install --yes --no-install-recommends --option=APT::Sandbox::User=root /tmp/packages/*.deb
rm -rf /tmp/packages /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/*-old
rm -rf /var/log/apt /var/log/dpkg.log
"""


def bootstrap(packages: Sequence[str], *, target: Path, log: Log) -> None:
    """Writes a tar file of a minimal Debian with more packages, which trusts the site's certificates."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        reach = folder / "reach.conf"
        reach.write_text(apt.options())
        sources = apt.sources(SUITE)
        for file, text in sources.items():
            (folder / file).write_text(text)
        secrets = [path for path in (apt.ETC / "auth.conf", apt.ETC / "auth.conf.d") if path.exists()]
        log.run(
            [
                "mmdebstrap",
                "--variant=minbase",
                f"--include={','.join(packages)}",
                f"--aptopt={reach}",
                *(f"--dpkgopt={option}" for option in _DPKG_OPTIONS),
                *(f"--setup-hook=copy-in {path} /etc/apt" for path in secrets),
                f"--customize-hook=copy-in {CERTIFICATES} {CERTIFICATES.parent}",
                '--customize-hook=chroot "$1" update-ca-certificates',
                f"--customize-hook={_FORGET}",
                SUITE,
                target,
                *(folder / file for file in sources),
            ]
        )


def add_packages(parent: str, packages: Sequence[str], *, cache: Path, label: str, log: Log) -> str:
    """Adds packages to an image as one layer; returns the new image's id."""
    with tempfile.TemporaryDirectory() as name, daemon.container(parent) as container:
        status = Path(name, "status")
        downloaded = Path(name, "packages")
        log.run(["docker", "cp", f"{container}:/var/lib/dpkg/status", status])
        apt.download(packages, suite=SUITE, status=status, state=cache, target=downloaded, log=log)
        log.run(["docker", "cp", downloaded, f"{container}:/tmp/packages"])
        log.run(["docker", "exec", container, "bash", "-c", _INSTALL])
        changes = [f"--change={change}" for change in (label, 'CMD ["bash"]', "USER 0")]
        return daemon.ask("container", "commit", *changes, container).strip()
