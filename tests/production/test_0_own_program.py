"""The promise of production in a user's own program. It runs first: two clusters need too much memory."""

import pytest

from tests.support import cluster, harness, programs
from tests.support.traffic import Traffic


@pytest.mark.timeout(1500)
def test_three_brokers_of_a_kafka_platform_roll_under_load(tmp_path):
    program = (programs.SOURCES / "three_brokers.py").read_text()
    shop = programs.project(
        tmp_path / "shop", harness.BIN.parent, program, stack="prod", PULUMI_CONFIG_PASSPHRASE="correct horse"
    )
    try:
        shop.up("--skip-preview", timeout=cluster.UP_SECONDS)
        before = cluster.ids(shop)
        shop.pulumi("config", "set", "requests", "600")

        with Traffic(shop, cluster.bootstrap(shop), list(cluster.BROKERS)) as load, load.stretch() as stretch:
            shop.up("--skip-preview", timeout=cluster.UP_SECONDS)

        cluster.assert_unnoticed(stretch, nodes=3)
        assert not set(cluster.ids(shop)) & set(before)
        harness.wait_for(lambda: cluster.is_healthy(shop), "a healthy cluster", 120, pause=1)
    finally:
        shop.remove()
