"""Production while its Docker engine is stopped, crashes, or is lost with the whole host, under traffic.

The engine is one of the tests' own: nobody else's containers notice. Takes root, Docker's daemon, 12 GB of
memory and of disk, and half an hour.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.support import cluster, harness, machines
from tests.support.cluster import BROKERS, assert_nothing_lost, is_healthy
from tests.support.machines import Machine

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from tests.support.harness import Workspace
    from tests.support.traffic import Traffic

pytestmark = [
    harness.needs("dockerd", "unshare", "nsenter", "ip", root=True),
    # Docker's client leaves a socket open for which no engine listened.
    pytest.mark.filterwarnings("ignore:Exception ignored in.*socket:pytest.PytestUnraisableExceptionWarning"),
]
BACK_SECONDS = 240
"""In which everything must be healthy again; brokers that were killed look through their logs first."""


def wait_until_back(workspace: Workspace) -> None:
    harness.wait_for(lambda: is_healthy(workspace), "everything healthy again", BACK_SECONDS, pause=1)
    workspace.pulumi("preview", "--expect-no-changes")


@pytest.fixture(scope="module")
def engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machine]:
    with machines.in_place_of_this(tmp_path_factory.mktemp("engine")) as engine:
        yield engine


@pytest.fixture(scope="module")
def production(engine: Machine, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Workspace]:
    """On that engine."""
    with cluster.deployed(tmp_path_factory.mktemp("production")) as workspace:
        yield workspace


@pytest.mark.parametrize("end", [Machine.stop, Machine.lose_host])
def test_an_engine_that_ends_brings_everything_back_when_it_starts(
    engine: Machine, production: Workspace, traffic: Traffic, end: Callable[[Machine], None]
) -> None:
    with traffic.stretch(settle=BACK_SECONDS) as stretch:
        end(engine)
        engine.start()
        wait_until_back(production)

    assert_nothing_lost(stretch, outage=True)


def test_after_a_crash_of_the_engine_everything_starts_when_it_is_told_to(
    engine: Machine, production: Workspace, traffic: Traffic
) -> None:
    with traffic.stretch(settle=BACK_SECONDS) as stretch:
        engine.kill()
        engine.start()
        production.command("messaging", "start", "--stack", "prod", timeout=BACK_SECONDS)
        wait_until_back(production)

    assert_nothing_lost(stretch, outage=True)


def test_with_live_restore_a_crashed_engine_ends_no_container(
    engine: Machine, production: Workspace, traffic: Traffic
) -> None:
    engine.stop()
    engine.start("--live-restore")
    wait_until_back(production)
    before = [production.container(name).attrs["State"]["Pid"] for name in BROKERS]
    with traffic.stretch(settle=BACK_SECONDS) as stretch:
        engine.kill()
        engine.start("--live-restore")
        wait_until_back(production)

    assert_nothing_lost(stretch)
    assert [production.container(name).attrs["State"]["Pid"] for name in BROKERS] == before
