"""What `messaging apply` refuses, and how it fits topics to a cluster."""

import socket

import pytest

from messaging.components.plan.listeners import listeners
from messaging.config.security import DONE, MTLS, PLAIN, SCRAM, SWITCH, Security
from messaging.errors import CommandError
from messaging.operations.applying import ownership, run, topics
from messaging.operations.catalogue_contents import WantedTopic
from messaging.stack.connection import ClusterAccess
from tests.support import versioned_catalogue


@pytest.fixture
def access():
    """The address of a broker that does not listen."""
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        brokers = f"127.0.0.1:{unused.getsockname()[1]}"
        yield ClusterAccess(name=brokers, brokers=brokers, registry=f"http://{brokers}")


@pytest.fixture
def folder(tmp_path):
    versioned_catalogue.write(tmp_path / "schemas", "a", "x", suffixes=["avsc"], record=False)
    return tmp_path / "schemas"


@pytest.mark.parametrize(("profile", "step"), [("", PLAIN), (SCRAM, SWITCH), (SCRAM, DONE), (MTLS, DONE)])
def test_a_stacks_broker_is_recognised_with_each_profile(profile, step):
    planned = listeners(Security(profile=profile, step=step, authorities=(), users={}))

    assert ownership.are_of_a_stack(",".join(f"{each.name}://{each.host}:{each.port}" for each in planned))


def test_the_usual_listeners_of_a_compose_file_are_no_stacks():
    assert not ownership.are_of_a_stack("INTERNAL://:29092,EXTERNAL://0.0.0.0:9092,CONTROLLER://:9093")


@pytest.mark.parametrize(
    "config",
    ["kafka: {brokers: 'other:1,localhost:PORT'}", "schemaRegistry: {url: 'http://localhost:PORT/'}"],
)
def test_an_existing_cluster_that_a_stack_of_the_project_names_is_refused(access, folder, config):
    config = config.replace("PORT", access.brokers.partition(":")[2])
    (folder.parent / "Pulumi.yaml").write_text("name: messaging")
    (folder.parent / "Pulumi.prod.yaml").write_text(f"config:\n  messaging:{config}")

    with pytest.raises(CommandError, match=r"Pulumi\.prod\.yaml"):
        run.apply(access, folder, "dev", wait_seconds=0, dry_run=False)


def test_a_broker_that_never_starts_ends_the_wait(access, folder):
    with pytest.raises(CommandError, match=f"{access.brokers}.*--wait"):
        run.apply(access, folder, "dev", wait_seconds=0, dry_run=False)


def test_a_registry_is_foreign_if_the_cluster_has_neither_its_store_nor_its_streams(access):
    for own in (["_schemas"], ["orders"]):
        ownership.refuse_foreign_registry(access, own, ["orders-value"])
    with pytest.raises(CommandError, match="another cluster"):
        ownership.refuse_foreign_registry(access, ["other"], ["orders-value"])


def test_replicas_and_the_replicas_that_a_write_needs_fit_the_brokers():
    wanted = WantedTopic(partitions=6, replicas=3, config={"min.insync.replicas": "2"})

    assert topics.fitted(wanted, 1) == WantedTopic(
        partitions=6, replicas=1, config={"min.insync.replicas": "1"}
    )
    assert topics.fitted(wanted, 5) == wanted


def test_only_another_value_differs_and_not_kafkas_spelling():
    config = {"cleanup.policy": "compact, delete", "min.cleanable.dirty.ratio": "1", "retention.ms": "5"}
    actual = {"cleanup.policy": "compact,delete", "min.cleanable.dirty.ratio": "1.0", "retention.ms": "6"}

    found = topics.differences(WantedTopic(partitions=1, replicas=None, config=config), 1, actual)

    assert [*found] == ["retention.ms=6 instead of 5"]
