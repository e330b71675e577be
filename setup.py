"""Builds the package: the modules that its programs import, and the data files that MANIFEST.in names.

Other files in a checkout may belong to an operator, and are not packed.
"""

import ast
import shutil
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

from setuptools import setup
from setuptools.command.build_py import build_py
from setuptools.command.sdist import sdist

sys.path.insert(0, ".")
from messaging import imports
from messaging.conventions import service_table

PACKAGE = Path("messaging")
if not (PACKAGE / "components").is_dir():
    sys.exit("messaging/components is not a link: install from git or from a wheel, not from a zip archive")
COMMANDS = next(
    ast.literal_eval(node.value)
    for node in ast.walk(ast.parse((PACKAGE / "cli/main.py").read_text(encoding="utf-8")))
    if isinstance(node, ast.AnnAssign) and node.value and ast.unparse(node.target) == "modules"
)
"""Parsed, not imported: a build has no typer."""
ENTRIES = (
    *(
        f"messaging.cli.{name}"
        for name in (
            *COMMANDS.values(),
            "backup_drill",
            "backup_store",
            "backup_stranded",
            "old_names",
            "release",
            "start",
        )
    ),
    *(
        "messaging.components.mocks",
        "messaging.components.program",
        "messaging.guardrails.levels",
        "messaging.guardrails.pack",
        "messaging.machine.locked",
        "messaging.images",
    ),
    *("messaging.client", "messaging.config.reference", "messaging.engine_ping"),
    "messaging.client.testing",
    *(module for entry in service_table.SERVICES for module in (entry.program, entry.health) if module),
    "messaging.services.store_check",
    "messaging.operations.drift",
    *(
        "messaging.plugins.cli",
        "messaging.wrapper.command",
        "messaging.wrapper.stack",
        "messaging.plugins.docker",
        "messaging.plugins.kafka",
    ),
)
"""Modules that are started or loaded by their names."""
SOURCES = ("MANIFEST.in", "README.md", "pyproject.toml", "setup.py")
"""What a source distribution needs besides."""


def packed() -> Iterator[Path]:
    """All files of the package, as a checkout has them."""
    yield from imports.needed(ENTRIES, {"messaging": PACKAGE})
    for line in Path("MANIFEST.in").read_text(encoding="utf-8").splitlines():
        yield from map(Path, line.split()[1:] if line.startswith("include ") else ())


def installed(file: Path) -> Path:
    """Where the package has a file of the checkout."""
    if file.is_relative_to("policies"):  # for `messaging new`
        return PACKAGE / "project" / file
    return file if file.is_relative_to(PACKAGE) else PACKAGE / file


class Package(build_py):
    """Copies the package's files, except for an editable install."""

    def run(self) -> None:
        """Fills the build's folder."""
        if self.editable_mode:
            return
        for file in packed():
            target = Path(self.build_lib, installed(file))
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, target)


class Sources(sdist):
    """Packs only the package's files."""

    def make_release_tree(self, base_dir: str, files: Iterable[str]) -> None:
        """Fills the distribution's folder."""
        del files
        super().make_release_tree(base_dir, [*SOURCES, *map(str, packed())])


with TemporaryDirectory() as build:  # a folder that is there already may hold files of an earlier release
    setup(cmdclass={"build_py": Package, "sdist": Sources}, options={"build": {"build_base": build}})
