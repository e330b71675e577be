"""Tests the preflight check: the Docker engine's id, missing images, and hosts that do not answer."""

from copy import deepcopy
from dataclasses import replace

import pytest

from messaging.components.docker_hosts import _preflight_inputs
from messaging.components.dynamic import preflight_facts, preflight_probe
from messaging.components.dynamic.preflight import CHECKED_WITH, REUSES_VOLUMES, PreflightProvider
from messaging.components.plan import platform
from messaging.components.plan.host_requirements import HostFacts, Port, claim
from messaging.docker.docker_engine import DockerEngineError, NoAnswerError
from messaging.streams.model import Catalogue
from tests.unit.configured import SITE, TRUSTED_NETWORK

ROOMY = HostFacts(engine="one", memory_mib=16_384, data_root="/var/lib/docker", free_disk_mib=50_000)


@pytest.fixture
def inputs(dev):
    """The preflight's inputs in an update of the development platform."""
    return claim(platform.plan(dev, Catalogue(streams=()))) | {"previewing": False}


def set_facts(monkeypatch, facts):
    def observe(_claim, _images, **_):
        if isinstance(facts, NoAnswerError):
            raise facts
        return facts

    monkeypatch.setattr(preflight_facts, "observe", observe)


def test_check_records_the_engine_id_and_the_next_check_shows_no_change(monkeypatch, inputs):
    set_facts(monkeypatch, ROOMY)

    olds = PreflightProvider().check({}, dict(inputs)).inputs
    again = PreflightProvider().check(olds, dict(inputs)).inputs

    assert olds["engine"] == "one"
    assert not PreflightProvider().diff("id", olds, again).changes


def test_preview_without_docker_keeps_the_engine_id_and_warns(monkeypatch, inputs, capsys):
    set_facts(monkeypatch, ROOMY)
    olds = PreflightProvider().check({}, dict(inputs)).inputs
    set_facts(monkeypatch, NoAnswerError("nobody answers"))

    result = PreflightProvider().check(olds, inputs | {"previewing": True})

    assert result.failures == []
    assert not PreflightProvider().diff("id", olds, result.inputs).changes
    assert "cannot check the Docker host" in capsys.readouterr().out


def test_an_engine_with_another_id_that_has_the_stack_is_no_change(monkeypatch, inputs, dev):
    set_facts(monkeypatch, ROOMY)
    olds = PreflightProvider().check({}, dict(inputs)).inputs
    ours = {("container", "kafka-dev"): dev.owner.labels()}
    set_facts(monkeypatch, replace(ROOMY, engine="two", labels=ours))

    result = PreflightProvider().check(olds, dict(inputs))

    assert result.failures == []
    assert not PreflightProvider().diff("id", olds, result.inputs).changes


def test_an_engine_that_has_nothing_of_the_stack_is_refused(monkeypatch, inputs):
    set_facts(monkeypatch, ROOMY)
    olds = PreflightProvider().check({}, dict(inputs)).inputs
    set_facts(monkeypatch, replace(ROOMY, engine="two"))
    monkeypatch.setenv("DOCKER_HOST", "tcp://other:2375")

    (failure,) = PreflightProvider().check(olds, dict(inputs)).failures or []

    assert "tcp://other:2375" in failure.reason


@pytest.mark.parametrize(("lost", "refusals"), [("dev", 0), ("prod", 1)])
def test_new_engine_is_accepted_only_if_this_stacks_engine_is_declared_lost(
    monkeypatch, inputs, lost, refusals
):
    set_facts(monkeypatch, ROOMY)
    olds = PreflightProvider().check({}, dict(inputs)).inputs
    set_facts(monkeypatch, replace(ROOMY, engine="two"))
    monkeypatch.setenv("MESSAGING_LOST_ENGINE", lost)

    result = PreflightProvider().check(olds, dict(inputs))

    assert (len(result.failures), result.inputs["engine"]) == (refusals, "one" if refusals else "two")


def test_update_reports_all_failed_pulls_and_pulls_nothing_after_a_refusal(monkeypatch, inputs):
    def pull(_engine, image):
        raise DockerEngineError(f"no {image}")

    monkeypatch.setattr(preflight_facts, "pull", pull)
    lacking = replace(ROOMY, missing_images=frozenset({"a:1", "b:1"}))
    set_facts(monkeypatch, lacking)
    assert [failure.reason for failure in checked(inputs).failures] == ["no a:1", "no b:1"]

    set_facts(monkeypatch, replace(lacking, memory_mib=1))
    (failure,) = checked(inputs).failures
    assert "colima start --memory" in failure.reason


def test_the_projects_own_image_is_built_by_an_update_and_never_pulled(monkeypatch, inputs, capsys):
    set_facts(monkeypatch, replace(ROOMY, missing_images=frozenset({"own:1"})))
    built = []
    monkeypatch.setattr(preflight_facts, "build", lambda _, python: built.append(python))
    inputs |= {"images": ["own:1"], "toBuild": {"own:1": "python:3"}}

    PreflightProvider().check({}, inputs | {"previewing": True})
    assert (built, "pulls" in capsys.readouterr().out) == ([], False)
    updated = PreflightProvider().check({}, dict(inputs))

    assert (built, updated.failures) == (["python:3"], [])
    assert "toBuild" not in updated.inputs


@pytest.mark.parametrize("previewing", [True, False])
def test_missing_public_image_is_reported_by_a_preview_and_pulled_by_an_update(
    monkeypatch, inputs, capsys, previewing
):
    set_facts(monkeypatch, replace(ROOMY, missing_images=frozenset({"haproxy:3"})))
    pulled = []
    monkeypatch.setattr(preflight_facts, "pull", lambda _, image: pulled.append(image))

    checked = PreflightProvider().check({}, inputs | {"previewing": previewing, "images": ["haproxy:3"]})

    assert (checked.failures, "images" in checked.inputs) == ([], False)
    output = capsys.readouterr().out
    assert ("haproxy:3" in output and "messaging ready" in output) is previewing
    assert pulled == ([] if previewing else ["haproxy:3"])


@pytest.fixture
def three_hosts(load):
    """The preflight's inputs in a preview of a platform on three hosts."""
    addresses = {name: {"docker": f"ssh://ops@10.0.0.{number}"} for number, name in enumerate("abc", 1)}
    settings = load(site=SITE, hosts=addresses, cluster={"brokers": 3}, overrides=TRUSTED_NETWORK)
    planned = platform.plan(settings, Catalogue(streams=()))
    first, *others = (claim(planned, host) | {"probe": "i/kafka:1"} for host in settings.hosts)
    return first | {"others": others, "previewing": True}


def on_hosts(monkeypatch, **answers):
    """Fakes hosts with enough resources, except those in ``answers``. Returns the list of inspections."""
    asked = []

    def observe(claim, _images, **options):
        asked.append((claim["host"], options["probe"]))
        answer = answers.get(claim["host"], ROOMY)
        if isinstance(answer, Exception):
            raise answer
        return answer

    monkeypatch.setattr(preflight_facts, "observe", observe)
    return asked


def checked(inputs, olds=None):
    return PreflightProvider().check(olds or {}, deepcopy(inputs))


def test_faults_of_all_hosts_are_reported_at_once(monkeypatch, three_hosts):
    on_hosts(monkeypatch, a=replace(ROOMY, memory_mib=1), c=replace(ROOMY, free_disk_mib=1))

    reasons = [failure.reason for failure in checked(three_hosts).failures]

    assert [reason[:8] for reason in reasons] == ["host a: ", "host c: "]


def test_probe_runs_in_an_update_and_in_a_preview_with_a_changed_claim(monkeypatch, three_hosts):
    asked = on_hosts(monkeypatch)
    olds = checked(three_hosts).inputs
    assert sorted(asked) == [("a", "i/kafka:1"), ("b", "i/kafka:1"), ("c", "i/kafka:1")]

    asked.clear()
    again = checked(three_hosts, olds)
    assert sorted(asked) == [("a", ""), ("b", ""), ("c", "")]
    assert not PreflightProvider().diff("id", olds, again.inputs).changes

    asked.clear()
    second = three_hosts["others"][0] | {"volumes": []}
    checked(three_hosts | {"others": [second, three_hosts["others"][1]]}, olds)
    assert sorted(asked) == [("a", "i/kafka:1"), ("b", "i/kafka:1"), ("c", "i/kafka:1")], "each asks each"

    asked.clear()
    checked(three_hosts | {"previewing": False}, olds)
    assert sorted(asked) == [("a", "i/kafka:1"), ("b", "i/kafka:1"), ("c", "i/kafka:1")]


def test_preflight_of_another_host_only_records_its_engine_id(monkeypatch, three_hosts):
    asked = on_hosts(monkeypatch, b=replace(ROOMY, memory_mib=1))
    monkeypatch.setattr(preflight_facts, "engine", {"ssh://ops@10.0.0.2": "two"}.get)
    second = three_hosts["others"][0] | {CHECKED_WITH: "a", "previewing": True}

    first_check = checked(second)
    assert (first_check.failures, first_check.inputs["engine"]) == ([], "two")
    monkeypatch.setattr(preflight_facts, "engine", None)
    assert checked(second, first_check.inputs).inputs == first_check.inputs
    assert not asked


def test_check_without_old_inputs_accepts_surviving_hosts_only_if_the_first_is_empty(
    monkeypatch, three_hosts, dev
):
    ours = replace(ROOMY, labels={("volume", "kafka-dev-2-data"): dev.owner.labels()})
    on_hosts(monkeypatch, b=ours)
    assert checked(three_hosts).failures == [], "Pulumi gives a resource that it replaces no old inputs"

    first = replace(ROOMY, labels={("volume", "kafka-dev-1-data"): dev.owner.labels()})
    on_hosts(monkeypatch, a=first, b=ours)
    reasons = [failure.reason for failure in checked(three_hosts).failures]
    assert [reason[:8] for reason in reasons] == ["host a: ", "host b: "]
    assert all("this stack's state does not know them" in reason for reason in reasons)


def test_without_a_state_volumes_are_reused_only_if_allowed_and_no_container_is_left(
    monkeypatch, inputs, dev, capsys
):
    volume = {("volume", "kafka-dev-data"): dev.owner.labels()}
    allowed = inputs | {REUSES_VOLUMES: True}

    set_facts(monkeypatch, replace(ROOMY, labels=volume))
    assert checked(inputs).failures
    result = checked(allowed)
    assert result.failures == []
    assert REUSES_VOLUMES not in result.inputs
    assert "kafka-dev-data" in capsys.readouterr().out

    set_facts(monkeypatch, replace(ROOMY, labels=volume | {("container", "kafka-dev"): dev.owner.labels()}))
    assert checked(allowed).failures
    set_facts(
        monkeypatch, replace(ROOMY, labels=dict.fromkeys(volume, replace(dev.owner, stack="qa").labels()))
    )
    assert checked(allowed).failures


def test_development_may_reuse_its_volumes_and_production_may_not(dev, prod):
    def may_reuse(settings):
        planned = platform.plan(settings, Catalogue(streams=()))
        return REUSES_VOLUMES in _preflight_inputs(planned, settings.host)

    assert may_reuse(dev)
    assert not may_reuse(prod)


def test_ports_that_hosts_do_not_reach_are_refused(monkeypatch, three_hosts):
    free = frozenset({Port("10.0.0.2", 9093)})
    on_hosts(monkeypatch, **dict.fromkeys("abc", replace(ROOMY, can_probe=True, free=free)))
    monkeypatch.setattr(
        preflight_probe, "unanswered", lambda reaches, _: {"a": list(reaches["a"].targets)[:1]}
    )

    (failure,) = checked(three_hosts).failures

    assert "host a gets no answer from host b at 10.0.0.2, TCP ports 9093" in failure.reason


def test_one_empty_host_passes_as_replaced_but_all_empty_hosts_are_refused(monkeypatch, three_hosts):
    on_hosts(monkeypatch)
    olds = checked(three_hosts).inputs
    other = replace(ROOMY, engine="two")

    on_hosts(monkeypatch, b=other)
    assert checked(three_hosts, olds).failures == []
    on_hosts(monkeypatch, a=other, b=other, c=other)
    assert len(checked(three_hosts, olds).failures) == 3


def test_unreachable_host_fails_an_update_only_if_its_claim_changes(monkeypatch, three_hosts, capsys):
    on_hosts(monkeypatch)
    olds = checked(three_hosts).inputs
    on_hosts(monkeypatch, b=NoAnswerError("nobody answers"))

    assert checked(three_hosts | {"previewing": False}, olds).failures == []
    assert "host b: nobody answers" in capsys.readouterr().out
    (failure,) = checked(three_hosts | {"previewing": False}).failures
    assert "host b: nobody answers" in failure.reason


@pytest.mark.parametrize(("advises", "lacks"), [(True, True), (True, False), (False, True)])
def test_production_gets_advice_for_an_engine_without_live_restore(
    monkeypatch, inputs, capsys, advises, lacks
):
    set_facts(monkeypatch, replace(ROOMY, lacks_live_restore=lacks))

    result = PreflightProvider().check({}, inputs | {"previewing": True, "advises": advises})

    assert (result.failures, "advises" in result.inputs) == ([], False)
    assert ("live-restore is off" in capsys.readouterr().out) == (advises and lacks)
