"""Long generated histories with all steps, also throttled and incomplete backups.

Takes Docker, 2 GB of memory and half an hour. `HISTORY_SEEDS="7 8"` chooses other histories.
"""

import os
import uuid

import pytest

from tests.platform import histories
from tests.support import harness

pytestmark = pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated")  # kafka-python's
SEEDS = [int(seed) for seed in os.environ.get("HISTORY_SEEDS", "").split()] or range(1, 11)


@pytest.fixture(scope="module")
def development(tmp_path_factory):
    workspace = harness.new_workspace(tmp_path_factory.mktemp("histories"), f"h{uuid.uuid4().hex[:6]}")
    try:
        workspace.up("--skip-preview")
        yield workspace
    finally:
        workspace.remove()


@pytest.mark.parametrize("seed", SEEDS)
def test_every_group_sees_what_the_model_says(development, tmp_path, seed):
    histories.run(*histories.addresses(development), tmp_path, seed=seed, steps=histories.ALL, rounds=3)
