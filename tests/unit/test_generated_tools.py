"""The command line and the web page read and write the generated schemas and values as Java's Avro does."""

import pytest

from tests.schema_cases import tools
from tests.schema_cases.cases import NEEDS_JAVA, cases

pytestmark = [NEEDS_JAVA, pytest.mark.timeout(300)]


@pytest.mark.parametrize("check", tools.CHECKS)
def test_generated_values(check):
    for case in cases(seed=1, count=100):
        check(case)
