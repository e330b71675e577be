"""One generated history; tests/long/test_histories.py runs many longer ones."""

import pytest

from tests.platform import histories

pytestmark = pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated")  # kafka-python's


def test_every_group_sees_what_the_model_says(platform, tmp_path):
    histories.run(*histories.addresses(platform), tmp_path, seed=10, steps=histories.QUICK)
