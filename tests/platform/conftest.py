"""What the tests of the development platform share: one platform, which their last one takes away."""

import uuid
from pathlib import Path

import pytest

from tests.support import backups, cluster, harness, package

CONTAINERS = ("kafka-dev", "schema-registry-dev", "kafka-ui-dev")
FAILED = pytest.StashKey[str]()
"""The last test that has failed."""


def pytest_collection_modifyitems(items):
    """File by file, and each in its order. The story goes last, for it ends with nothing."""
    cluster.put_in_order(items, Path(__file__).parent, seconds=900, last="test_story.py")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    """Notes which test failed, for those after it."""
    report = yield
    if report.failed:
        item.session.stash[FAILED] = item.name
    return report


@pytest.fixture(scope="session")
def made(tmp_path_factory):
    """The platform, made from nothing where it is first needed; gone at the end, whatever happens."""
    workspace = harness.new_workspace(tmp_path_factory.mktemp("platform"), f"t{uuid.uuid4().hex[:6]}")
    try:
        workspace.up()
        # The policies have judged the first run. Asked in each later one, they take a sixth of its time.
        workspace.environment["PULUMI_OPTION_POLICY_PACK"] = ""
        yield workspace
    finally:
        workspace.remove()


@pytest.fixture
def platform(made, request):
    """The platform as the test before has left it; if that broke it, this says so at once."""
    running = {one.name for one in harness.client().containers.list(filters={"name": f"^/{made.instance}-"})}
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
