"""One generated history; tests/long/test_histories.py runs many longer ones."""

from tests.platform import histories


def test_every_group_sees_what_the_model_says(platform, tmp_path):
    histories.run(*histories.addresses(platform), tmp_path, seed=10, steps=histories.QUICK)
