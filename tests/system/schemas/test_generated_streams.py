"""Generated schemas from the catalogue to the web page."""

import pytest

from tests.schema_cases import end_to_end
from tests.schema_cases.cases import NEEDS_JAVA, cases
from tests.support import seeds

pytestmark = NEEDS_JAVA


@pytest.mark.parametrize("seed", seeds.chosen(2))
def test_commands_and_page_show_what_java_wrote_before_and_after_a_change(platform, tmp_path, seed):
    brokers = f"localhost:{platform.port(9092)}"
    registry = f"http://localhost:{platform.port(8081)}"

    end_to_end.check(tmp_path, brokers, registry, cases(seed=seed, count=3))
