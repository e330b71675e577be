"""ExistingIdentity: the cluster of somebody else that a stack works on, looked at before it is touched.

Its check asks the cluster in every preview. It refuses another cluster than before, topics that are there and
that nobody has said to be the stack's, and whatever the cluster itself would refuse.

Topics and subjects are ``deleted_with`` it, and its own removal touches nothing: ``pulumi destroy`` lets go
of them, and they stay.
"""

from collections.abc import Collection, Iterator, Mapping
from typing import Any

from components.dynamic.provider import DynamicResource, EmptyProvider, tell
from messaging.config.broker_settings import same
from messaging.kafka import cluster, wanted_topics
from messaging.kafka.protocol import Address, NodeError, enter_first
from messaging.kafka.wanted_topics import Found, WantedTopic
from messaging.security import aws
from messaging.security.credentials import Account, Credentials, PasswordAccount
from messaging.streams import overruled
from messaging.streams.catalogue_names import collision_message, collisions

ANSWER_SECONDS = 10.0
"""For each question: hosted clusters may be far."""
_NOT_KEPT = ("login", "mustBeNamed", "adopted", "without")
"""Inputs that only the check needs."""
_RECREATE = "`pulumi up --refresh` creates them again, empty"
_CHECKED = ("cleanup.policy", "min.insync.replicas", "retention.ms")
"""Settings that a topic may inherit, and that policies need."""
_KEYS = {
    "security.protocol": "encrypted",
    "sasl.mechanism": "login",
    "sasl.username": "user",
    "ssl.ca.location": "authority",
    "ssl.certificate.location": "certificate",
}
"""The keys of a stack's file for the clients' settings that the reasons of a failed login name."""


class ExistingIdentityProvider(EmptyProvider):
    """Looks in its check; the other operations only remember."""

    called = "{clusterId}"
    ignoring = ("overruled",)  # only the next check reads it, and a state has new inputs without an update

    def faults(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """Why the stack must not touch the cluster, or that one would not serve the stack."""
        login, must_be_named, adopted, without = (news.pop(one) for one in _NOT_KEPT)
        wanted = {name: WantedTopic.of(topic) for name, topic in news["topics"].items()}
        news["topics"] = sorted(wanted)
        try:
            found = _find(news["brokers"], _credentials(login, news["brokers"]), {*wanted, *adopted})
            # The state's topics are in the one, whatever the stack's file says by now.
            expected = [one for one in (olds.get("clusterId"), news["clusterId"]) if one]
            if wrong := _another(found, expected, news["brokers"], must_be_named=must_be_named):
                return [wrong]
            news["clusterId"] = found.cluster_id
            known = {*olds.get("topics", ()), *adopted}
            refused = [
                *_not_ours(found, wanted, known),
                *_absent(found, adopted, olds.get("topics", ())),
                *_without_effect(found, olds, news.get("overruled", {})),
                *_refused(found, wanted),
                *_ignored(found, wanted),
                *_limited(found, set(news["quotas"]) - {*olds.get("quotas", ())}),
            ]
            if gone := sorted(wanted.keys() & {*olds.get("topics", ())} - found.topics.keys() - {*adopted}):
                tell(f"topics of this stack are missing in the cluster: {', '.join(gone)}. {_RECREATE}")
            news["inForce"] = _in_force(found, wanted, without)
            if inherited := _inherited(found, wanted, without):
                news["inherited"] = inherited
        except NodeError as error:
            named = [f"{one} is messaging:kafka.{key}" for one, key in _KEYS.items() if one in str(error)]
            where = f" In the stack's file, {', '.join(named)}." if named else ""
            return [f"messaging:kafka leads into no cluster: {error}.{where}"]
        return refused

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Lets go of the cluster."""
        tell(f"nothing was removed from the Kafka cluster {_id}: its topics and messages are all there")


class ExistingIdentity(DynamicResource, provider=ExistingIdentityProvider):
    """The cluster, whose id is this resource's, with the names of the topics that the stack has there.

    Policies check two inputs, both by topic: ``inForce`` has the values of the settings that the cluster
    decides alone, and ``inherited`` the cluster's defaults for those that a topic does not set.
    """


def login_inputs(login: Credentials | None) -> dict[str, Any]:
    """How to log in, as an input of the resource; it is not kept."""
    if login is None:
        return {}
    found = {"trust": login.trust, "pair": login.pair, "isEncrypted": login.is_encrypted}
    if isinstance(login.account, PasswordAccount):
        account = login.account
        found |= {"mechanism": account.mechanism, "user": account.user, "password": account.password}
    elif login.account:
        # Its tokens end soon: the check gets one of its own.
        found["mechanism"] = aws.MECHANISM
    return found


def _credentials(given: Mapping[str, Any], brokers: str) -> Credentials | None:
    if not given:
        return None
    account: Account | None = None
    if given.get("mechanism") == aws.MECHANISM:
        account = aws.account(brokers, [])
    elif "mechanism" in given:
        account = PasswordAccount(
            mechanism=given["mechanism"], user=given["user"], password=given["password"]
        )
    return Credentials(
        trust=given["trust"], pair=given["pair"], account=account, is_encrypted=given["isEncrypted"]
    )


def _find(servers: str, login: Credentials | None, topics: set[str]) -> Found:
    """The cluster behind the first of its servers that lets the stack in."""
    places = [server.rpartition(":") for server in servers.split(",")]
    brokers = [Address(host=host.strip("[]"), port=int(port), login=login) for host, _, port in places]
    broker = enter_first(brokers, timeout=ANSWER_SECONDS)
    return wanted_topics.find(broker, topics, timeout=ANSWER_SECONDS)


def _another(found: Found, expected: list[str], brokers: str, *, must_be_named: bool) -> str:
    """Why this is not the cluster that the stack may change; empty if it is."""
    answers = f"at {brokers} answers the Kafka cluster {found.cluster_id}"
    if others := [one for one in expected if one != found.cluster_id]:
        return (
            f"{answers}, and this stack works on {others[0]}. Correct messaging:kafka.brokers or clusterId; "
            "for another cluster, make another stack"
        )
    if must_be_named and not expected:
        return (
            f"{answers}. A production stack must name the cluster that it may change. If it is this one: "
            f"pulumi config set --path messaging:kafka.clusterId {found.cluster_id}"
        )
    return ""


def _not_ours(found: Found, wanted: Mapping[str, WantedTopic], known: set[str]) -> Iterator[str]:
    """Topics that exist and are not the stack's, or could only become what is wanted without messages."""
    if strangers := sorted((found.topics.keys() & wanted.keys()) - known):
        yield (
            f"the cluster has topics already that this stack has not made: {', '.join(strangers)}. To keep "
            "them with their messages for the streams of these names, add them to the list "
            "messaging:kafka.adopt. If they are somebody else's, rename the streams in schemas/streams.yaml"
        )
    for name in sorted(found.topics.keys() & wanted.keys() & known):
        there, size = found.topics[name], wanted[name].size
        if there.partitions > size.partitions:
            yield (
                f"the topic {name} has {there.partitions} partitions and would have {size.partitions}: Kafka "
                f"takes none away. Set its stream's partitions in schemas/streams.yaml to {there.partitions}"
            )
        if there.replicas != size.replicas:
            yield (
                f"the topic {name} has {there.replicas} replicas and would have {size.replicas}. Set its "
                f"stream's replicas in schemas/streams.yaml to {there.replicas}, or have the cluster's "
                "operators change them first"
            )


def _absent(found: Found, adopted: list[str], deployed: Collection[str]) -> Iterator[str]:
    if missing := [name for name in adopted if name not in found.topics]:
        then = _RECREATE if any(name in deployed for name in missing) else "`pulumi up` creates them"
        yield (
            f"messaging:kafka.adopt has topics that are not in the cluster: {', '.join(missing)}. "
            f"Take them out of the list; then {then}"
        )


def _without_effect(
    found: Found, olds: Mapping[str, Any], stated: Mapping[str, Mapping[str, str]]
) -> Iterator[str]:
    """Refuses edited values that `inherit` overrules; warns of those that were deployed like this before."""
    present = stated.keys() & found.topics.keys()
    defaults = wanted_topics.defaults(found.controller, present, list(_CHECKED), timeout=ANSWER_SECONDS)
    for topic, values in sorted(defaults.items()):
        for setting in overruled.differences(stated[topic], values):
            value, default = stated[topic][setting], values[setting]
            if "overruled" in olds or topic not in olds.get("topics", ()):
                is_refused = olds.get("overruled", {}).get(topic, {}).get(setting) != value
            else:  # an older state does not say what was deployed
                is_refused = overruled.loses_messages(setting, value, default)
            if is_refused:
                yield overruled.message(topic, setting, value, default)
            else:
                tell(overruled.message(topic, setting, value, default))


def _ignored(found: Found, wanted: Mapping[str, WantedTopic]) -> Iterator[str]:
    """Settings that the cluster would take for new topics, and go on with values of its own."""
    new = {name: topic for name, topic in wanted.items() if name not in found.topics}
    names = sorted({setting for topic in new.values() for setting in topic.settings})
    shown = wanted_topics.in_force(found.controller, new, (), names, timeout=ANSWER_SECONDS)
    for setting in names:
        given = {
            values[setting]
            for name, values in shown.items()
            if setting in values
            and not same(values[setting], new[name].settings.get(setting, values[setting]))
        }
        if given:
            yield (
                f"the cluster ignores {setting} of new topics and has {' or '.join(sorted(given))}. If that "
                "will do, add it to the list messaging:kafka.without"
            )


def _limited(found: Found, new: set[str]) -> Iterator[str]:
    """Clients whose quotas somebody else has set: they would be overwritten."""
    if new and (taken := new & cluster.limited_clients(found.controller, timeout=ANSWER_SECONDS)):
        yield (
            f"the cluster has quotas already that this stack has not made: {', '.join(sorted(taken))}. Take "
            "them out of `quotas` in schemas/streams.yaml, or have them removed there first"
        )


def _in_force(
    found: Found, wanted: Mapping[str, WantedTopic], without: list[str]
) -> dict[str, dict[str, str]]:
    """What the cluster decides alone about topics, for policies to judge."""
    if not without:
        return {}
    new = {name: topic for name, topic in wanted.items() if name not in found.topics}
    kept = wanted.keys() & found.topics.keys()
    return wanted_topics.in_force(found.controller, new, kept, without, timeout=ANSWER_SECONDS)


def _inherited(
    found: Found, wanted: Mapping[str, WantedTopic], without: list[str]
) -> dict[str, dict[str, str]]:
    """The cluster's defaults for settings that topics leave to it."""
    unset = {
        name: settings for name, topic in wanted.items() if (settings := _unset(topic).difference(without))
    }
    new = {name: wanted[name] for name in unset if name not in found.topics}
    values = wanted_topics.in_force(found.controller, new, (), list(_CHECKED), timeout=ANSWER_SECONDS)
    kept = unset.keys() & found.topics.keys()
    values |= wanted_topics.defaults(found.controller, kept, list(_CHECKED), timeout=ANSWER_SECONDS)
    return {
        name: {setting: value for setting, value in values.get(name, {}).items() if setting in settings}
        for name, settings in unset.items()
    }


def _unset(topic: WantedTopic) -> set[str]:
    """The checked settings that a topic does not set; a compacted one needs no retention time."""
    needless = {"retention.ms"} if topic.settings.get("cleanup.policy") == "compact" else set()
    return {*_CHECKED} - topic.settings.keys() - needless


def _refused(found: Found, wanted: Mapping[str, WantedTopic]) -> Iterator[str]:
    """What the cluster says against new topics, and against the settings of those that it has."""
    judge = found.controller
    new = {name: topic for name, topic in wanted.items() if name not in found.topics}
    kept = {name: topic for name, topic in wanted.items() if name in found.topics}
    # Kafka compares a new name with existing topics only.
    yield from (collision_message(*pair) for pair in collisions(new))
    for name, reason in wanted_topics.refused_topics(judge, new, timeout=ANSWER_SECONDS):
        yield f"the cluster would not create the topic {name}: {reason}"
    for name, reason in wanted_topics.refused_settings(judge, kept, timeout=ANSWER_SECONDS):
        yield f"the cluster would not take the settings of the topic {name}: {reason}"
