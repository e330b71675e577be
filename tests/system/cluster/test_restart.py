"""`messaging restart` on production under load."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from messaging.cluster.leadership import misplaced_leaders
from messaging.kafka import cluster as kafka
from tests.support import cluster, harness
from tests.support.cluster import BROKERS
from tests.support.traffic import Traffic

pytestmark = pytest.mark.timeout(1500)


@pytest.fixture(scope="module")
def production(tmp_path_factory):
    with cluster.deployed(tmp_path_factory.mktemp("restart"), lean=True) as workspace:
        yield workspace


@pytest.fixture(scope="module")
def traffic(production):
    with Traffic(production, cluster.bootstrap(production), list(BROKERS), rate=50) as traffic:
        yield traffic


def restart(production, *arguments, check=True):
    return production.command("messaging", "restart", *arguments, "--stack", "prod", check=check, timeout=900)


def starts(production):
    return {production.container(name).attrs["State"]["StartedAt"] for name in BROKERS}


def test_restarting_all_nodes_loses_nothing_and_leaves_leaders_even(production, traffic):
    before = starts(production)
    planned = restart(production, "--dry-run", "-o", "json").json()
    assert starts(production) == before

    with traffic.stretch() as stretch:
        done = restart(production, "-o", "json").json()

    cluster.assert_unnoticed(stretch, nodes=3)
    assert sorted(done["restarted"]) == sorted(planned["restarted"]) == [*map(production.name, BROKERS)]
    assert not starts(production) & before
    address = cluster.broker(production, 1)
    harness.wait_for(
        lambda: not misplaced_leaders(kafka.read_view(address).partitions, {1, 2, 3}), "leaders", 10
    )
    production.pulumi("preview", "--expect-no-changes")


def test_two_restarts_at_once_stop_one_node_at_a_time(production, traffic):
    before = starts(production)

    with traffic.stretch() as stretch, ThreadPoolExecutor() as pool:
        list(pool.map(lambda name: restart(production, production.name(name)), BROKERS[:2]))

    cluster.assert_unnoticed(stretch, nodes=2)
    assert len(starts(production) & before) == 1
    assert not [name for name in production.remains() if name.endswith("lock")]


def test_a_restart_is_refused_while_another_broker_is_down(production):
    before = starts(production)
    first = production.name("kafka-1")
    production.container("kafka-3").stop(timeout=60)
    try:
        single = restart(production, first, check=False)
        every = restart(production, check=False)
        unknown = restart(production, "kafka-9", check=False)

        assert (single.code, every.code, unknown.code) == (1, 1, 1)
        assert f"messaging restart {first} --stack prod" in single.text
        assert production.name("kafka-3") in every.text
        assert first in unknown.text
        assert starts(production) == before
    finally:
        production.container("kafka-3").start()
