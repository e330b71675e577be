"""ExistingIdentity: an existing cluster that a stack uses, checked in every preview.

The check refuses a different cluster than before, existing topics that are not adopted, and whatever the
cluster would reject. Topics and subjects are ``deleted_with`` this resource, so `pulumi destroy` keeps them.
"""

import os
import shutil
from collections.abc import Collection, Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Any

from messaging.components.dynamic import kafka_drift
from messaging.components.dynamic.provider import DynamicResource, EmptyProvider, notify
from messaging.components.dynamic.topics import RECORDED, stale_state_refusals
from messaging.config.broker_settings import same
from messaging.conventions.cluster_ids import are_of_one_platform
from messaging.kafka import cluster, wanted_topics
from messaging.kafka.protocol import Address, NodeError, first_accessible
from messaging.kafka.wanted_topics import ExistingTopics, WantedTopic
from messaging.security import aws, oauth_settings
from messaging.security.credentials import Account, Credentials, PasswordAccount
from messaging.streams import age_limit, overruled
from messaging.streams.catalogue.names import collision_message, collisions
from messaging.texts.phrases import entry_file, first_few, join_phrases, phrase, stack_key, unless_stream

ANSWER_SECONDS = 10.0
"""Timeout of each request; hosted clusters may be far away."""
_Topics = Mapping[str, WantedTopic]
_RECREATE = "`pulumi up --refresh` creates them again, empty"
_CHECKED = ("cleanup.policy", "min.insync.replicas", "retention.ms")
"""Settings that a topic may inherit, and that policies need."""
_KEYS = {
    "security.protocol": "encrypted",
    "sasl.mechanism": "login",
    "sasl.username": "user",
    "ssl.ca.location": "authority",
    "ssl.certificate.location": "certificate",
    "client id": "user",
    "token URL": "tokenUrl",
    "https.ca.location": "tokenAuthority",
}
"""The stack's key for each client setting that a login error may name."""
_OF_OWN_PLUGIN = {
    "sasl.oauthbearer.audience": "kafka.audience",
    "sasl.oauthbearer.extensions": "kafka.extensions",
    "https.ca.pem": "kafka.tokenAuthority",
}
_PLUGIN = "pulumi-resource-kafka"
_ASKED = ("login", "mustBeNamed", "adopted", "without")
"""The inputs that every check has, and that are not stored."""


class ExistingIdentityProvider(EmptyProvider):
    """Does all its work in its check."""

    id_format = "{clusterId}"
    # Only the next check reads this input, and Pulumi stores new inputs even without an update.
    ignored_inputs = ("overruled",)
    names_entries = True
    check_only = (*_ASKED, RECORDED, kafka_drift.CHANGES)

    def check_inputs(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """Refuse the wrong cluster and unacceptable topics; fill in the cluster's id and settings."""
        login, must_be_named, adopted, without = (news[key] for key in _ASKED)
        wanted = {name: WantedTopic.of(topic) for name, topic in news["topics"].items()}
        news["topics"] = sorted(wanted)
        changes = news.get(kafka_drift.CHANGES, {})
        try:
            live = find(news["brokers"], login, {*wanted, *adopted, *changes.get("deleted", ())})
            # The state's id comes first: its topics are in that cluster, whatever the stack's file says.
            expected = list(filter(None, (olds.get("clusterId"), news["clusterId"])))
            if news["clusterId"] and are_of_one_platform(expected[0], news["clusterId"]):
                expected = [news["clusterId"]]  # a recovery has brought the topics there
            if wrong := _wrong_cluster(live, expected, news["brokers"], must_be_named=must_be_named):
                return [wrong]
            news["clusterId"] = live.cluster_id
            # Another check had a topic or quota before it moved here, but the state has it all the same.
            deployed = {*olds.get("topics", ()), *news.get(RECORDED, ())}
            own_quotas = {*olds.get("quotas", ()), *changes.get("quotas", ())}
            new = {name: topic for name, topic in wanted.items() if name not in live.topics}
            kept = {name: topic for name, topic in wanted.items() if name in live.topics}
            refused = [
                *plugin_faults(login, os.environ),
                *_conflicts(live, wanted, {*deployed, *adopted}),
                *stale_state_refusals(live.topics, news.get(RECORDED, {})),
                *kafka_drift.of_topics(
                    live.controller,
                    changes,
                    live.topics,
                    {name: topic.settings for name, topic in wanted.items()},
                    overrides=news.get("overrides", {}),
                    ignored=without,
                    timeout=ANSWER_SECONDS,
                ),
                *_absent(live, adopted, deployed),
                *_without_effect(live, olds, news.get("overruled", {})),
                *_refused(live.controller, new, kept),
                *_ignored(live, new),
                *_quota_conflicts(live, set(news["quotas"]) - own_quotas),
            ]
            if gone := sorted(wanted.keys() & deployed - live.topics.keys() - {*adopted}):
                notify(f"topics of this stack are missing in the cluster: {', '.join(gone)}. {_RECREATE}")
            in_force = partial(wanted_topics.effective_settings, live.controller, timeout=ANSWER_SECONDS)
            news["inForce"] = in_force(new, kept, without) if without else {}
            if inherited := _inherited(live, wanted, without):
                news["inherited"] = inherited
        except NodeError as error:
            named = [
                phrase(f"{setting} is ", stack_key(f"kafka.{key}"))
                for setting, key in _KEYS.items()
                if setting in str(error)
            ]
            where = phrase(" In the stack's file, ", join_phrases(", ", named), ".") if named else ""
            return [phrase("cannot connect to the cluster of ", stack_key("kafka"), f": {error}.", where)]
        return refused

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Leave the cluster unchanged."""
        notify(f"nothing was removed from the Kafka cluster {_id}: its topics and messages are all there")


class ExistingIdentity(DynamicResource, provider=ExistingIdentityProvider):
    """The cluster, whose id is this resource's, with the names of the topics that the stack has there.

    Policies check two inputs, both by topic: ``inForce`` has the values of the settings that the cluster
    decides alone, and ``inherited`` the cluster's defaults for those that a topic does not set.
    """


def login_inputs(login: Credentials | None) -> dict[str, Any]:
    """Return the credentials as a check-only input."""
    if login is None:
        return {}
    inputs = {"trust": login.trust, "pair": login.pair, "isEncrypted": login.is_encrypted}
    if isinstance(login.account, PasswordAccount):
        account = login.account
        inputs |= {"mechanism": account.mechanism, "user": account.user, "password": account.password}
    elif login.oauth:
        inputs["oauth"] = login.oauth.settings()
    elif login.account:
        # Tokens expire soon, so the check requests its own.
        inputs["mechanism"] = aws.MECHANISM
    return inputs


def plugin_faults(login: Mapping[str, Any], environment: Mapping[str, str]) -> Iterator[str]:
    """Refuse a login that would pass the preview, and then fail in Pulumi's official Kafka plugin."""
    keys = [key for setting, key in _OF_OWN_PLUGIN.items() if setting in login.get("oauth", ())]
    if keys and not _is_own_plugin(environment):
        yield (
            f"Pulumi's official kafka plugin cannot use {' or '.join(keys)}. Use this project's plugin: "
            "export MESSAGING_KAFKA_PLUGIN=own, and run the `pulumi` of the project's virtual environment"
        )


def _is_own_plugin(environment: Mapping[str, str]) -> bool:
    """Whether Pulumi uses our kafka plugin: a script, unlike the official one. A plugin on PATH wins."""
    home = Path(environment.get("PULUMI_HOME") or Path.home() / ".pulumi")
    installed = next(home.glob(f"plugins/resource-kafka-v*/{_PLUGIN}"), None)
    plugin = shutil.which(_PLUGIN, path=environment.get("PATH")) or installed
    if plugin is None:
        return False
    with Path(plugin).open("rb") as file:
        return file.read(2) == b"#!"


def find(servers: str, given: Mapping[str, Any], topics: set[str]) -> ExistingTopics:
    """Describe the cluster, through the first bootstrap server that accepts the ``given`` login."""
    login: Credentials | None = None
    account: Account | None = None
    if given.get("mechanism") == aws.MECHANISM:
        account = aws.account(servers, [])
    elif "oauth" in given:
        account = oauth_settings.account(given["oauth"], [])
    elif "mechanism" in given:
        account = PasswordAccount(**{key: given[key] for key in ("mechanism", "user", "password")})
    if given:
        login = Credentials(
            trust=given["trust"], pair=given["pair"], account=account, is_encrypted=given["isEncrypted"]
        )
    parts = [server.rpartition(":") for server in servers.split(",")]
    brokers = [Address(host=host.strip("[]"), port=int(port), login=login) for host, _, port in parts]
    return wanted_topics.find(
        first_accessible(brokers, timeout=ANSWER_SECONDS), topics, timeout=ANSWER_SECONDS
    )


def _wrong_cluster(live: ExistingTopics, expected: list[str], brokers: str, *, must_be_named: bool) -> str:
    """Why this is not the cluster that the stack may change; empty if it is."""
    actual = f"{brokers} belongs to the Kafka cluster {live.cluster_id}"
    if others := [cluster_id for cluster_id in expected if cluster_id != live.cluster_id]:
        if are_of_one_platform(others[0], live.cluster_id):
            return phrase(
                f"{actual}, and this stack works on {others[0]}: a recovery has replaced one with the other. "
                "The platform's stack has the right addresses and id in its outputs. Take them from there, "
                "for a SharedPlatform or for ",
                stack_key("kafka.brokers"),
                " and ",
                stack_key("kafka.clusterId"),
            )
        return phrase(
            f"{actual}, and this stack works on {others[0]}. Correct ",
            stack_key("kafka.brokers"),
            " or clusterId; for another cluster, make another stack",
        )
    if must_be_named and not expected:
        return phrase(
            f"{actual}. A production stack must name the cluster that it may change. If it is this one: ",
            unless_stream("pulumi config set --path ", instead="set "),
            stack_key("kafka.clusterId"),
            unless_stream("", instead=" to"),
            f" {live.cluster_id}",
        )
    return ""


def _conflicts(live: ExistingTopics, wanted: _Topics, known: set[str]) -> Iterator[str]:
    """Refuse existing topics that are not adopted, or whose partitions or replicas cannot be changed."""
    if unmanaged := sorted((live.topics.keys() & wanted.keys()) - known):
        yield phrase(
            f"the cluster already has topics that this stack did not create: {', '.join(unmanaged)}. To "
            "keep them with their messages for the streams of these names, add them to ",
            unless_stream("the list "),
            stack_key("kafka.adopt"),
            ". If they are somebody else's, rename the streams in ",
            entry_file(*unmanaged),
        )
    partitions = {}
    replicas = {}
    for name in sorted(live.topics.keys() & wanted.keys() & known):
        actual = live.topics[name]
        size = wanted[name].size
        if actual.partitions > size.partitions:
            partitions[name] = phrase(
                f"the topic {name} has {actual.partitions} partitions and would have {size.partitions}: "
                "Kafka cannot remove any. Set its stream's partitions in ",
                entry_file(name),
                f" to {actual.partitions}",
            )
        if actual.replicas != size.replicas:
            replicas[name] = phrase(
                f"the topic {name} has {actual.replicas} replicas and would have {size.replicas}. Set its "
                "stream's replicas in ",
                entry_file(name),
                f" to {actual.replicas}, or have the cluster's operators change them first",
            )
    yield from (*first_few(partitions), *first_few(replicas))


def _absent(live: ExistingTopics, adopted: list[str], deployed: Collection[str]) -> Iterator[str]:
    if missing := [name for name in adopted if name not in live.topics]:
        then = _RECREATE if any(name in deployed for name in missing) else "`pulumi up` creates them"
        yield phrase(
            stack_key("kafka.adopt"),
            f" has topics that are not in the cluster: {', '.join(missing)}. Take them out of the list; "
            f"then {then}",
        )


def _without_effect(
    live: ExistingTopics, olds: Mapping[str, Any], stated: Mapping[str, Mapping[str, str]]
) -> Iterator[str]:
    """Refuses edited values that `inherit` overrules; warns of those that were deployed like this before."""
    present = stated.keys() & live.topics.keys()
    defaults = wanted_topics.defaults(live.controller, present, list(_CHECKED), timeout=ANSWER_SECONDS)
    for topic, values in sorted(defaults.items()):
        for setting in overruled.differences(stated[topic], values):
            value = stated[topic][setting]
            default = values[setting]
            if "overruled" in olds or topic not in olds.get("topics", ()):
                is_refused = olds.get("overruled", {}).get(topic, {}).get(setting) != value
            else:  # an older state does not say what was deployed
                is_refused = overruled.loses_messages(setting, value, default)
            if is_refused:
                yield overruled.message(topic, setting, value, default)
            else:
                notify(overruled.message(topic, setting, value, default))


def _ignored(live: ExistingTopics, new: _Topics) -> Iterator[str]:
    """Refuse settings of new topics that the cluster would accept but ignore."""
    names = sorted({setting for topic in new.values() for setting in topic.settings})
    shown = wanted_topics.effective_settings(live.controller, new, (), names, timeout=ANSWER_SECONDS)
    for setting in names:
        given = {
            values[setting]
            for name, values in shown.items()
            if setting in values
            and not same(values[setting], new[name].settings.get(setting, values[setting]))
        }
        if given:
            yield phrase(
                f"the cluster ignores {setting} of new topics and has {' or '.join(sorted(given))}. If that "
                "will do, add it to ",
                unless_stream("the list "),
                stack_key("kafka.without"),
            )


def _quota_conflicts(live: ExistingTopics, new: set[str]) -> Iterator[str]:
    """Refuse to overwrite quotas that the stack did not create."""
    if new and (taken := new & cluster.clients_with_quota(live.controller, timeout=ANSWER_SECONDS)):
        yield phrase(
            f"the cluster already has quotas that this stack did not create: {', '.join(sorted(taken))}. "
            "Take them out of `quotas` in ",
            entry_file(*(f"quota of {client}" for client in sorted(taken))),
            ", or have them removed there first",
        )


def _inherited(live: ExistingTopics, wanted: _Topics, without: list[str]) -> dict[str, dict[str, str]]:
    """Return, by topic, the cluster's defaults for the checked settings that the topic does not set."""
    unset = {}
    for name, topic in wanted.items():
        needless = {"retention.ms"} if topic.settings.get("cleanup.policy") == "compact" else set()
        if settings := {*_CHECKED}.difference(topic.settings, needless, without):
            unset[name] = settings
    new = {name: wanted[name] for name in unset if name not in live.topics}
    values = wanted_topics.effective_settings(
        live.controller, new, (), list(_CHECKED), timeout=ANSWER_SECONDS
    )
    kept = unset.keys() & live.topics.keys()
    values |= wanted_topics.defaults(live.controller, kept, list(_CHECKED), timeout=ANSWER_SECONDS)
    return {
        name: {setting: value for setting, value in values.get(name, {}).items() if setting in settings}
        for name, settings in unset.items()
    }


def _refused(controller: Address, new: _Topics, kept: _Topics) -> Iterator[str]:
    """Yield the cluster's objections to new topics, and to the settings of existing ones."""
    # Kafka compares a new name with existing topics only.
    yield from (collision_message(*pair) for pair in collisions(new))
    for verb, refused in (
        ("create", wanted_topics.refused_topics(controller, new, timeout=ANSWER_SECONDS)),
        ("take the settings of", wanted_topics.refused_settings(controller, kept, timeout=ANSWER_SECONDS)),
    ):
        yield from first_few(
            {
                name: _with_remedy(f"the cluster would not {verb} the topic {name}: {reason}")
                for name, reason in refused
            }
        )


def _with_remedy(refusal: str) -> str:
    """Say what to do if the cluster refuses the age limit, which no entry has to state."""
    for setting, effect in (
        (age_limit.SETTING, f"sets {age_limit.FORMER_SETTING} instead, as Kafka before 3.6 calls it"),
        (
            age_limit.FORMER_SETTING,
            "sets no limit, and Kafka may delete an old message at once",
        ),
    ):
        if setting in refusal:
            return phrase(
                f"{refusal}. This setting refuses messages that are past the retention. Add {setting} to ",
                unless_stream("the list "),
                stack_key("kafka.without"),
                f": the stack then {effect}",
            )
    return refusal
