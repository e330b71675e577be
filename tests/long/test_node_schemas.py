"""The Node.js client on many more generated schemas. Needs node, npm and Java; takes a few minutes."""

import pytest

from tests.platform.test_node_schemas import check
from tests.schema_cases.cases import NEEDS_JAVA, cases
from tests.support import harness

pytestmark = [harness.needs("node", "npm"), NEEDS_JAVA]


@pytest.mark.timeout(900)
@pytest.mark.parametrize("seed", range(2, 7))
def test_values_are_those_of_java(seed):
    check(cases(seed=seed, count=1000))
