"""Builds the client's package from the platform's `messaging.client`, its `.testing`, and their imports.

Applications need neither Pulumi nor Docker's client. Both packages have `messaging.client`, and if they owned
the same files, removing or upgrading one would break the other. So this one keeps its modules in a folder of
its own, where a `.pth` file makes Python look last. The platform's package cannot require this one, because
neither is on an index.
"""

import shutil
import sys
from collections.abc import Iterable
from pathlib import Path
from tempfile import TemporaryDirectory

from setuptools import setup
from setuptools.command.build_py import build_py
from setuptools.command.sdist import sdist

ROOT = Path("." if Path("messaging").is_dir() else "../..")
"""The folder that contains `messaging`. A source distribution has its own copy."""
sys.path.insert(0, str(ROOT))
from messaging import imports  # noqa: E402

FOLDER = "iot_platform_messaging_client"
"""The client's own folder in site-packages: it must share no file with the platform's package."""
DOCKER = "messaging.docker.docker_engine"
"""Left out of the package: only the platform's own programs take their certificates from containers."""


def sources() -> list[Path]:
    """All files of the package, relative to `ROOT`."""
    files = imports.needed(["messaging.client.testing"], {"messaging": ROOT / "messaging"}, without=[DOCKER])
    return [file.relative_to(ROOT) for file in (*files, ROOT / "messaging" / "py.typed")]


def copy(folder: Path) -> None:
    """Puts the package's files into a folder."""
    for file in sources():
        (folder / file).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / file, folder / file)


class Package(build_py):
    """Copies the package's files, except for an editable install."""

    def run(self) -> None:
        """Fills the build's folder."""
        if not self.editable_mode:
            copy(Path(self.build_lib, FOLDER))
            # Python searches this folder last, so the platform's own copy of the client wins.
            Path(self.build_lib, f"{FOLDER}.pth").write_text(f"{FOLDER}\n")


class Sources(sdist):
    """Packs the modules from the checkout."""

    def make_release_tree(self, base_dir: str, files: Iterable[str]) -> None:
        """Fills the distribution's folder."""
        del files
        super().make_release_tree(base_dir, ["README.md", "pyproject.toml", "setup.py"])
        copy(Path(base_dir))
        shutil.copy(imports.__file__, Path(base_dir, "messaging"))


with TemporaryDirectory() as build:
    setup(
        packages=["messaging"],
        package_dir={"": str(ROOT)},
        cmdclass={"build_py": Package, "sdist": Sources},
        options={"build": {"build_base": build}},
    )
