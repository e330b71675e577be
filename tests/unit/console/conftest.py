"""Fixtures for tests that read a cluster."""

import pytest
from flask import Flask
from jinja2 import FileSystemBytecodeCache

from messaging.admin import ledger
from tests.fakes.kafka_reader import FakeKafka


@pytest.fixture
def kafka():
    return FakeKafka()


@pytest.fixture(autouse=True)
def ledgers(monkeypatch):
    """What was replayed or dismissed, by partition of a queue."""
    recorded = {}

    def read(_cluster, _queue, starts, **_):
        return ledger.QueueLedger(
            "id", {key: recorded.get(key, ledger.Ledger(low)) for key, low in starts.items()}
        )

    monkeypatch.setattr(ledger, "read", read)
    return recorded


@pytest.fixture(autouse=True)
def compile_templates_once(monkeypatch, tmp_path_factory):
    """Each test makes an application of its own, which would compile all its templates again."""
    folder = tmp_path_factory.getbasetemp() / "templates"
    folder.mkdir(exist_ok=True)
    monkeypatch.setattr(Flask, "jinja_options", {"bytecode_cache": FileSystemBytecodeCache(folder)})
