"""Whichever request fails, a client goes on or says that it cannot. A proof has all scenarios."""

import pytest

from tests.support import harness, seeds
from tests.support.request_faults import faults, runs

pytestmark = harness.needs("node", "npm")


@pytest.mark.timeout(900)  # on a busy machine, the test's clock runs slowly
def test_clients_go_on_or_say_that_they_cannot_in_a_sample_of_faults(tmp_path):
    (seed, *_) = seeds.chosen(1)
    with (tmp_path / "clients.log").open("w") as log:
        floods = [scenario for scenario in runs.LIMITS if scenario.kind == "flood"]
        results = runs.run(floods + faults.sample(runs.matrix(runs.CLIENTS, seed, log), seed), log)

    runs.check(results, seed)
