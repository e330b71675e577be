"""The table of shards covers every test, and names only tests, needs and paths that exist."""

import subprocess
import sys
from collections import Counter

import pytest

from tests.runner.summary import MOST_MINUTES
from tests.runner.table import ROOT, SHARDS, TABLE, git, names, owners
from tests.support.harness import needs

TEST_FILES = (":(glob)tests/**/test_*.py", "clients/node/test/*.test.js")
PROOFS = [shard for shard in SHARDS if shard.tier == "proofs"]
pytestmark = [needs("git"), pytest.mark.skipif(not (ROOT / ".git").exists(), reason="this is no clone")]


def listed(*pathspecs):
    names = git("ls-files", "--cached", "--others", "--exclude-standard", "--", *pathspecs).splitlines()
    return {name for name in names if (ROOT / name).exists()}


@pytest.fixture(scope="module")
def every_test():
    """Each test by its id. To save time, a unit file that the table does not split stands for its tests."""
    split = {entry.partition("::")[0] for shard in SHARDS for entry in shard.tests if "::" in entry}
    files = listed(*TEST_FILES)
    collected = {file for file in files if file in split or file.startswith("tests/system/")}
    command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet", *sorted(collected)]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout
    return [line for line in done.stdout.splitlines() if "::" in line] + sorted(files - collected)


def test_each_test_is_in_one_shard_and_each_entry_has_a_test(every_test):
    owned = {test: [shard.name for shard in owners(test)] for test in every_test}

    assert {test: shards for test, shards in owned.items() if len(shards) != 1} == {}, "see tests/shards.toml"
    idle = [
        (shard.name, entry)
        for shard in SHARDS
        for entry in shard.tests
        if not any(names(entry, test) and owned[test] == [shard.name] for test in every_test)
    ]
    assert idle == []
    repeated = [entry for shard in SHARDS for entry in shard.repeats if entry.startswith("tests/")]
    assert [entry for entry in repeated if not any(names(entry, test) for test in every_test)] == []


def test_each_test_file_is_in_a_shard():
    named = {path for shard in SHARDS for path in shard.paths}
    forgotten = [file for file in listed(*TEST_FILES) if file not in named and not owners(file)]

    assert not forgotten, f"in tests/shards.toml, add to a shard's tests: {forgotten}"


def test_the_proofs_have_all_their_fixtures():
    """No other test of CI would notice: most proofs do not run there."""
    files = sorted({path for shard in SHARDS if shard.is_proof for path in shard.paths})
    command = [sys.executable, "-m", "pytest", "--setup-plan", "--quiet", *files]

    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)

    assert done.returncode == 0, done.stdout[-5000:]


def test_shards_have_unique_names_and_known_needs():
    used = Counter(shard.name for shard in SHARDS)

    assert [name for name, count in used.items() if count > 1] == []
    assert {*TABLE["small"]} <= {shard.name for shard in PROOFS}
    assert {need for shard in SHARDS for need in shard.needs} == TABLE["needs"].keys()


def test_each_proof_guards_paths_that_exist():
    guards = {guard for shard in PROOFS for guard in shard.guards} | {"common", "source"}
    pathspecs = {path.removeprefix(":!") for guard in guards for path in TABLE["paths"].get(guard, [guard])}

    assert [shard.name for shard in PROOFS if not shard.guards] == []
    assert TABLE["paths"].keys() <= guards
    assert [path for path in pathspecs if not git("ls-files", "--", path)] == []


def test_each_source_file_has_a_guard_of_its_own_or_is_listed_as_needing_none():
    guards = {guard for shard in PROOFS for guard in shard.guards} - {"product"} | {"common"}
    guarded = {file for guard in guards for file in listed(*TABLE["paths"].get(guard, [guard]))}
    exempt = {path: listed(path) for paths in TABLE["unguarded"].values() for path in paths}

    # Only code that git tracks: people keep logs, certificates and scratch scripts in their checkouts.
    tracked = git("ls-files", "--", *TABLE["paths"]["source"]).splitlines()
    code = {
        file for file in tracked if file.endswith((".py", ".ts", ".js", ".sh")) and (ROOT / file).exists()
    }
    forgotten = code.difference(guarded, *exempt.values())

    assert not forgotten, (
        f"in tests/shards.toml, add to a proof's guards or to [unguarded]: {sorted(forgotten)}"
    )
    assert [path for path, files in exempt.items() if not files or files & guarded] == []
    assert guards & {".", "components", "messaging", "source"} == set(), "these would cover any new module"


@pytest.mark.parametrize(
    ("module", "shards"),
    [
        ("messaging/admin/alter/topic_setting.py", {"restore", "backup", "histories"}),
        ("messaging/admin/alter/groups.py", {"restore", "backup", "histories"}),
        ("components/dynamic/secret_files.py", {"security", "securing"}),
        ("messaging/conventions/naming.py", {"releases", "production", "restore", "hosts-loss"}),
    ],
)
def test_proofs_guard_the_modules_of_other_folders_that_they_rely_on(module, shards):
    assert {
        shard.name for shard in PROOFS if shard.name in shards and module in shard.files("ls-files")
    } == shards


def test_each_shard_has_minutes_within_the_limit_of_its_tier():
    assert [shard.name for shard in SHARDS if not shard.minutes] == []
    assert sum(shard.minutes for shard in SHARDS if shard.tier == "test") <= 3
    assert [shard.name for shard in PROOFS if shard.minutes > MOST_MINUTES] == []


def test_a_release_takes_two_hours_and_has_the_proofs_of_the_gate():
    release = [shard for shard in PROOFS if shard.is_for_release]

    assert sorted(shard.name for shard in release) == sorted(TABLE["release"])
    assert sum(shard.minutes / 2 if shard.is_small else shard.minutes for shard in release) <= 120
    assert [shard.name for shard in PROOFS if shard.gate and shard not in release] == []


def test_ci_runs_every_test_that_needs_no_containers():
    without_containers = [
        shard for shard in SHARDS if not all(path.startswith("tests/system") for path in shard.paths)
    ]

    assert [shard.name for shard in without_containers if shard.is_proof and not shard.gate] == []


def test_the_releases_proof_that_loads_several_hosts_guards_its_applications_and_their_clients():
    sources = {"tests/applications/sender.js", "clients/node/src/index.ts", "messaging/client/__init__.py"}
    loading = [
        shard
        for shard in PROOFS
        if shard.is_for_release and "tests/system/hosts/test_hosts.py" in shard.paths
    ]

    assert loading
    assert [shard.name for shard in loading if not sources <= shard.files("ls-files")] == []


@pytest.mark.parametrize(
    ("file", "reaches_brokers"),
    [
        ("messaging/security/certificates.py", True),
        ("monitoring/agent.yaml", True),
        ("requirements.lock", True),
        ("tests/support/cluster.py", True),
        ("README.md", False),
        ("docs/platform.svg", False),
        ("tests/unit/conventions/test_naming.py", False),
        ("clients/node/src/index.ts", False),
    ],
)
def test_ci_runs_the_upgrade_and_roll_shards_only_for_files_that_can_affect_a_broker(file, reaches_brokers):
    gated = [shard for shard in PROOFS if shard.gate and shard.name in {"upgrade", "roll"}]

    assert [file in shard.files("ls-files") for shard in gated] == [reaches_brokers] * 2
