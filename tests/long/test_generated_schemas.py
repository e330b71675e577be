"""Many more generated schemas and values than `make test` has time for. Needs Java and Maven."""

import pytest

from tests.schema_cases import python_leg
from tests.schema_cases.cases import NEEDS_JAVA, cases, changes

pytestmark = [NEEDS_JAVA, pytest.mark.timeout(600)]


@pytest.mark.parametrize("seed", range(2, 12))
def test_the_catalogue_and_the_python_client_agree_with_java(seed):
    for change in changes(seed, 1510):
        python_leg.check_catalogue(change)
    for case in cases(seed, 1000):
        python_leg.check_client(case)
