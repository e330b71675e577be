"""The runner of `make test` and `make proofs` on a small repository, with real git and real pytest."""

import json
import os
import re
import shutil
import subprocess
import sys
import tomllib

import pytest

from tests.runner.table import Shard, owners
from tests.support.harness import ROOT, needs

pytestmark = needs("git")

TABLE = """
release = ["first", "second"]
[needs]
absent = { commands = ["no-such-command"] }
[paths]
common = ["lock"]
product = [".", ":!*.md", ":!tests"]
[test.unit]
about = "units"
tests = ["tests/test_unit.py"]
[test.smoke]
about = "the short story"
tests = ["tests/test_long.py::test_smoke"]
[ci.slow]
about = "the slow ones"
minutes = 7
tests = ["tests/test_long.py::test_slow"]
[proofs.first]
about = "the first"
minutes = 50
tests = ["tests/test_long.py"]
guards = ["product"]
gate = true
[proofs.second]
about = "the second"
minutes = 20
tests = ["tests/test_long.py::test_second"]
guards = ["manual.md"]
[soak.fresh]
about = "seeds"
repeats = ["tests/test_long.py::test_second"]
seeds = 2
"""
THIRD = """
[proofs.third]
about = "not in every release"
minutes = 10
tests = ["tests/test_third.py"]
guards = ["image"]
"""
CONFTEST = """
import pytest
from tests.runner import table

def pytest_itemcollected(item):
    for shard in table.owners(item.nodeid):
        item.add_marker(pytest.mark.shard(name=shard.name))
"""
LONG = """
import os, pathlib
from tests.support import (
    helper,
)

def ran(name):
    with open("build/ran", "a") as notes:
        print(name, os.environ["SEEDS"], file=notes)
    if (order := pathlib.Path("build", name)).exists():
        exec(order.read_text())

PAGE = "docs/examples.md"
def test_first(): ran("first")
def test_second(): ran("second")
def test_smoke(): ran("smoke")
def test_slow(): ran("slow")
"""
FILES = {
    ".gitignore": "build\n__pycache__\n.pytest_cache\n",
    "pytest.ini": "[pytest]\naddopts = --disable-plugin-autoload\nmarkers = shard\n",
    "messaging/machine/__init__.py": "",
    "messaging/__init__.py": "",
    "lock": "",
    "manual.md": "",
    "source.py": "",
    "tests/shards.toml": TABLE,
    "tests/conftest.py": CONFTEST,
    "tests/test_long.py": LONG,
    "tests/test_unit.py": "import pytest\ndef test_one(): pass\ndef test_two(): pytest.skip('no kcat')",
    "tests/support/helper.py": "",
    "tests/support/unused.py": "",
}


class Repository:
    def __init__(self, root):
        self.root = root

    def write(self, name, text="# changed\n"):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        with (self.root / name).open("a") as file:
            file.write(text)

    def git(self, *words):
        person = ("-c", "user.name=test", "-c", "user.email=test@example.org")
        return subprocess.check_output(["git", *person, *words], cwd=self.root, text=True).strip()

    def commit(self, *changed):
        for name in changed:
            self.write(name)
        self.git("add", "--all")
        self.git("commit", "--message", "A change")

    def run(self, *words, **more):
        (self.root / "build" / "ran").unlink(missing_ok=True)
        command = [sys.executable, "-m", "tests.runner", *words]
        variables = {"PATH": os.environ["PATH"]}
        done = subprocess.run(
            command, cwd=self.root, env=variables | more, capture_output=True, text=True, check=False
        )
        assert "Traceback" not in done.stderr, done.stderr
        return done

    def chosen(self, *words):
        return [shard["name"] for shard in json.loads(self.run(*words, "--list").stdout)]

    @property
    def ran(self):
        notes = self.root / "build" / "ran"
        return notes.read_text().split() if notes.exists() else []


@pytest.fixture
def repository(tmp_path):
    repository = Repository(tmp_path)
    shutil.copytree(ROOT / "tests" / "runner", tmp_path / "tests" / "runner")
    for name, text in FILES.items():
        repository.write(name, text)
    repository.git("init", "--initial-branch", "main")
    repository.commit()
    return repository


def test_a_test_belongs_to_the_entry_that_names_it_most_exactly():
    entries = {
        "folder": "t",
        "file": "t/a.py",
        "test": "t/a.py::x",
        "case": "t/a.py::x[1]",
        "twice": "t/a.py::x[1]",
    }
    shards = [Shard("proofs", name, "", tests=[entry]) for name, entry in entries.items()]
    expected = {
        "t/b.py::x": ["folder"],
        "t/a.py::xy": ["file"],
        "t/a.py::x[10]": ["test"],
        "t/a.py::x[1]": ["case", "twice"],
        "tt/a.py::x": [],
    }

    assert {test: [shard.name for shard in owners(test, shards)] for test in expected} == expected


def test_a_passed_proof_runs_again_with_another_registry_image_or_source(repository):
    proof = ("proofs", "--only", "second")
    repository.run(*proof)
    for expected in (["second"], []):
        repository.run(*proof, MESSAGING_TEST_REGISTRY_IMAGE="other/registry:1")
        assert repository.ran == expected

    repository.write(".site.yaml", "imageSource: local\n")
    repository.run(*proof, MESSAGING_TEST_REGISTRY_IMAGE="other/registry:1")
    assert repository.ran == ["second"]


def test_a_second_run_continues_with_what_failed_or_was_changed(repository):
    repository.write("build/second", "assert 1 == 2")
    failed = repository.run("proofs")
    assert (failed.returncode, repository.ran) == (1, ["first", "second"])
    assert "test_second" in failed.stdout

    (repository.root / "build" / "second").unlink()
    assert (repository.run("proofs").returncode, repository.ran) == (0, ["second"])
    repository.write("tests/support/unused.py")
    assert (repository.run("proofs").returncode, repository.ran) == (0, [])
    repository.write("new.py")
    assert (repository.run("proofs").returncode, repository.ran) == (0, ["first"])
    assert (repository.run("proofs", "--again", "--only", "first").returncode, repository.ran) == (
        0,
        ["first"],
    )


def test_pass_is_not_remembered_if_guarded_files_changed_during_the_run(repository):
    repository.write("build/first", "pathlib.Path('source.py').write_text('edited')")
    repository.run("proofs", "--only", "first")
    repository.git("checkout", "source.py")

    repository.run("proofs", "--only", "first")

    assert repository.ran == ["first"]


@pytest.mark.parametrize("order", ["import pytest; pytest.skip('no S3')", "os._exit(0)"])
def test_a_proof_that_is_skipped_or_breaks_off_has_not_passed(repository, order):
    repository.write("build/first", order)

    assert repository.run("proofs", "--only", "first").returncode == 1


def test_a_proof_that_lacks_a_need_is_not_run_and_says_which(repository):
    table = repository.root / "tests" / "shards.toml"
    table.write_text(TABLE.replace("gate = true", 'needs = ["absent"]'))

    done = repository.run("proofs", "--only", "first")

    assert (done.returncode, repository.ran) == (1, [])
    assert "no-such-command" in done.stdout


def test_make_test_shows_skips_and_nothing_of_what_passed(repository):
    done = repository.run("test")

    assert done.returncode == 0
    assert "no kcat" in done.stdout
    assert "test_one" not in done.stdout
    assert "test_one" in (repository.root / "build" / "tests" / "unit.log").read_text()


def test_make_test_shows_a_failed_unit_before_the_story_ends(repository):
    repository.write("tests/test_unit.py", "\ndef test_three(): assert 1 == 2")
    repository.write("build/smoke", "os.read(os.open('build/go-on', os.O_RDONLY), 1)")
    os.mkfifo(repository.root / "build" / "go-on")
    command = [sys.executable, "-m", "tests.runner", "test"]
    options = {"cwd": repository.root, "env": {"PATH": os.environ["PATH"]}, "text": True}

    with subprocess.Popen(command, stdout=subprocess.PIPE, **options) as runner:
        assert any("test_three" in line for line in runner.stdout)
        (repository.root / "build" / "go-on").write_text("now")
        rest = runner.stdout.read()

    assert runner.returncode == 1
    assert "2 passed, 1 failed, 1 skipped" in rest


def test_make_test_names_what_test_all_adds_and_test_all_runs_both(repository):
    added = repository.run("test").stdout.partition("make test-all")[2]
    assert repository.ran == ["smoke"]
    assert "the slow ones" in added
    assert "7 minutes" in added

    assert "3 passed, 0 failed" in repository.run("test-all").stdout
    assert repository.ran == ["smoke", "slow"]


@pytest.mark.parametrize(
    ("words", "installs_more"), [(["test"], False), (["test", "--only", "slow"], True), (["test-all"], True)]
)
def test_only_the_parts_of_make_test_need_no_more_than_make_up(repository, words, installs_more):
    assert ("test-host" in repository.run(*words, "--set-up").stdout) == installs_more


def test_a_named_shard_runs_once_whatever_its_tier(repository):
    assert repository.chosen("proofs", "--only", "second,second,slow") == ["second", "slow"]


def test_a_run_begins_with_the_minutes_that_are_left_and_names_the_commit_of_an_earlier_pass(repository):
    first = repository.run("proofs").stdout
    proved = repository.git("rev-parse", "--short", "HEAD")
    repository.commit("manual.md")

    second = repository.run("proofs").stdout

    assert "1 h 10 min" in first.splitlines()[0]
    assert "20 minutes" in second.splitlines()[0]
    assert re.findall(r"(?m)^(\w+) .*earlier, at (.+)\)", second) == [("first", proved)]


def test_a_pass_on_uncommitted_changes_is_not_credited_to_the_commit_alone(repository):
    repository.write("source.py")
    repository.run("proofs", "--only", "first")

    assert "with changes" in repository.run("proofs", "--only", "first").stdout


def test_a_release_takes_no_result_from_other_source_even_if_the_shard_does_not_guard_it(repository):
    proof = ("proofs", "--only", "second")
    repository.run(*proof)
    repository.commit("README.md")

    for options, expected in (((), []), (("--release",), ["second"]), (("--release",), [])):
        repository.run(*proof, *options)
        assert repository.ran == expected


@pytest.fixture
def released(repository):
    """A repository just after a release, with a third proof that not every release runs."""
    repository.write("tests/shards.toml", THIRD)
    imports = "from tests.support import helper, unused\nfrom tests.test_long import ran\n"
    repository.write("tests/test_third.py", f"{imports}def test_third(): ran('third')\n")
    repository.commit()
    commit = repository.git("rev-parse", "HEAD")
    repository.write("tests/releases.toml", f'"1.0.0" = "{commit}"\n')
    return repository


def test_a_release_adds_a_proof_whose_subject_has_changed_since_it_passed_or_since_the_last_release(released):
    released.commit("source.py", "lock")
    assert released.chosen("proofs", "--release") == ["first", "second"]
    released.commit("image")
    assert released.chosen("proofs", "--release") == ["first", "second", "third"]

    released.run("proofs", "--only", "third")
    released.commit("source.py")
    assert released.chosen("proofs", "--release") == ["first", "second"]
    released.commit("image")
    assert released.chosen("proofs", "--release") == ["first", "second", "third"]


@pytest.mark.parametrize("order", ["assert 1 == 2", "os.kill(os.getppid(), 9); os._exit(0)"])
def test_a_release_adds_a_proof_that_failed_or_was_interrupted_on_an_unchanged_subject(released, order):
    released.write("build/third", order)
    released.run("proofs", "--only", "third")

    assert "third" in released.chosen("proofs", "--release")


def test_what_proofs_share_selects_only_those_of_a_release(released):
    released.commit("lock", "tests/support/helper.py", "tests/conftest.py")
    assert released.chosen("proofs", "--changed", "HEAD~") == ["first", "second"]

    released.commit("tests/support/unused.py")
    assert released.chosen("proofs", "--changed", "HEAD~") == ["third"]


def test_the_rotation_runs_the_oldest_results_that_fit_even_if_they_still_hold(released):
    for expected in (["second"], ["third"], ["second"]):
        assert (released.run("proofs", "--minutes", "25").returncode, released.ran) == (0, expected)

    assert released.chosen("proofs", "--minutes", "60") == ["first", "third"]


@pytest.mark.parametrize("words", [("5",), ("120", "--release")])
def test_minutes_that_would_run_nothing_or_cut_a_release_are_refused(repository, words):
    assert (repository.run("proofs", "--minutes", *words).returncode, repository.ran) == (2, [])


def test_a_damaged_record_of_a_proof_counts_as_none(repository):
    repository.write("build/tests/second.json", '{"verdict": "pas')

    assert (repository.run("proofs", "--only", "second").returncode, repository.ran) == (0, ["second"])


def test_the_soak_prints_the_fresh_seeds_of_each_run(repository):
    seeds = []
    for _ in range(2):
        printed = repository.run("soak").stdout
        seeds.append(repository.ran[1:])
        assert re.findall(r"SEEDS='(\d+) (\d+)'", printed) == [tuple(seeds[-1])]

    assert seeds[0] != seeds[1]


@pytest.mark.parametrize("words", [("--only", "first,frist"), ("--changed", "frist")])
def test_an_unknown_shard_or_commit_is_refused_before_anything_runs(repository, words):
    done = repository.run("proofs", *words)

    assert (done.returncode, repository.ran) == (2, [])
    assert words[1].rpartition(",")[2] in done.stderr


@pytest.mark.parametrize(
    ("file", "shards"),
    [
        ("source.py", ["first"]),
        ("a new folder/näme", ["first"]),
        ("manual.md", ["second"]),
        ("tests/support/helper.py", ["first", "second"]),
        ("tests/conftest.py", ["first", "second"]),
        ("docs/examples.md", ["first", "second"]),
        ("lock", ["first", "second"]),
        ("tests/support/unused.py", []),
    ],
)
def test_committed_or_uncommitted_change_selects_the_shards_that_guard_it(repository, file, shards):
    repository.git("switch", "--create", "work")
    repository.write(file)
    assert repository.chosen("proofs", "--changed", "main") == shards

    repository.commit()
    assert repository.chosen("proofs", "--changed", "main") == shards


def test_ci_selects_shards_by_all_commits_since_the_merge_base_or_all_without_one(repository):
    repository.commit("README.md")
    assert repository.chosen("gate") == ["first"], "the merge base is HEAD"
    repository.git("switch", "--create", "work")
    repository.commit("README.md")
    repository.git("switch", "main")
    repository.commit("source.py")
    repository.git("switch", "work")
    assert repository.chosen("gate") == [], "what happened on main meanwhile is not its change"
    assert repository.chosen("gate", "--changed", "0" * 40) == ["first"]

    repository.commit("source.py")
    repository.commit("README.md")

    assert repository.chosen("gate") == repository.chosen("gate", "--changed", "main") == ["first"]


def test_a_new_version_selects_no_proof_but_another_edit_of_the_same_file_does(repository):
    repository.write("pyproject.toml", '[project]\nversion = "0.9.0"\n')
    repository.write("docs/examples.md", "pip install iot_platform_messaging-0.9.0.whl\n")
    repository.write("CHANGELOG.md", "## Unreleased\n")
    repository.commit()
    repository.run("proofs")
    command = [sys.executable, "-m", "tests.runner.versions", "0.10.0", "HEAD"]

    subprocess.run(command, cwd=repository.root, check=True)

    changed = repository.git("grep", "--files-with-matches", "0.10.0").split()
    assert changed == ["CHANGELOG.md", "docs/examples.md", "pyproject.toml"]
    releases = tomllib.loads((repository.root / "tests/releases.toml").read_text())
    assert releases == {"0.9.0": repository.git("rev-parse", "--short=12", "HEAD")}
    assert repository.chosen("proofs", "--changed", "HEAD") == []
    assert repository.chosen("proofs", "--release") == ["first", "second"], "the last release is another one"
    assert subprocess.run(command, cwd=repository.root, check=False).returncode, "it is that version already"
    repository.write("pyproject.toml")
    assert repository.chosen("proofs", "--changed", "HEAD") == ["first"]


def test_a_shared_fixtures_module_selects_only_proofs_that_request_the_fixture(repository):
    fixtures = "@pytest.fixture\ndef inner(): return unused\n@pytest.fixture\ndef outer(inner): pass\n"
    repository.write("tests/conftest.py", f"from tests.support import unused\n{fixtures}")

    for test, chosen in (("", []), ("def test_more(outer): pass\n", ["first", "second"])):
        repository.write("tests/test_long.py", test)
        repository.commit()
        repository.write("tests/support/unused.py")
        assert repository.chosen("proofs", "--changed", "HEAD") == chosen


def test_small_proofs_run_at_the_same_time(repository):
    (repository.root / "tests" / "shards.toml").write_text(f'small = ["first", "second"]\n{TABLE}')
    # Each waits until the other one has begun.
    meeting = "import time\nend = time.time() + 60\nwhile len(open('build/ran').read().split()) < 2:\n"
    for name in ("first", "second"):
        repository.write(f"build/{name}", f"{meeting}    assert time.time() < end")

    assert repository.run("proofs").returncode == 0
