"""A recovered cluster has another id, and a recovery leaves a program's other resources alone."""

import json
from dataclasses import replace
from types import SimpleNamespace

import pulumi
import pytest

from messaging.components import KafkaPlatform
from messaging.conventions import cluster_ids, tokens
from messaging.conventions.naming import Owner
from messaging.conventions.recovered import Recovered
from messaging.errors import MessagingError
from messaging.operations.recovery import addresses, first_state, planning
from messaging.operations.recovery.own_program import Program
from messaging.report.preview import Step
from messaging.stack import Stack
from messaging.stack.outline import Outline
from messaging.stack.recovery import RecoveryOptions
from tests.fakes.pulumi_stack import PulumiStack
from tests.unit.guards.saved import save

OWNER = Owner(project="shop", stack="dev", instance="shop")
SECOND = cluster_ids.successor(OWNER.cluster_id())
ENTRIES = {"shop": {"clusterId": SECOND}}


def test_each_recovery_has_another_valid_id_of_the_same_platform():
    ids = [
        OWNER.cluster_id(),
        SECOND,
        cluster_ids.successor(OWNER.cluster_id()),
        cluster_ids.successor(SECOND),
    ]

    assert len({*ids}) == len(ids)
    assert all(cluster_ids.FORM.fullmatch(each) and OWNER.has_had(each) for each in ids)
    assert not any(map(replace(OWNER, stack="prod").has_had, ids))


def test_a_copy_of_the_stacks_file_gives_another_stack_no_id():
    assert Recovered.find(ENTRIES, OWNER).cluster_id == SECOND
    assert Recovered.find(ENTRIES, replace(OWNER, stack="rehearsal")) is None


@pytest.mark.parametrize(("deployed", "configured"), [(ENTRIES, {}), ({}, ENTRIES)])
def test_a_file_and_a_state_from_both_sides_of_a_recovery_are_refused(
    recording_engine, configure, deployed, configured
):
    def update(entries):
        configure({"messaging:recovered": json.dumps(entries)})
        stack.up(lambda: KafkaPlatform("shop", environment="dev", images={"source": "registry"}))

    stack = PulumiStack()
    update(deployed)
    assert (f"CLUSTER_ID={SECOND}" in str(stack.state)) is bool(deployed)

    with pytest.raises(pulumi.RunError, match=SECOND):
        update(configured)
    assert not stack.operations


def resource(kind, name, parent=None, provider=None, **members):
    above = f"{parent['urn'].split('::')[2]}$" if parent else ""
    item = {"urn": f"urn:pulumi:dev::shop::{above}{kind}::{name}", "type": kind, "id": name}
    item |= {"custom": not kind.startswith(tokens.COMPONENT_PREFIX)}
    item |= {"parent": parent["urn"]} if parent else {}
    return item | ({"provider": f"{provider['urn']}::{provider['id']}"} if provider else {}) | members


PLATFORM = resource(tokens.KAFKA_PLATFORM, "shop")
HOST = resource(tokens.DOCKER_HOST, "shop-docker", PLATFORM)
DOCKER = resource(tokens.DOCKER_PROVIDER, "shop-engine", HOST, inputs={})
CLOUD = resource("pulumi:providers:cloud", "cloud", PLATFORM)
MACHINE = resource("cloud:index:Machine", "machine", PLATFORM, CLOUD, dependencies=[DOCKER["urn"]])
APPLICATION = resource(tokens.CONTAINER, "application", provider=DOCKER, inputs={"name": "application"})


class TestOwnProgram:
    @pytest.fixture
    def plan(self, project, store):
        def plan(*more, changes=(), running=(), applications=()):
            client = SimpleNamespace(containers=lambda **_: running, info=dict, networks=list)
            client.inspect_container = lambda _: running[0]
            hosts = SimpleNamespace(items=list, engines={"": SimpleNamespace(client=client, address="")})
            resources = [PLATFORM, HOST, DOCKER, CLOUD, MACHINE, APPLICATION, *more]
            program = Program(platforms=[stack], changes=changes, applications=dict(applications))
            exported = {"deployment": {"resources": resources}}
            return planning.make(
                stack, hosts, store, RecoveryOptions(), exported=exported, moment=None, program=program
            )

        (project.folder / "Pulumi.yaml").write_text("name: shop")
        stack = Stack(project.folder, "dev")
        stack.component = "shop"
        config = {"environment": "dev", "instance": "shop"}
        stack.outline = Outline(
            component="shop", config=config, store=None, declared_store="", partitions={}, unknown=[]
        )
        save(store)
        return plan

    def test_only_what_was_on_the_lost_hosts_leaves_the_state(self, plan):
        of_team = resource(tokens.EXISTING_IDENTITY, "elsewhere", inputs={"clusterId": "another"})

        planned = plan(of_team)

        kept = {item.get("id") for item in planned.state["deployment"]["resources"]}
        assert {"machine", "cloud", "elsewhere"} <= kept
        assert kept.isdisjoint({"application", "shop-engine"})
        assert "application" in str(planned.others)

    def test_a_container_that_has_survived_is_not_forgotten(self, plan):
        planned = plan(running=[{"Id": "application", "NetworkSettings": {"Networks": {}}}])

        assert {"application", "shop-engine"} <= {
            item.get("id") for item in planned.state["deployment"]["resources"]
        }

    def test_a_container_in_the_lost_network_must_go_first(self, plan):
        with pytest.raises(MessagingError, match="docker rm -f application"):
            plan(running=[{"Id": "application", "NetworkSettings": {"Networks": {"shop-network": {}}}}])

    def test_a_survivor_that_the_state_lacks_stops_the_plan_and_not_the_last_update(self, plan):
        unknown = resource(tokens.CONTAINER, "database")["urn"]

        with pytest.raises(MessagingError, match="still has postgres"):
            plan(running=[{"Id": "1", "Names": ["/postgres"]}], applications={unknown: "postgres"})

    def test_a_cloud_resource_below_a_lost_one_is_not_forgotten(self, plan):
        with pytest.raises(MessagingError, match=r"disk .*would leave the state"):
            plan(resource("cloud:index:Disk", "disk", APPLICATION, CLOUD))

    @pytest.mark.parametrize("operation", ["replace", "delete"])
    def test_an_update_that_would_remove_a_machine_is_refused(self, plan, operation):
        with pytest.raises(MessagingError, match="replace or delete machine"):
            plan(changes=[Step(operation=operation, urn=MACHINE["urn"], type=MACHINE["type"])])

    def test_a_platform_that_the_program_has_dropped_is_not_deleted(self, plan):
        other = resource(tokens.KAFKA_PLATFORM, "lab")

        with pytest.raises(MessagingError, match="does not declare"):
            plan(other, resource(tokens.CLUSTER_IDENTITY, "lab-identity", other))


def test_saved_secrets_use_the_provider_of_a_state_that_was_made_after_the_loss():
    old, new = (resource("pulumi:providers:pulumi-python", "default", id=age) for age in ("old", "new"))
    machine = resource("pulumi-python:dynamic:Resource", "machine", provider=new)
    copy = {"resources": [old, PLATFORM, resource(tokens.PASSWORD, "password", PLATFORM, old)]}

    _, state = first_state.merged({"resources": [new, machine]}, copy, "shop")

    assert [item["id"] for item in state["resources"]] == ["new", "machine", "shop", "password"]
    assert state["resources"][-1]["provider"] == machine["provider"]


@pytest.mark.parametrize(
    ("before", "are_new"),
    [
        (["b:9095", "a:9095"], False),
        (["a:9095", "c:9095"], True),
        (["a:9195", "b:9195"], True),
        (["a", "b", "localhost"], False),
        (["a", "c", "localhost"], True),
        ([], None),
    ],
)
def test_applications_are_told_whether_they_need_new_addresses(before, are_new):
    assert addresses.are_new(before, {"bootstrapServers": "a:9095,b:9095"}) is are_new
