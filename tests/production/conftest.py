"""One production cluster for the whole folder. Its tests build on each other, in the order of the files.

It takes 12 GB of memory.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from tests.support import cluster

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.support.harness import Workspace


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Runs the tests in source order."""
    cluster.put_in_order(items, Path(__file__).parent, seconds=1800)


@pytest.fixture(scope="session")
def shared_production(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Workspace]:
    """Three brokers, a load balancer and two registries, brought up from nothing."""
    with cluster.deployed(tmp_path_factory.mktemp("production")) as workspace:
        yield workspace
