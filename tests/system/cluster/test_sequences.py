"""Seeded sequences of half failures, after which an operator does only what `health` advises.

Each loses, changes and reorders nothing in Kafka, in two groups and in the backup, and `health` does not say
healthy while a client stands still. build/sequences has a line of figures for each, and the logs of failures.
"""

from contextlib import closing

import pytest

from tests.support import harness, seeds
from tests.support.sequences import drawing, series

pytestmark = [harness.needs(*series.NEEDS, root=True), pytest.mark.timeout(series.TIMEOUT_SECONDS)]


@pytest.fixture(scope="module")
def on_one_host(tmp_path_factory):
    with closing(series.Series(tmp_path_factory, hosts=1)) as sequences:
        yield sequences


@pytest.mark.parametrize("seed", seeds.chosen(*drawing.FIXED_SEEDS))
def test_a_sequence_of_faults_loses_nothing_and_the_advice_of_health_ends_it(on_one_host, seed):
    assert on_one_host.run(seed) == []
