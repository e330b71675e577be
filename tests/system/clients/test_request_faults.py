"""Whichever request fails, a client goes on or says that it cannot. It needs no platform."""

import pytest

from tests.support import harness, seeds
from tests.support.request_faults import runs

pytestmark = harness.needs("node", "npm")


@pytest.mark.parametrize("seed", seeds.chosen(1))
def test_clients_go_on_or_say_that_they_cannot_after_each_fault_of_each_request(seed, tmp_path):
    with (tmp_path / "clients.log").open("w") as log:
        results = runs.run(runs.LIMITS + runs.matrix(runs.CLIENTS, seed, log), log)

    runs.check(results, seed)
