"""`manage` in the catalogue's `services`."""

import json

import pytest

from messaging.streams import rights
from messaging.streams.catalogue import loading
from tests.unit.streams.catalogues import ENTRY, refusal
from tests.unit.streams.test_service_rights import granted, write

APP = {"app": {"manage": ["app-*"]}}


def test_manage_gives_topics_under_the_prefix_and_the_services_groups_and_transactions(folder):
    rules = granted(folder, "app", {"manage": ["app-x-*"], "groups": ["old"]})

    assert {rule.words.removeprefix("app-") for rule in rules} == {
        *(f"{right}-topic-app-x-*" for right in ("create", "delete", "describeconfigs", "read", "write")),
        *("read-group-app", "read-group-app-*", "read-group-old"),
        *("write-transactionalid-app", "write-transactionalid-app-*"),
    }


def test_adding_manage_takes_no_right_from_a_producer_of_an_earlier_release(folder):
    def rules(entry):
        write(folder, {"app": {"produce": ["app-*"]} | entry})
        loaded = loading.load(folder)
        return {*rights.rules(loaded.entries, {"app": "app"}, loaded.services, wide={"app"})}

    assert rules({}) < rules(APP["app"])


@pytest.mark.parametrize(
    ("services", "words"),
    [
        ({"app": {"manage": True}}, "services.app.manage"),
        ({"app": {"manage": ["app-"]}}, "end with `*`"),
        ({"app": {"manage": ["app*"]}}, "such as app-*"),
        ({"app": {"manage": ["reader-*"]}}, "such as app-*"),
        ({"sensor": {"manage": ["sensor-*"]}}, "declared topics (sensor-a"),
        ({"sensor": {"manage": ["sensor-a.*"]}}, "declared topics (sensor-a.dlq)"),
        (APP | {"app-eu": {"manage": ["app-eu-*"]}}, "app could delete topics of the service app-eu"),
        ({"app": {"manage": ["app-eu-x*"]}, "app-eu": {"consume": ["x*"]}}, "the service app-eu"),
        (APP | {"loader": {"produce": ["app-in-*"]}}, "the service loader"),
        (APP | {"loader": {"produce": ["a*"]}}, "the service loader"),
    ],
)
def test_a_prefix_that_reaches_beyond_the_service_is_one_fault(folder, services, words):
    write(folder, services)

    message = refusal(folder)

    assert words in message
    assert "1 fault" in message


def test_the_advised_longer_prefix_fits_beside_streams_longer_names_and_readers(folder):
    others = {"sensor-eu": {"manage": ["sensor-eu-*"]}, "archive": {"consume": ["sensor-*"]}}
    write(folder, others | {"sensor": {"manage": ["sensor-*"]}})
    assert "such as sensor-app-*" in refusal(folder)

    write(folder, others | {"sensor": {"manage": ["sensor-app-*"]}})

    assert len(loading.load(folder).services) == 3


@pytest.mark.parametrize(
    ("services", "words"),
    [
        ({"a.b._c": {"manage": ["a.b._c-*"]}}, ("a-z, 0-9 and -", "application.id", "--to-group")),
        ({"ksql": {"manage": ["_confluent-ksql-default_*"]}}, ("kafka.Acl", "tool kafka-acls")),
    ],
)
def test_names_that_an_application_brings_are_refused_with_a_way_on(folder, services, words):
    write(folder, services)

    message = refusal(folder)

    assert all(word in message for word in words), message


def test_the_advised_prefix_is_free(folder):
    def declare(prefix):
        document = {"streams": {"counter-app-out": ENTRY}, "services": {"counter": {"manage": [prefix]}}}
        (folder / loading.FILE).write_text(json.dumps(document))

    declare("counter-app-*")
    assert "counter-streams-* with application.id=counter-streams. Offsets and state" in refusal(folder)

    declare("counter-streams-*")
    assert loading.load(folder).services


def quix(group, **entry):
    return {"manage": [f"changelog__{group}--*"]} | entry


def test_only_a_quix_service_reads_the_settings_of_the_topics_that_it_uses(folder):
    def described(entry):
        rules = granted(folder, "reader", {"produce": ["sensor-*"]} | entry)
        return {rule.name for rule in rules if rule.operation == "DescribeConfigs"}

    assert described(quix("reader-eu")) == {"changelog__reader-eu--", "sensor-", "other"}
    assert described({"manage": ["reader-*"]}) == {"reader-"}


def test_quix_prefixes_of_own_groups_fit_beside_shorter_and_longer_names(folder):
    old = {"manage": ["repartition__old--*"], "groups": ["old"]}
    write(folder, {"app": quix("app"), "app-eu": quix("app-eu"), "new": old})

    assert len(loading.load(folder).services) == 3


@pytest.mark.parametrize(
    ("services", "words"),
    [
        ({"app": quix("reader")}, "one of the service's consumer groups"),
        ({"app": {"manage": ["changelog__app*"]}}, "changelog__GROUP--*"),
        ({"app": quix("app-eu"), "app-eu": {"consume": ["x*"]}}, "the state of the service app-eu"),
        ({"app": quix("app"), "app--x": {"consume": ["x*"]}}, "the state of the service app--x"),
        ({"app": quix("reader", groups=["reader"])}, "the state of the service reader"),
        ({"app": quix("app"), "reader": {"groups": ["ap*"]}}, "the state of the service reader"),
        ({"app": quix("app"), "loader": {"produce": ["change*"]}}, "topics of the service loader"),
    ],
)
def test_a_quix_prefix_that_reaches_beyond_the_service_is_one_fault(folder, services, words):
    write(folder, services)

    message = refusal(folder)

    assert words in message
    assert "1 fault" in message
