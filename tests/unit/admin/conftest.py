"""Fixtures for tests that read a cluster."""

import pytest

from tests.fakes.kafka_reader import FakeKafka


@pytest.fixture
def kafka():
    return FakeKafka()
