"""Fixtures for one shared development platform, which the last test destroys."""

import uuid
from pathlib import Path

import pytest

from tests.support import backups, cluster, harness, package
from tests.support.elsewhere import prepared
from tests.support.harness import CONTAINERS

FAILED = pytest.StashKey[str]()
"""The last test that has failed."""


def pytest_collection_modifyitems(items):
    """Runs the tests in source order. test_story.py runs last, because it destroys the platform."""
    cluster.put_in_order(items, Path(__file__).parent, seconds=900, last="test_story.py")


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
    workspace = harness.new_workspace(tmp_path_factory.mktemp("platform"), f"t{uuid.uuid4().hex[:6]}")
    try:
        workspace.up()
        # The policies have checked the first run. They would take a sixth of the time of each later one.
        workspace.environment["PULUMI_OPTION_POLICY_PACK"] = ""
        yield workspace
    finally:
        workspace.remove()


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
