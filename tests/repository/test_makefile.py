"""What the Makefile does by itself, with a Python that only records its arguments."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
PYTHON = """#!/bin/sh
unset CDPATH
if [ "$1" = -V ]; then echo "Python 3.15.0"; exit; fi
if [ "$2" = messaging.wrapper.stack ]; then exec "$(dirname "$0")/pulumi" stack select --create "$3"; fi
echo "$@" >> "{notes}"
if [ "$2" = venv ]; then
  for last; do :; done
  rm -rf "$last"; mkdir -p "$last/bin"
  cp "$0" "$last/bin/python"
fi
here=$(cd "$(dirname "$0")" && pwd -P)
if [ "$2" = messaging.machine.locked ]; then
  touch "$here/../pip"
  echo "#!$here/python" > "$here/pulumi"
fi
if [ "$2" = pip ] && [ ! -e "$here/../pip" ]; then exit 1; fi
"""


class Checkout:
    """A folder with the Makefile."""

    def __init__(self, folder, notes):
        self.folder = folder
        self._notes = notes

    def make(self, *, names_python=True):
        """Creates the virtual environment, and returns the output of make."""
        self._notes.unlink(missing_ok=True)
        python = self.folder.parent / "python"
        words = ["make", ".venv/.installed", *([f"PYTHON={python}"] if names_python else [])]
        run = {"cwd": self.folder, "env": {"PATH": os.environ["PATH"], "PYTHON": str(python)}}
        done = subprocess.run(words, **run, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    @property
    def calls(self):
        return self._notes.read_text().splitlines() if self._notes.exists() else []

    @property
    def recreated(self):
        """Whether the last run created the virtual environment."""
        return any(line.startswith("-m venv") for line in self.calls)


@pytest.fixture
def checkout(tmp_path):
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


@pytest.mark.parametrize("how", ["moved", "copied"])
def test_the_venv_of_a_moved_checkout_is_recreated_once(checkout, how):
    checkout.make()
    there = checkout.folder.with_name("elsewhere")
    if how == "moved":
        checkout.folder.rename(there)
    else:
        shutil.copytree(checkout.folder, there, symlinks=True)
    checkout.folder = there

    assert "this checkout was moved or copied" in checkout.make()
    assert checkout.recreated

    checkout.make()
    assert checkout.calls == []


def test_the_venv_of_another_python_is_recreated_once(checkout):
    checkout.make()
    python = checkout.folder.parent / "python"
    python.write_text(python.read_text().replace("3.15.0", "3.15.1"))

    checkout.make()
    assert checkout.recreated

    checkout.make()
    assert checkout.calls == []


def test_the_venv_of_an_earlier_release_with_an_older_python_is_recreated(checkout):
    checkout.make()
    python = checkout.folder / ".venv" / "bin" / "python"
    python.write_text(python.read_text().replace("3.15.0", "3.11.2"))

    checkout.make(names_python=False)

    assert checkout.recreated


@pytest.mark.parametrize(
    ("version", "names_python", "is_recreated"),
    [("3.9.6", False, True), ("3.15.1", False, False), ("3.15.1", True, True), ("3.15.0", True, False)],
)
def test_an_unfinished_venv_is_recreated_if_its_python_does_not_fit(
    checkout, version, names_python, is_recreated
):
    checkout.make()
    (checkout.folder / ".venv" / ".installed").unlink()
    python = checkout.folder / ".venv" / "bin" / "python"
    python.write_text(python.read_text().replace("3.15.0", version))

    checkout.make(names_python=names_python)

    assert checkout.recreated is is_recreated


@pytest.mark.parametrize(
    ("versions", "chosen"),
    [
        ({"python3": "3.15.1", "python3.15": "3.15.0"}, "python3"),
        ({"python3": "3.15.1", "python3.14": "3.14.2"}, "python3.14"),
        ({"python3": "3.13.5", "python3.15": "3.15.1"}, "python3.15"),
        ({"python3": "3.9.6"}, "python3"),
    ],
)
def test_a_newer_python_is_found_beside_an_old_python3(checkout, versions, chosen):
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


PULUMI = """#!/bin/sh
cd "$(dirname "$0")"
case "$*" in
  *--create*) if [ -e refuses ]; then echo "incorrect passphrase" >&2; exit 255; fi; echo "$4" > selected ;;
  *export*) if [ -e unreadable ]; then echo "no answer" >&2; exit 1; fi; cat state 2>/dev/null || : ;;
  *--show-name*) cat selected 2>/dev/null ;;
esac
"""


@pytest.fixture
def prepare(checkout):
    """Runs make with a fake `pulumi`, which keeps the selected stack's name in the file `selected`."""
    checkout.make()
    pulumi = checkout.folder / ".venv" / "bin" / "pulumi"
    pulumi.write_text(PULUMI)
    pulumi.chmod(0o755)

    def make(*words):
        command = ["make", *words, f"PYTHON={checkout.folder.parent / 'python'}"]
        return subprocess.run(
            command, cwd=checkout.folder, input="", capture_output=True, text=True, check=True
        )

    return make


@pytest.mark.parametrize(
    ("before", "arguments", "after"),
    [("", [], "dev"), ("prod", [], "prod"), ("prod", ["STACK=dev"], "dev"), ("", ["STACK=prod"], "prod")],
)
def test_ready_selects_a_stack_and_prints_the_next_commands(checkout, prepare, before, arguments, after):
    selected = checkout.folder / ".venv" / "bin" / "selected"
    if before:
        selected.write_text(before)

    output = prepare("ready", *arguments).stdout

    assert selected.read_text().strip() == after
    assert f"make up STACK={after}\n" in output
    assert "pulumi config set" in output


def test_ready_does_not_advise_starting_a_stack_that_is_deployed(checkout, prepare):
    (checkout.folder / ".venv" / "bin" / "state").write_text('{"resources": [{"custom": true}]}')

    output = prepare("ready").stdout

    assert "make up" not in output
    assert "docs/upgrading.md" in output


def test_ready_does_not_take_an_unreadable_state_for_an_empty_one(checkout, prepare):
    (checkout.folder / ".venv" / "bin" / "unreadable").touch()

    with pytest.raises(subprocess.CalledProcessError) as failed:
        prepare("ready")

    assert "no answer" in failed.value.stderr
    assert "make up" not in failed.value.stdout


def test_ready_succeeds_without_the_stacks_passphrase(checkout, prepare):
    (checkout.folder / ".venv" / "bin" / "refuses").touch()

    done = prepare("ready")

    assert "incorrect passphrase" in done.stderr
    assert "make up" not in done.stdout


def test_make_tools_selects_no_stack(checkout, prepare):
    prepare("tools")

    assert not (checkout.folder / ".venv" / "bin" / "selected").exists()


def test_destroy_without_a_terminal_needs_yes(checkout, prepare):
    (checkout.folder / ".venv" / "bin" / "pulumi").write_text('#!/bin/sh\necho "ran $*"\n')

    with pytest.raises(subprocess.CalledProcessError) as refused:
        prepare("destroy")

    assert ("ran" in refused.value.stdout, "YES=yes" in refused.value.stderr) == (False, True)
    assert "ran destroy --yes" in prepare("destroy", "YES=yes").stdout


@pytest.mark.parametrize("word", ["RELEASE=true", "AGAIN=1"])
def test_a_switch_of_the_proofs_that_is_neither_yes_nor_no_is_refused(checkout, prepare, word):
    with pytest.raises(subprocess.CalledProcessError) as refused:
        prepare("proofs", word)

    assert word.partition("=")[0] in refused.value.stderr
    assert not [call for call in checkout.calls if "tests.runner" in call]
