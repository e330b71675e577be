"""The command line and the web page on thousands of generated schemas, and 60 of them end to end.

Needs Java, Maven and Docker.
"""

import uuid

import pytest

from tests.schema_cases import end_to_end, tools
from tests.schema_cases.cases import NEEDS_JAVA, cases
from tests.support import harness

pytestmark = NEEDS_JAVA


@pytest.mark.parametrize("seed", range(100, 110))
def test_generated_values(seed):
    for case in cases(seed=seed, count=500):
        for check in tools.CHECKS:
            check(case)


def test_generated_streams_from_the_catalogue_to_the_page(tmp_path):
    platform = harness.new_workspace(tmp_path / "platform", f"t{uuid.uuid4().hex[:6]}")
    try:
        platform.up("--skip-preview")
        brokers, registry = f"localhost:{platform.port(9092)}", f"http://localhost:{platform.port(8081)}"
        end_to_end.check(tmp_path, brokers, registry, cases(seed=110, count=60))
    finally:
        platform.remove()
