"""Finds brokers' settings and subjects' levels that were changed by hand. Pure."""

from collections.abc import Collection, Iterator, Mapping

from messaging.cluster.findings import Finding, ManualChange
from messaging.config.broker_settings import are_forgotten, same
from messaging.operations.health.answers import Answers
from messaging.report import retention
from messaging.report.by_hand import ALL_BROKERS

_DURABILITY = frozenset(
    {
        "log.flush.interval.messages",
        "log.flush.interval.ms",
        "min.insync.replicas",
        "producer.id.expiration.ms",
        "transaction.partition.verification.enable",
        "unclean.leader.election.enable",
        *retention.OF_BROKERS.values(),
    }
)
"""Settings that decide whether an acknowledged message stays. Others count only if the stack sets them."""


def judge_settings(answers: Answers, current: Collection[str]) -> Iterator[Finding]:
    """Compares dynamic settings with the declared ones, on the brokers whose metadata is `current`."""
    if (declared := answers.declared.settings) is None:
        return
    brokers = [name for name in answers.settings if name in current]
    for name in brokers[:1]:
        yield from _changed(answers, ALL_BROKERS, declared, answers.defaults[name])
    for name in brokers:
        yield from _changed(answers, name, declared, {**declared, **answers.settings[name]})


def _changed(
    answers: Answers, subject: str, declared: Mapping[str, str], live: Mapping[str, str]
) -> Iterator[Finding]:
    what = (
        "is missing, as after a loss of Kafka's metadata"
        if are_forgotten(declared, live)
        else "was changed by hand"
    )
    for key in sorted(_DURABILITY | declared.keys()):
        wanted = declared.get(key)
        actual = live.get(key)
        if wanted == actual or (wanted is not None and actual is not None and same(wanted, actual)):
            continue
        cure = answers.command("repair")
        advice = ""
        reverted = {name: value for name, value in {**live, key: wanted}.items() if value is not None}
        if key in retention.shortened_of_brokers(live, reverted):
            cure = ""
            advice = (
                "Reverting it would delete messages. To keep it, declare it in messaging:cluster.settings"
            )
        yield Finding(
            kind="setting",
            subject=subject,
            cause=f"{key} of {subject} {what}: {wanted or 'not set'} -> {actual or 'not set'}",
            cure=cure,
            advice=advice,
            change=ManualChange(name=key, declared=wanted, actual=actual),
        )


def judge_levels(answers: Answers) -> Iterator[Finding]:
    """Compares the compatibility level of each subject with the declared one."""
    cure = answers.command("repair") if answers.is_own else f"pulumi up --stack {answers.stack} --refresh"
    existing = answers.subjects if isinstance(answers.subjects, frozenset) else ()
    for inputs in answers.declared.subject_inputs:
        name = inputs["subject"]
        wanted = inputs.get("compatibility")
        actual = answers.levels.get(name)
        if name in existing and wanted and actual and actual != wanted:
            yield Finding(
                kind="level",
                subject=name,
                cause=f"the compatibility level of {name} was changed by hand: {wanted} -> {actual}",
                cure=cure,
                change=ManualChange(name="compatibility", declared=wanted, actual=actual),
            )
