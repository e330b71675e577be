"""No payload exhausts the bridge's time or memory. Each case runs in its own process, which can be killed."""

import json
import subprocess
import sys

import pytest

from tests.support import harness
from tests.support.costly_payloads import CASES


@pytest.mark.parametrize("case", CASES)
def test_converting_a_costly_payload_ends_soon_and_in_little_memory(case):
    command = [sys.executable, "-m", "tests.support.costly_payloads", case]

    run = subprocess.run(command, cwd=harness.ROOT, stdout=subprocess.PIPE, check=True, timeout=90)

    taken = json.loads(run.stdout)
    assert taken["seconds"] < 6, taken
    assert taken["mebibytes"] < 45, taken
