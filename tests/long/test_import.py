"""Generated clusters are imported, edited and given back: more names and seeds. Takes minutes a seed."""

import pytest

from tests.platform.conftest import made  # noqa: F401 - a fixture
from tests.support import found_cluster, importing


@pytest.mark.parametrize("seed", range(2, 7))
def test_generated_clusters_are_taken_over_edited_and_given_back(made, tmp_path, seed):  # noqa: F811
    names = (*found_cluster.MORE_NAMES, *found_cluster.PULUMI_MARKERS)

    importing.prove(made, tmp_path, seed=seed, count=100, more_names=names)
