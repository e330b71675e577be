"""A few generated schemas from the catalogue to the web page; tests/long/test_generated_tools.py has more."""

from tests.schema_cases import end_to_end
from tests.schema_cases.cases import NEEDS_JAVA, cases

pytestmark = NEEDS_JAVA


def test_commands_and_page_show_what_java_wrote_before_and_after_a_change(platform, tmp_path):
    brokers, registry = f"localhost:{platform.port(9092)}", f"http://localhost:{platform.port(8081)}"

    end_to_end.check(tmp_path, brokers, registry, cases(seed=2, count=3))
