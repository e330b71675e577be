"""The table of shards: which one has a test, and which files its result depends on."""

import hashlib
import os
import re
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

from tests.runner import versions
from tests.runner.modules import used_by

ROOT = Path(__file__).resolve().parents[2]
TABLE = tomllib.loads((ROOT / "tests" / "shards.toml").read_text(encoding="utf-8"))
IMAGE_VARIABLES = {
    "schemaRegistry": "MESSAGING_TEST_REGISTRY_IMAGE",
    "kafkaUi": "MESSAGING_TEST_UI_IMAGE",
    "kafkaExporter": "MESSAGING_TEST_EXPORTER_IMAGE",
    "rabbitmq": "MESSAGING_TEST_RABBITMQ_IMAGE",
}
"""By role: the variables that name an image for all platforms that tests start."""


@dataclass(frozen=True)
class Shard:
    """A row of the table, which explains the fields."""

    tier: str
    name: str
    about: str
    minutes: float = 0
    tests: Sequence[str] = ()
    needs: Sequence[str] = ()
    guards: Sequence[str] = ()
    gate: bool = False
    parallel: bool = False
    repeats: Sequence[str] = ()
    seeds: int = 0

    @property
    def is_proof(self) -> bool:
        """Whether it belongs to `make proofs` or `make soak`, where a skipped test is a failure."""
        return self.tier in {"proofs", "soak"}

    @property
    def is_small(self) -> bool:
        """Whether it is a proof that may run beside another one."""
        return self.name in TABLE.get("small", ())

    @property
    def is_for_release(self) -> bool:
        """Whether every release runs it."""
        return self.name in TABLE["release"]

    @property
    def paths(self) -> list[str]:
        """The folders and files that contain its tests."""
        return sorted({entry.partition("::")[0] for entry in self.tests})

    def files(self, *listing: str) -> set[str]:
        """Those files of a git command's listing that are its subject: its guards, and its tests' code.

        What most proofs share, the paths `common` and the test support, is left to those of a release.
        """
        named = [*self.guards, "common"] if self.is_for_release else self.guards
        # One call for each guard: a pathspec that excludes would also exclude from the others.
        guards = [TABLE["paths"].get(guard, [guard]) for guard in named]
        modules = used_by(ROOT, self.paths)
        if not self.is_for_release:
            modules -= _modules_of_release() - {*self.paths}
        pathspecs = [*guards, [*self.paths, *modules, *_pages(modules)]]
        listed = {name for paths in pathspecs for name in git(*listing, "-z", "--", *paths).split("\0")}
        return listed - {"", versions.CHANGELOG}

    def fingerprint(self) -> str:
        """Changes with its row, Python, the choice of images and plugins, and its files, committed or not."""
        row = replace(self, about="", minutes=0)
        digest = hashlib.sha256(f"{row} {[*map(TABLE['needs'].get, self.needs)]} {sys.version}".encode())
        images = [os.environ.get(name, "") for name in IMAGE_VARIABLES.values()]
        plugins = [shutil.which(f"pulumi-resource-{name}") for name in ("docker", "kafka")]
        digest.update(f"{image_source()} {images} {plugins}".encode())
        for name in sorted(self.files("ls-files", "--cached", "--others", "--exclude-standard")):
            if (ROOT / name).is_file():
                digest.update(name.encode() + hashlib.sha256(_content(name)).digest())
        return digest.hexdigest()

    def is_changed(self, commit: str) -> bool:
        """Whether one of its files differs from a commit, or is new."""
        changed = self.files("diff", "--name-only", "--no-renames", commit)
        changed = {name for name in changed if not _has_only_new_version(name, commit)}
        return bool(changed or self.files("ls-files", "--others", "--exclude-standard"))


SHARDS = [
    Shard(tier, name, **row) for tier in ("test", "ci", "proofs", "soak") for name, row in TABLE[tier].items()
]


def owners(test: str, shards: Sequence[Shard] = SHARDS) -> list[Shard]:
    """The shards whose entries name a test (by pytest's id) most exactly; a sound table has one."""
    naming = [(len(entry), shard) for shard in shards for entry in shard.tests if names(entry, test)]
    longest = max((length for length, _ in naming), default=0)
    return [shard for length, shard in naming if length == longest]


def names(entry: str, test: str) -> bool:
    """Whether an entry is that test, or its function, file or folder."""
    return test == entry or test.startswith((f"{entry}/", f"{entry}::", f"{entry}["))


def image_source() -> str:
    """The source of images that this machine has chosen."""
    site = ROOT / ".site.yaml"
    return "local" if site.exists() and "imageSource: local" in site.read_text() else "registry"


def commit() -> str:
    """Names the checkout's commit, and says so if files differ from it."""
    return git("rev-parse", "--short", "HEAD").strip() + " with changes" * bool(git("status", "--porcelain"))


def git(*words: str) -> str:
    """What git prints; raises CalledProcessError."""
    return subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True, check=True).stdout


@cache
def _modules_of_release() -> set[str]:
    return used_by(ROOT, [path for shard in SHARDS if shard.is_for_release for path in shard.paths])


def _content(name: str) -> bytes:
    """A file as far as it matters to a proof: without the release's version."""
    if versions.has_version(name):
        return versions.with_version(name, (ROOT / name).read_text(encoding="utf-8"), "").encode()
    return (ROOT / name).read_bytes()


def _has_only_new_version(name: str, commit: str) -> bool:
    with suppress(OSError, subprocess.CalledProcessError):  # the file is gone, or new
        if versions.has_version(name):
            return versions.with_version(name, git("show", f"{commit}:{name}"), "").encode() == _content(name)
    return False


def _pages(modules: set[str]) -> set[str]:
    """Pathspecs of the manual's pages whose names are strings in these modules: tests run their examples."""
    texts = [(ROOT / module).read_text() for module in modules]
    return {f":(glob)**/{page}" for text in texts for page in re.findall(r'["/]([\w-]+\.md)"', text)}
