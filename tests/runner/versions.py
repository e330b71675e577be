"""The versions of releases. `python -m tests.runner.versions VERSION COMMIT` is what `make release` runs."""

import re
import subprocess
import sys
import tomllib
from datetime import UTC, datetime
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CHANGELOG = "CHANGELOG.md"
_RELEASES = ROOT / "tests" / "releases.toml"
_UNRELEASED = "## Unreleased\n"
_NUMBER = r"\d+\.\d+\.\d+"
_BEFORE_THE_NUMBER = {
    "pyproject.toml": r'(?m:^)version = "',
    "clients/python/pyproject.toml": r'(?m:^)version = "',
    "messaging/own_image.py": r'(?m:^)VERSION = "',
    "package.json": r'(?m:^)  "version": "',
    "clients/node/package.json": r'(?m:^)  "version": "',
    "clients/node/package-lock.json": r'"name": "[^"]*messaging",\s+"version": "',
}
_IN_THE_MANUAL = r"iot.platform.messaging(?:_client)?-"


def has_version(name: str) -> bool:
    """Whether a file may name the current version."""
    return name in _BEFORE_THE_NUMBER or (name.startswith("docs/") and name.endswith(".md"))


def with_version(name: str, text: str, version: str) -> str:
    """The text of such a file with another version."""
    return re.sub(f"({_BEFORE_THE_NUMBER.get(name, _IN_THE_MANUAL)}){_NUMBER}", rf"\g<1>{version}", text)


def released() -> dict[str, str]:
    """The last commit of each earlier version, the oldest first."""
    return tomllib.loads(_RELEASES.read_text(encoding="utf-8"))


def in_order(version: str) -> tuple[int, ...]:
    """A version as a value that sorts."""
    return tuple(map(int, version.split(".")))


def begin(version: str, last_commit: str) -> None:
    """Sets a new version, gives it the unreleased changes, and notes the last commit of the one before."""
    current = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]["version"]
    if not re.fullmatch(_NUMBER, version) or in_order(version) <= in_order(current):
        sys.exit(f"VERSION is {version!r}: it takes three numbers, above the current {current}")
    commit = _git("rev-parse", "--verify", "--short=12", "--end-of-options", f"{last_commit}^{{commit}}")
    if not commit or f'\nversion = "{current}"' not in _git("show", f"{commit}:pyproject.toml"):
        sys.exit(f"{last_commit} is not a commit of {current}: name that version's last one in COMMIT")
    for name in filter(has_version, _git("ls-files").splitlines()):
        text = (ROOT / name).read_text(encoding="utf-8")
        (ROOT / name).write_text(with_version(name, text, version), encoding="utf-8")
    with _RELEASES.open("a", encoding="utf-8") as releases:
        releases.write(f'"{current}" = "{commit}"\n')
    changelog = (ROOT / CHANGELOG).read_text(encoding="utf-8")
    changelog = changelog.replace(_UNRELEASED, f"## {version} ({datetime.now(UTC).date()})\n", 1)
    (ROOT / CHANGELOG).write_text(changelog, encoding="utf-8")
    sys.stdout.write(f"{current} ends at {commit}. Say in {CHANGELOG} what users notice in {version}\n")


def _git(*words: str) -> str:
    return subprocess.run(
        ["git", *words], cwd=ROOT, capture_output=True, text=True, check=False
    ).stdout.strip()


if __name__ == "__main__":
    begin(*sys.argv[1:])
