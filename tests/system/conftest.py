"""Fixtures for tests on real containers: one development platform for a run, and production for a file.

The tests run in source order. Those that change a running platform build on each other: a change takes long.
"""

from pathlib import Path

import pytest

from tests.runner import table
from tests.support import backups, cluster, harness, package
from tests.support.elsewhere import prepared
from tests.support.harness import CONTAINERS
from tests.support.traffic import Traffic

LAST = "test_story.py"
"""The file that destroys the development platform."""
FAILED = pytest.StashKey[str]()
"""The last test that has failed."""


def pytest_collection_modifyitems(items):
    """Sorts the system tests by file name and line, within the positions that they have in the run."""

    def position(item):
        is_late = item.get_closest_marker("afterwards") is not None
        return item.path.name == LAST, item.path.name, is_late, item.reportinfo()[1] or 0, item.name

    places = [place for place, item in enumerate(items) if Path(__file__).parent in item.path.parents]
    for place, item in zip(places, sorted((items[place] for place in places), key=position), strict=True):
        items[place] = item
        if _shares_a_fixture(item):
            item.add_marker(pytest.mark.hands_over)
        if item.get_closest_marker("timeout") is None:
            is_proof = any(shard.is_proof for shard in table.owners(item.nodeid))
            item.add_marker(pytest.mark.timeout(1800 if is_proof else 900))


def _shares_a_fixture(item):
    """Whether a test uses a fixture of ours that outlives it, such as a server that it may restart."""
    fixtures = [definitions[-1] for definitions in item._fixtureinfo.name2fixturedefs.values()]
    return any(fixture.scope != "function" and fixture.baseid for fixture in fixtures)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    """Records which test failed, so that later tests can name it."""
    report = yield
    if report.failed:
        item.session.stash[FAILED] = item.name
    return report


@pytest.fixture(scope="session")
def made(tmp_path_factory):
    """The platform. It is deployed on first use, and always removed at the end."""
    with harness.new_workspace(tmp_path_factory.mktemp("platform")) as workspace:
        workspace.up()
        # The policies have checked the first run. They would take a sixth of the time of each later one.
        workspace.environment["PULUMI_OPTION_POLICY_PACK"] = ""
        yield workspace


@pytest.fixture
def platform(made, request):
    """The platform as the previous test left it. Fails at once if one of its containers is not running."""
    running = {
        container.name
        for container in harness.client().containers.list(filters={"name": f"^/{made.instance}-"})
    }
    gone = {made.name(name) for name in CONTAINERS} - running
    assert not gone, f"{', '.join(sorted(gone))}: gone since {request.session.stash.get(FAILED, 'the start')}"
    return made


@pytest.fixture
def kafka(platform, tmp_path):
    """Topics of one test, and their backups."""
    own = backups.Kafka(f"localhost:{platform.port(9092)}", tmp_path)
    yield own
    if own.names:
        own.delete(*own.names)


@pytest.fixture(scope="session")
def installed(tmp_path_factory):
    """A virtual environment with the package, installed from its wheel."""
    folder = tmp_path_factory.mktemp("installed")
    return package.environment(folder / "environment", package.wheel(folder))


@pytest.fixture
def elsewhere(tmp_path):
    """An existing cluster with data, and a project that deploys to it."""
    with prepared(tmp_path) as existing:
        yield existing


@pytest.fixture(scope="module")
def production(tmp_path_factory, request):
    """A production platform that the tests of one file share. It is lean if the file sets `IS_LEAN`."""
    is_lean = getattr(request.module, "IS_LEAN", False)
    with cluster.deployed(tmp_path_factory.mktemp("production"), lean=is_lean) as workspace:
        yield workspace


@pytest.fixture(scope="module")
def traffic(production):
    """A producer and a consumer that never stop."""
    with Traffic(production, cluster.bootstrap(production), list(cluster.BROKERS)) as running:
        yield running
