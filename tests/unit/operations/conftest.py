"""A fake Docker engine."""

import pytest

from tests.fakes.docker_containers import Engine


@pytest.fixture
def engine():
    return Engine()
