"""Generated histories of writes, replays, backups and restores, also throttled and incomplete ones."""

import pytest

from tests.support import seeds
from tests.system.backup import histories

pytestmark = pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated")  # kafka-python's


@pytest.mark.timeout(1800)
@pytest.mark.parametrize("seed", seeds.chosen(1, 2, 3, 10, 58271))
def test_every_group_sees_what_the_model_says(platform, tmp_path, seed):
    histories.run(platform, tmp_path, seed=seed, steps=histories.STEPS, rounds=3)
