"""The table of shards covers every test, and names only tests, needs and paths that exist."""

import subprocess
import sys
from collections import Counter

import pytest

from tests.runner.table import ROOT, SHARDS, TABLE, git, names, owners
from tests.support.harness import needs

PROOFS = [shard for shard in SHARDS if shard.tier == "proofs"]
pytestmark = [needs("git"), pytest.mark.skipif(not (ROOT / ".git").exists(), reason="this is no clone")]


@pytest.fixture(scope="module")
def every_test():
    """Each test by its id. The table takes unit tests by whole files, which spares importing them again."""
    command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet", "--ignore=tests/unit", "tests"]
    listed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert listed.returncode == 0, listed.stdout
    files = [*ROOT.glob("tests/unit/**/test_*.py"), *ROOT.glob("clients/node/test/*.test.js")]
    ids = [line for line in listed.stdout.splitlines() if "::" in line]
    return ids + [file.relative_to(ROOT).as_posix() for file in files]


def test_each_test_is_in_one_shard_and_each_entry_has_a_test(every_test):
    owned = {test: [shard.name for shard in owners(test)] for test in every_test}

    assert {test: shards for test, shards in owned.items() if len(shards) != 1} == {}
    idle = [
        (shard.name, entry)
        for shard in SHARDS
        for entry in shard.tests
        if not any(names(entry, test) and owned[test] == [shard.name] for test in every_test)
    ]
    assert idle == []
    repeated = [entry for shard in SHARDS for entry in shard.repeats if entry.startswith("tests/")]
    assert [entry for entry in repeated if not any(names(entry, test) for test in every_test)] == []


def test_shards_have_unique_names_and_known_needs():
    assert [name for name, count in Counter(shard.name for shard in SHARDS).items() if count > 1] == []
    assert {need for shard in SHARDS for need in shard.needs} == TABLE["needs"].keys()


def test_each_proof_guards_paths_that_exist():
    guards = {guard for shard in PROOFS for guard in shard.guards}
    pathspecs = {path.removeprefix(":!") for guard in guards for path in TABLE["paths"].get(guard, [guard])}

    assert [shard.name for shard in PROOFS if not shard.guards] == []
    assert TABLE["paths"].keys() <= guards
    assert [path for path in pathspecs if not git("ls-files", "--", path)] == []


def test_each_proof_that_loads_several_hosts_guards_its_applications_and_their_clients():
    sources = {"tests/applications/sender.js", "clients/node/src/index.ts", "messaging/client/__init__.py"}
    loading = [shard for shard in PROOFS if "tests/system/hosts/test_hosts.py" in shard.paths]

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
        ("tests/unit/test_naming.py", False),
        ("clients/node/src/index.ts", False),
    ],
)
def test_ci_runs_the_upgrade_and_roll_shards_only_for_files_that_can_affect_a_broker(file, reaches_brokers):
    gated = [shard for shard in PROOFS if shard.gate and shard.name in {"upgrade", "roll"}]

    assert [file in shard.files("ls-files") for shard in gated] == [reaches_brokers] * 2
