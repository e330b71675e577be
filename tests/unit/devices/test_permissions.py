"""Which topics a device gets, and how the broker's users are compared with the list."""

import json
import re

import pytest

from messaging.devices import names, permissions, rabbit_rules, records
from messaging.devices.permissions import BrokerUser
from messaging.devices.records import DeviceList, DeviceLogin
from messaging.devices.topic_filters import Filters, StreamPatterns
from messaging.errors import MessagingError

READINGS = "devices/{id}/readings"
PATTERNS = StreamPatterns({"readings": READINGS})
NONE = Filters((), ())


def allows(action, name, topic, *patterns, given=NONE):
    filters = StreamPatterns(dict(enumerate(patterns or [READINGS]))).filters(name, given)
    expression = getattr(permissions.of_device(name, filters), action)
    return bool(re.search(expression.replace(r"\z", r"\Z"), rabbit_rules.routing_key(topic)))


def entry(name, key=b"", **members):
    defaults = {"expires": "2040-01-01T00:00:00+00:00", "authority": "a"}
    return DeviceLogin(login=names.login(name, key), name=name, **defaults | members)


def admitted(login):
    filters = PATTERNS.filters(login.name, Filters(login.publish, login.subscribe))
    return BrokerUser(is_revoked=False, digest=permissions.of_device(login.name, filters).digest)


@pytest.mark.parametrize("name", ["s", "s.1", "s-1", "sx1", "a4:cf:12"])
@pytest.mark.parametrize("owner", ["s", "s.1", "s-1", "sx1", "a4:cf:12", "+", "*", "#", ""])
def test_a_device_has_only_the_topics_with_its_whole_name(name, owner):
    assert allows("publish", name, f"devices/{owner}/readings") == (name == owner)
    assert allows("subscribe", name, f"devices/{owner}/#") == (name == owner)


@pytest.mark.parametrize("topic", ["devices/s/readings/x", "x/devices/s/readings", "devices/s/readings\n"])
def test_a_pattern_allows_nothing_around_it(topic):
    assert not allows("publish", "s", topic)


def test_wildcards_of_a_pattern_stay_open_but_a_level_cannot_become_many():
    assert allows("publish", "s", "a.b/s", "+/{id}/#")
    assert allows("publish", "s", "a/s/x/y", "+/{id}/#")
    assert allows("subscribe", "s", "+/s/+", "+/{id}/#")
    assert not allows("publish", "s", "a/b/s", "+/{id}/#")
    assert not allows("subscribe", "s", "#/s", "+/{id}/#")


def test_a_name_fills_only_patterns_with_as_many_names():
    patterns = StreamPatterns({"one": READINGS, "two": "at/{site}/x/{id}", "none": "alerts/#"})

    assert patterns.filters("berlin/s", NONE).publish == ("at/berlin/x/s",)
    assert patterns.streams("s", NONE) == ["one"]
    assert "--publish 'alerts/#'" in patterns.why_closed("none")
    assert patterns.streams("s", Filters(("alerts/#",), ())) == ["none", "one"]


@pytest.mark.parametrize(
    ("name", "other_pattern", "topic"),
    [
        ("s", "devices/{site}/{id}/data", "devices/s/1/data"),
        ("s", "devices/{site}/{id}/data", "devices/s/1/commands"),
        ("s", "devices/{site}/{id}", "devices/s/1"),
        ("s/readings", "devices/{site}/{id}/data", "devices/s/readings"),
        ("all", "devices/all/alerts", "devices/all/alerts"),
        ("devices", "{id}/status", "devices/s/readings"),
        ("hub", "devices/hub/x/{id}", "devices/hub/x/s"),
    ],
)
def test_subscribing_below_a_name_never_reaches_other_devices(name, other_pattern, topic):
    assert not allows("subscribe", name, topic, READINGS, other_pattern)


def test_other_patterns_cost_a_device_no_commands_of_its_own():
    others = "devices/{id}/state", "{id}/status", "devices/all/alerts", "devices/{site}/{id}/data"

    assert allows("subscribe", "s", "devices/s/commands", READINGS, *others)


def test_no_device_has_the_queue_of_the_bridge_or_of_a_longer_name():
    own = permissions.of_device("b.idge", NONE)
    expressions = [text.replace(r"\z", r"\Z") for text in (own.configure, own.write, own.read)]

    for expression in expressions:
        assert all(re.search(expression, queue) for queue in permissions.session_queues("b.idge"))
        assert not re.search(expression, rabbit_rules.QUEUE)
        assert not re.search(expression, "mqtt-subscription-b.idgeqos1qos1")


@pytest.mark.parametrize("name", ["s", "x" * 47, "x" * 48, "x" * 128, "a4:cf", "a4-cf"])
def test_a_login_fits_a_certificate_and_belongs_to_one_name(name):
    login = names.login(name, b"key")

    assert len(login) <= 64
    assert ":" not in login
    assert [other for other in (name, f"{name}x", "a4:cf ") if names.stem(other) == names.stem_of(login)] == [
        name
    ]


def test_a_revocation_wins_in_any_order_and_spares_a_new_key():
    old = entry("s")
    new = entry("s", b"new")

    listed = DeviceList.of_records([records.revocation(old.login), new.record, old.record])

    assert listed.devices == {"s": new}


def test_records_of_this_format_are_read_and_later_additions_ignored():
    value = (
        '{"login": "s+0123456789abcdef", "name": "s", "expires": "2032-01-08T12:00:00+00:00", '
        '"authority": "fedcba9876543210", "publish": ["tele/{name}/+"], "subscribe": [], "later": 1}'
    )
    stored = [(b"login/s+0123456789abcdef", value.encode()), (b"later/x", b"?"), (None, b"?")]

    assert DeviceList.of_records(stored).devices["s"].publish == ("tele/{name}/+",)
    assert not DeviceList.of_records([*stored, (b"revoked/s+0123456789abcdef", b"{}")]).devices


@pytest.mark.parametrize(
    "change", [{"login": "bridge"}, {"name": "t"}, {"expires": "soon"}, {"publish": ["{"]}]
)
def test_a_wrong_record_is_refused_until_a_tombstone_removes_it(change):
    key, value = entry("s").record
    wrong = (key, json.dumps(json.loads(value) | change).encode())

    with pytest.raises(MessagingError, match="tombstone"):
        DeviceList.of_records([wrong])
    assert not DeviceList.of_records([wrong, (key, None)]).logins


def test_each_difference_between_broker_and_list_is_found():
    same, absent, stale, listed_revoked, broker_revoked, stranger = map(entry, "abcdef")
    logins = (same, absent, stale, listed_revoked, broker_revoked)
    listed = DeviceList.of_records(
        [*(each.record for each in logins), records.revocation(listed_revoked.login)]
    )
    users = {each.login: admitted(each) for each in (same, listed_revoked, stranger)}
    users[stale.login] = admitted(entry("c", publish=("#",)))
    users[broker_revoked.login] = BrokerUser(is_revoked=True, digest="")

    differences = permissions.compare(listed, users, PATTERNS)

    assert [*differences.to_admit] == [absent.login, stale.login]
    assert differences.to_revoke == (listed_revoked.login,)
    assert differences.to_record == (broker_revoked.login,)
    assert differences.strangers == (stranger.login,)
