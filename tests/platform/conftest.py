"""What the tests of the development platform share: one platform, which their last one takes away."""

import uuid
from pathlib import Path

import pytest

from tests.support import harness, package

FOLDER = Path(__file__).parent
STORY = "test_story.py"
CONTAINERS = ("kafka-dev", "schema-registry-dev", "kafka-ui-dev")
LONGEST = ("test_clients.py", "test_security.py", "test_cli.py", "test_quickstart.py")
"""Files that begin first, so that no worker is left alone with one of them at the end."""
FAILED = pytest.StashKey[str]()
"""The last test that has failed."""


def pytest_itemcollected(item):
    """Gives the tests below this folder a timeout that a busy machine alone does not reach."""
    if item.get_closest_marker("timeout") is None:
        item.add_marker(pytest.mark.timeout(900))


def pytest_collection_modifyitems(items):
    """Puts the tests into the order of their files. The story goes last, for it ends with nothing."""
    places = [place for place, item in enumerate(items) if FOLDER in item.path.parents]
    ordered = sorted((items[place] for place in places), key=_position)
    for place, item in zip(places, ordered, strict=True):
        items[place] = item


def _position(item):
    name = item.path.name
    return name == STORY, name not in LONGEST, item.path.parent == FOLDER, name, item.reportinfo()[1] or 0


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
    workspace = harness.new_workspace(
        tmp_path_factory.mktemp("platform"),
        f"t{uuid.uuid4().hex[:6]}",
        # Asked in each run, they take a sixth of its time. Those of test_quickstart.py are judged.
        environment={"PULUMI_OPTION_POLICY_PACK": ""},
    )
    try:
        workspace.up("--skip-preview")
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


@pytest.fixture(scope="session")
def installed(tmp_path_factory):
    """A virtual environment with the package, installed from its wheel."""
    folder = tmp_path_factory.mktemp("installed")
    return package.environment(folder / "environment", package.wheel(folder))
