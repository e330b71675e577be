"""team() and SharedPlatform. tests/system/security shows what HAProxy and Kafka then refuse."""

import json

import pulumi
import pytest

from messaging.components import Client, KafkaPlatform, SharedPlatform, Stream
from messaging.components.dynamic.provider import STAND_IN_TEXT, stand_ins
from messaging.components.plan import haproxy_teams
from messaging.security import certificates
from tests.fakes.pulumi_engine import PulumiEngine

SECURED = {"environment": "dev", "security": {"profile": "tls+scram"}, "services": ["checkout"]}
STREAM = {"owner": "billing", "purpose": "Invoices.", "value": '{"type":"record","name":"I","fields":[]}'}


@pytest.fixture(autouse=True)
def empty_project(tmp_path, monkeypatch, engine):
    """A project without a site file. The engine is here for its event loop."""
    monkeypatch.chdir(tmp_path)
    yield
    stand_ins.clear()


def run(program, *, preview=False):
    """Returns the mocks after the program, and the value of what it returned."""
    engine = PulumiEngine()
    results = []
    pulumi.runtime.set_mocks(engine.mocks, preview=preview, monitor=engine)
    pulumi.runtime.test(lambda: pulumi.Output.from_input(program()).apply(results.append))()
    return engine.mocks, results[0] if results else None


def exported(**args):
    return run(lambda: KafkaPlatform("shop", SECURED | args).team("billing"))


def test_a_team_has_rights_under_its_prefix_alone():
    mocks, access = exported()

    acls = [acl for acl in mocks.inputs("Acl").values() if acl["aclPrincipal"].startswith("User:team.")]
    assert {(acl["aclResourceName"], acl["resourcePatternTypeFilter"]) for acl in acls} == {
        ("billing.", "Prefixed")
    }
    principal = f"User:{access['applications']['username']}"
    assert {acl["aclOperation"] for acl in acls if acl["aclPrincipal"] == principal} == {"Read", "Write"}


def test_haproxy_gets_only_digests_of_a_teams_passwords_and_the_client_authority_signs_its_certificate():
    mocks, access = exported(environment="prod", security={"profile": "mtls"})

    (config,) = (inputs["config"] for inputs in mocks.inputs("LoadBalancerConfig").values())
    passwords = [access[login]["password"] for login in ("stack", "applications")]
    assert haproxy_teams.logins_of("billing", *passwords).stack in config
    assert not any(password in config for password in passwords)
    assert certificates.is_signed_by(access["stack"]["certificate"], access["authorities"])


@pytest.mark.parametrize(
    ("args", "team", "reason"),
    [
        ({"security": {"profile": "tls"}}, "billing", "security.profile"),
        ({"security": {"profile": "tls+scram", "transition": "prepare"}}, "billing", "transition"),
        ({}, "billing.eu", "a-z"),
        ({}, "kafka-node", "platform's own"),
        ({}, "checkout-eu", "service checkout"),
    ],
)
def test_team_that_cannot_be_isolated_is_refused(args, team, reason):
    with pytest.raises(pulumi.RunError, match=reason):
        run(lambda: KafkaPlatform("shop", SECURED | args).team(team))


@pytest.mark.parametrize("order", [1, -1])
def test_team_is_refused_if_its_prefix_covers_the_dead_letter_queues_of_a_stream(order):
    def program():
        kafka = KafkaPlatform("shop", SECURED)
        for step in (lambda: kafka.team("billing"), lambda: Stream("billing", {"platform": kafka, **STREAM}))[
            ::order
        ]:
            step()

    with pytest.raises(pulumi.RunError, match=r"billing\.dlq"):
        run(program)


def team_program(access, name="billing.invoices", **args):
    kafka = SharedPlatform("kafka", access)
    stream = Stream(name, {"platform": kafka, **STREAM, **args})
    return Client("mailer", {"platform": kafka, "consume": [stream]}).external_envs


def test_a_teams_stack_has_streams_and_clients_but_no_containers_or_acls():
    _, access = exported()

    mocks, variables = run(lambda: team_program(access))

    assert "billing.invoices" in {topic["name"] for topic in mocks.inputs("Topic").values()}
    assert mocks.inputs("Acl") == mocks.inputs("Container") == {}
    assert variables["KAFKA_SASL_PASSWORD"] == access["applications"]["password"]
    assert access["stack"]["password"] not in json.dumps(variables)


def test_a_teams_overrides_reach_the_check_of_its_stream():
    _, access = exported()
    overrides = {"a change": {"reason": "Unused.", "approved_by": "Ada"}}

    def program(given):
        return Stream(
            "billing.a", {"platform": SharedPlatform("kafka", access, overrides=given), **STREAM}
        ).topic

    mocks, _ = run(lambda: program(overrides))

    (check,) = mocks.inputs("StreamCheck").values()
    assert check["overrides"].keys() == overrides.keys()
    with pytest.raises(pulumi.RunError, match="approved_by"):
        run(lambda: program({"a change": {"reason": "Unused."}}))


def test_a_stream_outside_the_prefix_and_its_quotas_are_refused_together():
    _, access = exported()

    with pytest.raises(pulumi.RunError, match=r"(?s)'billing\.'.*quotas"):
        run(lambda: team_program(access, "billing", quotas={"mailer": {"produce": "1m"}}))


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (json.dumps, "team\\(\\) returns"),
        (lambda access: access | {"version": 2.0}, "version 2"),
        (lambda access: access | {"stack": {}}, "stack"),
    ],
)
def test_invalid_access_is_refused_without_showing_the_password(change, reason):
    _, access = exported()

    with pytest.raises(pulumi.RunError, match=reason) as raised:
        run(lambda: team_program(change(access)))
    assert access["stack"]["password"] not in str(raised.value)


def test_preview_with_unknown_access_declares_the_same_resources():
    _, access = exported()

    known, _ = run(lambda: team_program(access), preview=True)
    unknown, _ = run(lambda: team_program(pulumi.Output.from_input(pulumi.UNKNOWN)), preview=True)

    assert {(resource.typ, resource.name) for resource in unknown.resources} == {
        (resource.typ, resource.name) for resource in known.resources
    }
    assert STAND_IN_TEXT not in repr(unknown.inputs("kafka"))
