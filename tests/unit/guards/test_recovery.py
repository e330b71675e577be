"""What a recovery keeps of a state, where its new backup goes, and what it refuses."""

import json
from dataclasses import asdict
from pathlib import Path
from types import SimpleNamespace

import pytest

from messaging.backup.restore import points
from messaging.backup.store import Location, Notes, Point, Span, Store
from messaging.backup.store.restores import TopicRestore
from messaging.components import recovery as program
from messaging.components.runtime import deployed
from messaging.conventions import tokens
from messaging.conventions.naming import RECOVERING, Owner, is_node_volume
from messaging.errors import MessagingError
from messaging.operations.recovery import comparison, first_state, locations, planning, remains
from messaging.stack import recovery, state_edits
from messaging.stack.recovery import Recovery, RecoveryOptions
from messaging.stack.state import DockerObject, StackState
from tests.support.stores import batch
from tests.unit.guards.saved import MESSAGES, save

OWNER = Owner(project="messaging", stack="prod", instance="")
CIPHER = {"4dabf18193072939515e22adb298388d": "1b47", "ciphertext": "v1:abc"}
UNFINISHED = Recovery(
    stack="prod", location="/store", options=RecoveryOptions(), point=3, to="", former_to="", machine="here"
)


def resource(kind, name, parent="root", **members):
    provider = {"provider": f"{members.pop('provider')}::id"} if "provider" in members else {}
    return {"urn": name, "type": kind, **({"parent": parent} if parent else {}), **provider, **members}


def state(authority="first", key=CIPHER):
    return {
        "resources": [
            resource(tokens.STACK, "root", None, outputs={"bootstrapServers": "gone"}),
            resource("pulumi:providers:pulumi-python", "dynamic", None, id="id"),
            resource(tokens.DOCKER_HOST, "host"),
            resource(tokens.PREFLIGHT, "preflight", "host", provider="dynamic"),
            resource(tokens.DOCKER_PROVIDER, "docker", "host"),
            resource(tokens.VOLUME, "volume", "host", provider="docker"),
            resource(tokens.CERTIFICATES, "certificates", dependencies=["volume"]),
            resource(
                tokens.AUTHORITY,
                "authority",
                "certificates",
                provider="dynamic",
                outputs={"certificate": authority, "key": key},
            ),
            resource("cloud:dns:Record", "the user's own", deletedWith="volume"),
        ],
        "pending_operations": [{"type": "creating"}],
    }


def urns(deployment):
    return [item["urn"] for item in deployment["resources"]]


def test_a_surviving_state_keeps_its_secrets_and_the_users_own_resources():
    kept = state_edits.without_platform(state())

    assert urns(kept) == ["root", "dynamic", "host", "certificates", "authority", "the user's own"]
    assert "volume" not in json.dumps(kept)
    assert "gone" not in json.dumps(kept)
    assert kept["pending_operations"] == []


def test_the_copy_has_only_the_secrets_and_what_they_refer_to():
    assert urns(state_edits.only_secrets(state(), ["authority"])) == [
        "root",
        "dynamic",
        "certificates",
        "authority",
    ]


@pytest.mark.parametrize(("key", "wanted"), [("plain text", "authority"), (CIPHER, "not saved yet")])
def test_no_copy_is_made_of_a_secret_that_is_readable_or_absent(key, wanted):
    with pytest.raises(ValueError, match=r"not encrypted|does not have"):
        state_edits.only_secrets(state(key=key), [wanted])


@pytest.mark.parametrize(
    ("deployment", "origin", "authority"),
    [({}, "backup", "first"), (state(), "state", "first"), (state("deployed in panic"), "backup", "first")],
)
def test_the_secrets_that_applications_have_are_kept(deployment, origin, authority):
    copy = state_edits.only_secrets(state(), ["authority"])

    found, first = first_state.merged(deployment, copy)

    assert (found, state_edits.authorities_in(first)) == (origin, {authority})
    assert ("the user's own" in urns(first)) is bool(deployment)


def test_only_the_recoverys_own_updates_pass_while_the_state_records_it(monkeypatch):
    recorded = recovery.recorded({}, OWNER, UNFINISHED)["resources"]
    monkeypatch.setattr(deployed, "outputs", lambda *_: recorded[-1]["outputs"])
    monkeypatch.delenv(RECOVERING, raising=False)

    with pytest.raises(MessagingError, match=UNFINISHED.command):
        program.guard()
    assert program.keeps_applications_out()
    assert Recovery.in_state(recovery.recorded({"resources": recorded}, OWNER, None)["resources"]) is None


def test_advice_names_the_recovery_instead_of_an_update():
    text = UNFINISHED.instead_of_update("Run `pulumi up --stack prod --refresh`, not `pulumi upgrade`")

    assert text == f"Run `{UNFINISHED.command}`, not `pulumi upgrade`"
    assert UNFINISHED.instead_of_update("`pulumi up` ended with code 1").startswith("`pulumi up`")


@pytest.mark.parametrize("name", ["kafka-dev", "kafka-dev-2", "kafka-3", "kafka-controller-1"])
def test_any_nodes_volume_is_data_that_stops_a_recovery(name):
    owner = Owner(project="messaging", stack="prod", instance="a")
    volume = DockerObject(kind="volume", name=f"a-{name}-data", role="data", id="")
    containers = SimpleNamespace(items=lambda: [volume], engines={})

    with pytest.raises(MessagingError, match=f"still has data, in a-{name}-data"):
        remains.refuse_data(SimpleNamespace(name="prod", owner=owner), containers, StackState())
    assert not is_node_volume(owner, "a-kafka-lb-config")
    assert not is_node_volume(owner, "a-mosquitto-data")


def test_a_store_that_still_gets_points_stops_a_recovery(store):
    save(store)
    remains.refuse_running_backup(store, [1])
    save(store)

    with pytest.raises(MessagingError, match="still runs"):
        remains.refuse_running_backup(store, [1])


def test_the_new_backup_goes_to_the_next_location_without_points(store):
    old = store.location.to

    def chosen(configured, given=""):
        return locations.choose(SimpleNamespace(section=lambda _: {"to": configured}), store, given)

    assert chosen(old) == f"{old}-2"
    assert chosen("/unseen/prod-2026") == "/unseen/prod-2026-2", "it may be the old one"
    (store.objects._root.parent / "store-2").mkdir()
    save(Store.open(Location(f"{old}-2")))
    assert chosen(old) == chosen(f"{old}-2") == f"{old}-3"
    for wrong in (old, f"{old}-2", "s3://bucket/prod", "store"):
        with pytest.raises(MessagingError, match="--to is"):
            chosen(old, wrong)


def test_a_store_that_a_later_one_has_replaced_is_refused(store):
    newest = save(store)
    stack = SimpleNamespace(section=lambda _: {"to": store.location.to})
    Path(f"{store.location.to}-2").mkdir()
    later = Store.open(Location(f"{store.location.to}-2"))
    save(later)
    locations.refuse_outdated(stack, store, newest)
    save(later)

    with pytest.raises(MessagingError, match="store-2 has a later backup"):
        locations.refuse_outdated(stack, store, newest)


def test_a_state_from_last_week_gets_the_backups_later_secrets():
    def with_password(value, modified):
        password = resource(tokens.PASSWORD, "password", "certificates", modified=modified, outputs=value)
        return {"resources": [*state()["resources"], password]}

    old, new = (
        with_password({"n": 1}, "2026-01-01T00:00:00.5Z"),
        with_password({"n": 2}, "2026-01-08T00:00:00Z"),
    )

    for deployment, saved in ((old, new), (new, old), (state(), new)):
        copy = state_edits.only_secrets(saved, state_edits.secrets_in(saved))
        assert first_state.merged(deployment, copy)[1]["resources"][-1]["outputs"] == {"n": 2}


def test_an_unfinished_restore_does_not_set_other_topics_back_unasked():
    restoring = TopicRestore(topic="orders", topic_id="", since=1)

    def point(number, refunds):
        spans = [Span("orders", 0, "", 1, 0, 9 * number), Span("refunds", 0, "", 1, 0, refunds)]
        return Point(number, number, spans, notes={Notes.RESTORES: [asdict(restoring)]})

    planning._refuse_setting_back(point(1, 5), point(2, 5))
    with pytest.raises(MessagingError, match=r"--at @.*--at @"):
        planning._refuse_setting_back(point(1, 5), point(2, 6))


def test_a_new_location_without_its_parent_is_refused_only_on_this_machine(tmp_path):
    def hosts(address):
        return SimpleNamespace(engines={"": SimpleNamespace(address=address)})

    planning._refuse_missing_parent(f"{tmp_path}/new", hosts(""))
    planning._refuse_missing_parent(f"{tmp_path}/disk/new", hosts("ssh://other"))
    with pytest.raises(MessagingError, match=f"there is no {tmp_path}/disk"):
        planning._refuse_missing_parent(f"{tmp_path}/disk/new", hosts(""))


def test_a_continued_recovery_keeps_its_options():
    options = RecoveryOptions(skip_damaged=True).over(RecoveryOptions(at="@-1h", keep_old=True))

    assert [*options.words()] == ["--at", "@-1h", "--keep-old", "--skip-damaged"]
    assert UNFINISHED.is_meant(None, "")
    assert not UNFINISHED.is_meant("/store", "@-1h")
    assert not UNFINISHED.is_meant("/other", "")


class TestComparison:
    @pytest.fixture
    def compare(self, store, kafka, restore, monkeypatch):
        point = save(store, groups={"billing": [["orders", 0, 2]]})
        monkeypatch.setattr(comparison, "LogReader", lambda _: kafka)
        monkeypatch.setattr(comparison.checkpoints, "forget", lambda *_: None)
        restore("--execute")
        return lambda: comparison.compare(points.source(store, point), ["orders"], kafka, None)

    def test_a_complete_restore_has_no_difference(self, compare):
        result = compare()

        assert result.counts == {"topics": 1, "messages": 3, "schemas": 0, "groups": 1}
        assert (result.wrong_messages, result.differences) == ([], [])

    def test_a_lost_message_is_found(self, compare, kafka):
        kafka.log["orders", 0].pop()

        assert compare().wrong_messages

    def test_another_last_message_is_found(self, compare, kafka):
        kafka.log["orders", 0].pop()
        kafka._batches["orders", 0].pop()
        kafka._append(("orders", 0), batch(0, MESSAGES[:1]))

        assert compare().wrong_messages

    def test_a_group_that_would_skip_a_message_is_found(self, compare, kafka):
        kafka.commit("billing", {("orders", 0): 3})

        assert compare().differences
