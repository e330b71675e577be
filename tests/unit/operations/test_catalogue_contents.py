"""What `create-iot-topics` and `register-iot-schemas` provide if no stack is deployed."""

import json

import pytest

from messaging.errors import CommandError
from messaging.operations.catalogue_contents import find
from messaging.stack import Stack

SIZES = {
    "dev": {"partitions": 2, "retention": "1d"},
    "prod": {"partitions": 6, "retention": "1d", "replicas": 3},
}
ORDER = {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "string"}]}


@pytest.fixture(autouse=True)
def application(tmp_path, monkeypatch):
    """A folder with a catalogue, and no Pulumi project."""
    entry = {"owner": "shop", "purpose": "Orders.", "value": "order.avsc", "environments": SIZES}
    entry |= {"key": "string", "volume": "low", "compatibility": "BACKWARD"}
    (tmp_path / "schemas").mkdir()
    (tmp_path / "schemas/streams.yaml").write_text(json.dumps({"streams": {"orders": entry}}))
    (tmp_path / "schemas/order.avsc").write_text(json.dumps(ORDER))
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(Stack, "all_resources", ())  # reading the state would start Pulumi's CLI


@pytest.fixture
def undeployed(tmp_path):
    (tmp_path / "Pulumi.yaml").write_text("name: messaging")
    (tmp_path / "Pulumi.test.yaml").write_text("config: {'messaging:environment': prod}")


def test_a_cluster_by_address_gets_the_catalogue_with_its_own_default_replicas():
    contents = find("dev", "", is_by_address=True)

    orders = contents.topics["orders"]
    assert (orders.partitions, orders.replicas, orders.config["retention.ms"]) == (2, None, "86400000")
    assert "min.insync.replicas" not in orders.config
    assert "orders.dlq" in contents.topics
    assert [subject.name for subject in contents.subjects] == ["orders-value"]


@pytest.mark.usefixtures("undeployed")
def test_an_undeployed_stack_gives_the_sizes_of_its_environment():
    orders = find("test", "", is_by_address=True).topics["orders"]

    assert (orders.partitions, orders.replicas) == (6, 3)


@pytest.mark.usefixtures("undeployed")
def test_the_cluster_of_an_undeployed_stack_is_left_to_pulumi():
    with pytest.raises(CommandError, match="pulumi up --stack test"):
        find("test", "", is_by_address=False)


def test_a_stack_that_the_catalogue_does_not_know_is_refused():
    with pytest.raises(CommandError, match="dev, prod"):
        find("staging", "", is_by_address=True)
