"""What the Makefile does by itself, with a Python and an npm that only note what they are told."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Callable

ROOT = Path(__file__).resolve().parents[2]
PYTHON = """#!/bin/sh
unset CDPATH
if [ "$1" = -V ]; then echo "Python 3.11.0"; exit; fi
if [ "$2" = plugins.cli.stack ]; then exec "$(dirname "$0")/pulumi" stack select --create "$3"; fi
echo "$@" >> "{notes}"
if [ "$2" = venv ]; then
  for last; do :; done
  rm -rf "$last"; mkdir -p "$last/bin"
  cp "$0" "$last/bin/python"
fi
here=$(cd "$(dirname "$0")" && pwd -P)
if [ "$2" = host.locked ]; then
  touch "$here/../pip"
  echo "#!$here/python" > "$here/pulumi"
fi
if [ "$2" = pip ] && [ ! -e "$here/../pip" ]; then exit 1; fi
"""


class Checkout:
    """A folder with the Makefile."""

    def __init__(self, folder: Path, notes: Path) -> None:
        self.folder, self._notes = folder, notes

    def make(self) -> str:
        """Has the virtual environment made; what it says."""
        self._notes.unlink(missing_ok=True)
        python = self.folder.parent / "python"
        words = ["make", ".venv/.installed", f"PYTHON={python}"]
        done = subprocess.run(words, cwd=self.folder, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    @property
    def noted(self) -> list[str]:
        return self._notes.read_text().splitlines() if self._notes.exists() else []

    @property
    def made(self) -> bool:
        """Whether the last run made it anew."""
        return any(line.startswith("-m venv") for line in self.noted)


@pytest.fixture
def checkout(tmp_path: Path) -> Checkout:
    if not shutil.which("make"):
        pytest.skip("there is no make")
    folder = tmp_path / "my checkout"
    folder.mkdir()
    shutil.copy(ROOT / "Makefile", folder)
    for name in ("requirements.lock", "requirements-dev.lock", "pyproject.toml"):
        (folder / name).touch()
    notes = tmp_path / "notes"
    (tmp_path / "python").write_text(PYTHON.format(notes=notes))
    (tmp_path / "python").chmod(0o755)
    return Checkout(folder, notes)


def test_the_virtual_environment_is_made_once(checkout: Checkout) -> None:
    checkout.make()
    assert checkout.made

    checkout.make()
    assert checkout.noted == []


def test_one_without_pip_is_made_anew(checkout: Checkout) -> None:
    checkout.make()
    (checkout.folder / ".venv" / ".installed").unlink()
    (checkout.folder / ".venv" / "pip").unlink()

    checkout.make()

    assert checkout.made


def test_one_whose_packages_were_not_all_installed_is_kept(checkout: Checkout) -> None:
    checkout.make()
    (checkout.folder / ".venv" / ".installed").unlink()

    checkout.make()

    assert not checkout.made
    assert any("host.locked" in line for line in checkout.noted)


def test_a_search_path_for_folders_is_no_reason_to_make_it_anew(
    checkout: Checkout, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CDPATH", f".:{checkout.folder}")
    checkout.make()

    checkout.make()

    assert checkout.noted == []


def test_one_from_a_folder_whose_name_ends_like_this_one_is_made_anew(checkout: Checkout) -> None:
    checkout.make()
    note = checkout.folder / ".venv" / ".installed"
    note.write_text(f"/home/me{note.read_text()}")

    checkout.make()

    assert checkout.made


@pytest.mark.parametrize("how", ["moved", "copied"])
def test_one_that_came_with_its_checkout_from_elsewhere_is_made_anew_once(
    checkout: Checkout, how: str
) -> None:
    checkout.make()
    there = checkout.folder.with_name("elsewhere")
    if how == "moved":
        checkout.folder.rename(there)
    else:
        shutil.copytree(checkout.folder, there, symlinks=True)
    checkout.folder = there

    assert "this checkout was moved or copied" in checkout.make()
    assert checkout.made

    checkout.make()
    assert checkout.noted == []


def test_one_whose_python_is_gone_is_made_anew(checkout: Checkout) -> None:
    checkout.make()
    (checkout.folder / ".venv" / "bin" / "python").unlink()

    checkout.make()

    assert checkout.made


def test_one_of_another_python_than_the_named_one_is_made_anew_once(checkout: Checkout) -> None:
    checkout.make()
    python = checkout.folder.parent / "python"
    python.write_text(python.read_text().replace("3.11.0", "3.14.0"))

    checkout.make()
    assert checkout.made

    checkout.make()
    assert checkout.noted == []


@pytest.mark.parametrize(
    ("versions", "chosen"),
    [
        ({"python3": "3.12.1", "python3.14": "3.14.0"}, "python3"),
        ({"python3": "3.9.6", "python3.12": "3.12.1"}, "python3.12"),
        ({"python3": "3.9.6"}, "python3"),
    ],
)
def test_a_newer_python_is_found_beside_an_old_python3(
    checkout: Checkout, versions: dict[str, str], chosen: str
) -> None:
    programs = checkout.folder / "bin"
    programs.mkdir()
    for tool in ("make", "grep"):
        (programs / tool).symlink_to(shutil.which(tool) or "")
    for name, version in versions.items():
        (programs / name).write_text(f"#!/bin/sh\necho Python {version}\n")
        (programs / name).chmod(0o755)

    planned = subprocess.check_output(
        ["make", "--dry-run", "host"], cwd=checkout.folder, env={"PATH": str(programs)}, text=True
    )

    assert planned.split()[0] == chosen


def test_one_that_an_earlier_makefile_made_is_kept(checkout: Checkout) -> None:
    checkout.make()
    (checkout.folder / ".venv" / ".installed").write_text("")

    checkout.make()

    assert checkout.noted == []


def test_one_that_is_elsewhere_behind_a_link_is_kept(checkout: Checkout) -> None:
    checkout.make()
    real = checkout.folder.with_name("environment")
    other = checkout.folder.with_name("other")
    (checkout.folder / ".venv").rename(real)
    (real / ".installed").write_text(f"{real}/bin/python\n")
    shutil.copytree(checkout.folder, other)
    (other / ".venv").symlink_to(real)
    checkout.folder = other

    checkout.make()

    assert not checkout.made


@pytest.mark.parametrize(("there", "asked"), [(["node", "npm"], ["ci", "test"]), (["node"], []), ([], [])])
def test_the_client_for_node_is_tested_where_node_and_npm_are(
    checkout: Checkout, monkeypatch: pytest.MonkeyPatch, there: list[str], asked: list[str]
) -> None:
    (checkout.folder / "clients" / "node").mkdir(parents=True)
    programs, notes = checkout.folder / "bin", checkout.folder / "notes"
    programs.mkdir()
    for name in there:
        (programs / name).write_text(f'#!/bin/sh\necho "$1" >> "{notes}"\n')
        (programs / name).chmod(0o755)
    make = shutil.which("make") or ""
    monkeypatch.setenv("PATH", str(programs))

    done = subprocess.run(
        [make, "test-node"], cwd=checkout.folder, capture_output=True, text=True, check=True
    )

    assert (notes.read_text().split() if notes.exists() else []) == asked
    assert ("skipped" in done.stderr) == (not asked)


PULUMI = """#!/bin/sh
cd "$(dirname "$0")"
case "$*" in
  *--create*) if [ -e refuses ]; then echo "incorrect passphrase" >&2; exit 255; fi; echo "$4" > selected ;;
  *--show-name*) cat selected 2>/dev/null ;;
esac
"""


@pytest.fixture
def prepare(checkout: Checkout) -> Callable[..., subprocess.CompletedProcess[str]]:
    """Runs targets that need no more than a stack; the file `selected` names the one that Pulumi has."""
    checkout.make()
    pulumi = checkout.folder / ".venv" / "bin" / "pulumi"
    pulumi.write_text(PULUMI)
    pulumi.chmod(0o755)

    def make(*words: str) -> subprocess.CompletedProcess[str]:
        command = ["make", *words, f"PYTHON={checkout.folder.parent / 'python'}"]
        return subprocess.run(command, cwd=checkout.folder, capture_output=True, text=True, check=True)

    return make


@pytest.mark.parametrize(
    ("before", "arguments", "after"),
    [("", [], "dev"), ("prod", [], "prod"), ("prod", ["STACK=dev"], "dev"), ("", ["STACK=prod"], "prod")],
)
def test_ready_leaves_a_stack_to_configure_and_says_how_to_go_on(
    checkout: Checkout,
    prepare: Callable[..., subprocess.CompletedProcess[str]],
    before: str,
    arguments: list[str],
    after: str,
) -> None:
    selected = checkout.folder / ".venv" / "bin" / "selected"
    if before:
        selected.write_text(before)

    said = prepare("ready", *arguments).stdout

    assert selected.read_text().strip() == after
    assert f"make up STACK={after}\n" in said
    assert "pulumi config set" in said


def test_a_machine_without_the_stacks_passphrase_is_ready_all_the_same(
    checkout: Checkout, prepare: Callable[..., subprocess.CompletedProcess[str]]
) -> None:
    (checkout.folder / ".venv" / "bin" / "refuses").touch()

    done = prepare("ready")

    assert "incorrect passphrase" in done.stderr
    assert "make up" not in done.stdout


def test_what_tests_need_is_no_stack(
    checkout: Checkout, prepare: Callable[..., subprocess.CompletedProcess[str]]
) -> None:
    prepare("tools")

    assert not (checkout.folder / ".venv" / "bin" / "selected").exists()
