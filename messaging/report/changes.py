"""Classifies the steps of a preview by their impact, and finds their differences and a verdict. Pure."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from difflib import SequenceMatcher
from enum import StrEnum
from typing import Any, Self

from messaging.conventions import tokens
from messaging.conventions.kafka_objects import identify
from messaging.conventions.urns import Urn
from messaging.docker.engine_ping import STAND_IN
from messaging.report import retention
from messaging.report.preview import (
    CREATE,
    DELETE,
    REFRESH,
    REPLACE,
    SAME,
    UPDATE,
    Diagnostic,
    Preview,
    Step,
    Violation,
)
from messaging.report.retention import Settings
from messaging.texts.documents import load_json
from messaging.texts.text import counted

_DATA = {tokens.TOPIC, tokens.VOLUME, tokens.NETWORK, tokens.SUBJECT}
"""Types whose deletion loses data, or access to it."""
_AUXILIARY = (tokens.COMPONENT_PREFIX, tokens.PROVIDER_PREFIX, tokens.STACK, "pulumi-python:dynamic/")
"""Prefixes of types that only group, check or wait. `classify` has the exceptions."""
_IN_PLACE = {"memory", "memorySwap", "cpuShares", "restart", "mustRun", "destroyGraceSeconds"}
"""Properties that change without a new container."""

_NAMES = ("name", "label", "id", "volumeName", "containerPath", "internal", "file")
"""Keys that identify an entry of a list."""


class Impact(StrEnum):
    """The effect of a change on users, the most severe first, with a short description."""

    description: str

    DESTROY = "destroy", "is deleted with its data"
    ELSEWHERE = "elsewhere", "is looked for on another Docker engine"
    SHORTEN = "shorter retention", "deletes data that would have been kept"
    ROLLING = "rolling restart", "Kafka nodes, one after another"
    REPLACE = "replace", "is unavailable for a moment"
    DYNAMIC = "dynamic", "takes effect while everything runs"
    KEEP = "keep", "leaves the stack, and stays on its host until `messaging reclaim --volumes`"
    NEW = "new", "is added"
    CHECK = "check", "checks and gates only"

    def __new__(cls, value: str, description: str) -> Self:
        """Stores the description beside the value."""
        member = str.__new__(cls, value)
        member._value_ = value
        member.description = description
        return member


@dataclass(frozen=True, kw_only=True)
class Change:
    """One resource's change."""

    kind: Impact
    step: Step
    warning: str = ""
    """The preview's message about it, if that is more severe than its values show."""


def changes(steps: Iterable[Step], messages: Sequence[Diagnostic] = ()) -> list[Change]:
    """Classifies the steps of a preview, and sorts them by severity and name.

    Broker settings that were changed by hand are not in the state. Only the preview's messages show that
    reverting them deletes messages.
    """
    lines = [
        line
        for message in messages
        if message.severity != "warning"  # the program's, about values that the steps have
        for line in message.text.splitlines()
        if line.startswith(retention.LESS)
    ]
    of_backup = [line for line in lines if line.startswith(retention.LESS_OF_BACKUP)]
    of_topics = {match[1]: line for line in lines if (match := retention.BY_HAND_PATTERN.search(line))}
    of_brokers = [line for line in lines if line not in (*of_backup, *of_topics.values())]
    changes = []
    steps = [*steps]
    clusters = [step for step in steps if step.type == tokens.CLUSTER_SETTINGS]
    for step in steps:
        warnings = of_brokers if (step.type, step.operation) == (tokens.CLUSTER_SETTINGS, UPDATE) else []
        if step.type == tokens.BACKUP_STORE and step.operation in {SAME, UPDATE}:
            before, after = (inputs.get("keepSeconds", 0) for inputs in (step.old, step.new))
            is_shorter = after < before and step.old.get("to") == step.new.get("to")
            warnings = of_backup or ([retention.shorter_keep(before, after)] if is_shorter else [])
        if (step.type, step.operation) == (tokens.CONTAINER, REPLACE):
            warnings = [text] if (text := retention.container_warning(step.old, step.new)) else []
        if (step.type, step.operation) == (tokens.TOPIC, UPDATE):
            warnings = [text] if (text := retention.topic_warning(*_of_topic(step, clusters))) else []
        if step.type == tokens.TOPIC and step.operation != REFRESH and step.new.get("name") in of_topics:
            warnings = [of_topics[step.new["name"]]]
        if warnings:
            changes.append(Change(kind=Impact.SHORTEN, step=step, warning="; ".join(dict.fromkeys(warnings))))
        elif step.operation not in {SAME, REFRESH}:
            changes.append(Change(kind=classify(step), step=step))
    order = list(Impact)
    return sorted(changes, key=lambda change: (order.index(change.kind), change.step.type, change.step.name))


def classify(step: Step) -> Impact:
    """Returns the impact of one step."""
    parent = Urn(step.urn).parent_type
    has_effect = step.type in {tokens.SUBJECT, tokens.CLUSTER_SETTINGS}
    is_auxiliary = step.type.startswith(_AUXILIARY) and not has_effect
    if step.operation in {UPDATE, REPLACE} and _moves(step):
        return Impact.ELSEWHERE
    if (step.operation, step.type) == (DELETE, tokens.VOLUME) and parent == tokens.RETAINED_VOLUME:
        return Impact.KEEP
    if step.type == tokens.LOG_LEVEL:
        return Impact.DYNAMIC
    if step.operation in {CREATE, DELETE}:
        impact = Impact.NEW if step.operation == CREATE else Impact.DESTROY
        return Impact.CHECK if is_auxiliary else impact
    if step.operation == REPLACE:
        if step.type in _DATA:
            return Impact.DESTROY
        is_node = step.type == tokens.CONTAINER and parent == tokens.KAFKA_NODE
        return Impact.ROLLING if is_node else Impact.REPLACE
    if _keeps_less(step):
        return Impact.SHORTEN
    is_live = step.type in {tokens.LOAD_BALANCER_CONFIG, tokens.KAFKA_PROVIDER, tokens.REBALANCE}
    return Impact.CHECK if is_auxiliary and not is_live else Impact.DYNAMIC


def needed_overrides(steps: Sequence[Step]) -> list[str]:
    """Returns the overrides that confirm these steps' shorter retentions, as far as the values show them."""
    clusters = [step for step in steps if step.type == tokens.CLUSTER_SETTINGS and step.operation != REFRESH]
    names = [retention.brokers_override(*_brokers(step)) for step in clusters if step.operation == UPDATE]
    topics = (step for step in steps if (step.type, step.operation) == (tokens.TOPIC, UPDATE))
    names += [retention.topic_override(*_of_topic(step, clusters)) for step in topics]
    return sorted(filter(None, names))


def _brokers(step: Step) -> tuple[Settings, Settings]:
    return step.old.get("settings") or {}, step.new.get("settings") or {}


def _of_topic(
    step: Step, clusters: Sequence[Step]
) -> tuple[str, Settings, Settings, tuple[Settings, Settings] | None]:
    """Returns a topic's name, its settings before and after, and those of its brokers.

    The names of a platform's resources have the same prefix.
    """
    candidates = [
        candidate
        for candidate in clusters
        if step.name.startswith(candidate.name.removesuffix("kafka-settings"))
    ]
    cluster = max(candidates, key=lambda candidate: len(candidate.name), default=None)
    before, after = (inputs.get("config") or {} for inputs in (step.old, step.new))
    return step.new.get("name", step.name), before, after, _brokers(cluster) if cluster else None


def _keeps_less(step: Step) -> bool:
    return step.type == tokens.CLUSTER_SETTINGS and bool(retention.shortened_of_brokers(*_brokers(step)))


def _moves(step: Step) -> bool:
    if step.type == tokens.PREFLIGHT:  # its input is the configured address, not the environment's
        return bool(step.old.get("dockerHost") != step.new.get("dockerHost"))
    old = step.old.get("host") or ""
    new = step.new.get("host") or ""
    # Without an address, the provider uses the environment's engine, which the preflight checks.
    return step.type == tokens.DOCKER_PROVIDER and new not in {old, ""} and STAND_IN not in f"{old} {new}"


def between(base: Preview, branch: Preview) -> list[Step]:
    """Returns the steps from one plan to the other, for a comparison without a state."""
    before = {step.urn: step for step in base.steps if step.operation == CREATE}
    after = {step.urn: step for step in branch.steps if step.operation == CREATE}
    # The program gives a moved object its former URN, as when a quota passes to another stream.
    moved = {identify(step.type, step.new): urn for urn, step in before.items() if urn not in after}
    for urn, step in after.items():
        if urn not in before and (object_ := identify(step.type, step.new)) and object_ in moved:
            before[urn] = before.pop(moved.pop(object_))
    gone = [step for urn, step in before.items() if urn not in after]
    steps = [Step(operation=DELETE, urn=step.urn, type=step.type, old=step.new) for step in gone]
    for urn, step in after.items():
        if urn not in before:
            steps.append(step)
        elif before[urn].new != step.new:
            steps.append(_changed(before[urn], step))
        elif step.type == tokens.CLUSTER_SETTINGS:  # topics inherit from it
            steps.append(replace(step, operation=SAME, old=step.new))
    return steps


def _changed(before: Step, after: Step) -> Step:
    old = before.new
    new = after.new
    keys = {key for key in {*old, *new} if old.get(key) != new.get(key)}
    replaces = {
        tokens.CONTAINER: bool(keys - _IN_PLACE),
        tokens.VOLUME: True,
        tokens.NETWORK: True,
        tokens.TOPIC: "name" in keys or new.get("partitions", 0) < old.get("partitions", 0),
        tokens.SUBJECT: "subject" in keys,
    }
    operation = REPLACE if replaces.get(after.type) else UPDATE
    changed = tuple(sorted(keys))
    return Step(operation=operation, urn=after.urn, type=after.type, old=old, new=new, changed=changed)


@dataclass(frozen=True)
class Caution:
    """A warning about a change that is allowed."""

    text: str
    short: str = ""
    """The text for the verdict; empty if it does not affect the verdict."""


@dataclass(kw_only=True)
class ChangeReview:
    """A change with all results of its review."""

    preview: Preview
    changes: Sequence[Change] = ()
    compared: str
    """Sentences that say what the change was compared with."""
    is_compared: bool = True
    """Whether ``changes`` are reliable; otherwise the report omits them."""
    refusals: Sequence[Diagnostic] = ()
    """Errors of separate checks, which a preview with a state would report."""
    schema_findings: Sequence[Diagnostic] = ()
    """What the comparison with the base's schemas found. Its errors are among the refusals, too."""
    by_base: Sequence[Violation] = ()
    """Mandatory violations that only the base's policies report."""
    cautions: list[Caution] = field(default_factory=list)
    base: Preview | None = None
    """The preview without the change, if there is one."""
    judged: Preview | None = None
    """The change under the base's policies, if it alters the policies."""

    @property
    def caused(self) -> Preview:
        """The preview without the warnings that the base has, too."""
        messages = [message for message in self.preview.messages if not self._is_old_message(message)]
        violations = [
            violation for violation in self.preview.violations if not self._is_old_violation(violation)
        ]
        return replace(self.preview, messages=messages, violations=tuple(violations))

    def _is_old_message(self, message: Diagnostic) -> bool:
        is_known = self.base is not None and message in self.base.messages
        return message.severity != "error" and (is_known or STAND_IN in message.text)

    def _is_old_violation(self, violation: Violation) -> bool:
        if violation.mandatory or not self.is_compared:
            return False
        if self.base is not None:
            return violation in self.base.violations
        is_touched = any(change.step.urn == violation.urn for change in self.changes)
        return not is_touched and (self.judged is None or violation in self.judged.violations)

    @property
    def unchecked_subjects(self) -> list[Step]:
        """The changes of subjects at the level NONE, whose schemas nothing checks."""
        subjects = (change.step for change in self.changes if change.step.type == tokens.SUBJECT)
        return [step for step in subjects if step.new.get("compatibility") == "NONE"]

    @property
    def errors(self) -> list[Diagnostic]:
        """Everything that failed."""
        return [*self.preview.errors, *self.refusals]

    @property
    def blocked(self) -> bool:
        """Whether the change must not be made."""
        return self.preview.failed or bool(self.refusals or self.by_base) or not self.preview.packs

    @property
    def verdict(self) -> str:
        """The most severe finding."""
        broken = sum(violation.mandatory for violation in self.preview.violations) + len(self.by_base)
        kinds = [change.kind for change in self.changes]
        warnings = [
            f"{counted(kinds.count(kind), noun)} {verb}"
            for kind, noun, verb in (
                (Impact.DESTROY, "resource", "would go"),
                (Impact.ELSEWHERE, "resource", "would be looked for elsewhere"),
                (Impact.SHORTEN, "change", "would delete messages"),
            )
            if kind in kinds
        ]
        warnings += dict.fromkeys(caution.short for caution in self.cautions if caution.short)
        if broken:
            return f"❌ blocked by {counted(broken, 'policy violation')}"
        if self.preview.failed:
            return "❌ failed"
        if self.refusals:
            return f"❌ refused: {counted(len(self.refusals), 'error')}"
        if not self.preview.packs:
            return "❌ judged by no policy"
        if warnings:
            return f"⚠️ {', '.join(warnings)}"
        effective = len(kinds) - kinds.count(Impact.CHECK)
        return f"✅ {counted(effective, 'change')}" if effective else "✅ no change"


def differences(old: Any, new: Any, path: str = "") -> Iterator[tuple[str, Any, Any]]:
    """The leaves that differ, each with its path.

    Entries of lists are found by name where they have one, and by index otherwise. A text that is a JSON
    document, such as a schema, is compared as one, and any other schema by its lines.
    """
    before = _members(old)
    after = _members(new)
    if before is None or after is None:
        if (
            old != new
            and path.endswith("schema")
            and all(isinstance(side, str) and "\n" in side for side in (old, new))
        ):
            yield from _changed_lines(old.splitlines(), new.splitlines(), path)
        elif old != new:
            yield path, old, new
        return
    for key in sorted({*before, *after}):
        suffix = key if key.startswith("[") or not path else f".{key}"
        yield from differences(before.get(key), after.get(key), f"{path}{suffix}")


def _changed_lines(old: list[str], new: list[str], path: str) -> Iterator[tuple[str, Any, Any]]:
    for verb, start, end, new_start, new_end in SequenceMatcher(None, old, new).get_opcodes():
        if verb != "equal":
            was, now = (
                " ".join(" ".join(lines).split()) for lines in (old[start:end], new[new_start:new_end])
            )
            yield f"{path}:{new_start + 1}", was or None, now or None


def _members(value: Any) -> Mapping[str, Any] | None:
    """Returns the members of a list, mapping or JSON text; None for a scalar."""
    if isinstance(value, str) and value[:1] in {"{", "["}:
        try:
            value = load_json(value)
        except ValueError:
            return None
    if isinstance(value, dict):
        return value
    if not isinstance(value, list):
        return None
    named = dict(_named(item, f"[{index}]") for index, item in enumerate(value))
    return named if len(named) == len(value) else {f"[{index}]": item for index, item in enumerate(value)}


def _named(entry: Any, index: str) -> tuple[str, Any]:
    if isinstance(entry, str) and entry.partition("=")[0].isidentifier() and "=" in entry:
        return entry.partition("=")[0], entry.partition("=")[2]
    if not isinstance(entry, dict):
        return index, entry
    name = str(next((entry[key] for key in _NAMES if key in entry), index))
    return name, entry["value"] if set(entry) == {"label", "value"} else entry
