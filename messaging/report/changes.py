"""What a change does to a running platform: classes of steps, differences, a verdict. Pure."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Any, Self

from messaging.documents import load_json
from messaging.engine_ping import STAND_IN
from messaging.report import retention
from messaging.report.preview import (
    CONTAINER,
    CREATE,
    DELETE,
    REFRESH,
    REPLACE,
    SAME,
    UPDATE,
    Message,
    Preview,
    Step,
    Violation,
)
from messaging.text import counted

_DYNAMIC = "pulumi-python:dynamic/messaging:"
TOPIC, SUBJECT = "kafka:index/topic:Topic", f"{_DYNAMIC}Subject"
VOLUME, NETWORK = "docker:index/volume:Volume", "docker:index/network:Network"
CLUSTER_SETTINGS, LOAD_BALANCER_CONFIG = f"{_DYNAMIC}ClusterSettings", f"{_DYNAMIC}LoadBalancerConfig"
DOCKER, KAFKA, PREFLIGHT = "pulumi:providers:docker", "pulumi:providers:kafka", f"{_DYNAMIC}Preflight"
_DATA = {TOPIC, VOLUME, NETWORK, SUBJECT}
"""What takes data, or the way to it, along when it goes."""
_STEP_ASIDE = ("messaging:index:", "pulumi:providers:", "pulumi:pulumi:Stack", "pulumi-python:dynamic/")
"""Types of what only groups, checks or waits; not all dynamic resources do."""
_IN_PLACE = {"memory", "memorySwap", "cpuShares", "restart", "mustRun", "destroyGraceSeconds"}
"""What Docker changes in a running container, or keeps beside it."""

_NAMES = ("name", "label", "id", "volumeName", "containerPath", "internal", "file")
"""Members that entries of a list are known by."""


class Kind(StrEnum):
    """What a change means for whoever uses the platform, the gravest first, and that in a few words."""

    says: str

    DESTROY = "destroy", "goes, with what is in it"
    ELSEWHERE = "elsewhere", "is looked for on another Docker engine"
    SHORTEN = "shorter retention", "deletes messages that would have been kept"
    ROLLING = "rolling restart", "Kafka nodes, one after another"
    REPLACE = "replace", "is away for a moment"
    DYNAMIC = "dynamic", "takes effect while everything runs"
    NEW = "new", "is added"
    CHECK = "check", "checks and gates only"

    def __new__(cls, value: str, says: str) -> Self:
        """Keeps the words beside the value."""
        member = str.__new__(cls, value)
        member._value_, member.says = value, says
        return member


@dataclass(frozen=True, kw_only=True)
class Change:
    """One resource's change."""

    kind: Kind
    step: Step
    warning: str = ""
    """What was said of it, where that is graver than what its values show."""


def changes(steps: Iterable[Step], messages: Sequence[Message] = ()) -> list[Change]:
    """What the steps of a preview do, the gravest first, by name within a class.

    The state does not hold what somebody else gave the brokers, so that no value of a step shows what taking
    it back deletes: the preview's messages do.
    """
    grave = "; ".join(message.text for message in messages if message.text.startswith(retention.LESS))
    changes = [
        Change(kind=Kind.SHORTEN, step=step, warning=grave)
        if grave and (step.type, step.operation) == (CLUSTER_SETTINGS, UPDATE)
        else Change(kind=classify(step), step=step)
        for step in steps
        if step.operation not in {SAME, REFRESH}
    ]
    order = list(Kind)
    return sorted(changes, key=lambda change: (order.index(change.kind), change.step.type, change.step.name))


def classify(step: Step) -> Kind:
    """The class of one step."""
    steps_aside = step.type.startswith(_STEP_ASIDE) and step.type not in {SUBJECT, CLUSTER_SETTINGS}
    if step.operation in {UPDATE, REPLACE} and _moves(step):
        return Kind.ELSEWHERE
    if step.operation in {CREATE, DELETE}:
        acts = Kind.NEW if step.operation == CREATE else Kind.DESTROY
        return Kind.CHECK if steps_aside else acts
    if step.operation == REPLACE:
        if step.type in _DATA:
            return Kind.DESTROY
        is_node = step.type == CONTAINER and "messaging:index:KafkaNode$" in step.urn
        return Kind.ROLLING if is_node else Kind.REPLACE
    if _keeps_less(step):
        return Kind.SHORTEN
    return Kind.CHECK if steps_aside and step.type not in {LOAD_BALANCER_CONFIG, KAFKA} else Kind.DYNAMIC


def _keeps_less(step: Step) -> bool:
    if step.type == TOPIC:
        return retention.keeps_less(step.old.get("config") or {}, step.new.get("config") or {})
    old, new = step.old.get("settings") or {}, step.new.get("settings") or {}
    return step.type == CLUSTER_SETTINGS and retention.brokers_keep_less(old, new)


def _moves(step: Step) -> bool:
    if step.type == PREFLIGHT:  # it is given what the configuration says, whatever the environment says
        return bool(step.old.get("dockerHost") != step.new.get("dockerHost"))
    old, new = step.old.get("host") or "", step.new.get("host") or ""
    # Without an address, the provider uses the environment's engine, which the preflight checks.
    return step.type == DOCKER and new not in {old, ""} and STAND_IN not in f"{old} {new}"


def between(base: Preview, branch: Preview) -> list[Step]:
    """The steps that would lead from one plan to the other, where no state says what is deployed."""
    before = {step.urn: step for step in base.steps if step.operation == CREATE}
    after = {step.urn: step for step in branch.steps if step.operation == CREATE}
    gone = [step for urn, step in before.items() if urn not in after]
    steps = [Step(operation=DELETE, urn=step.urn, type=step.type, old=step.new) for step in gone]
    for urn, step in after.items():
        if urn not in before:
            steps.append(step)
        elif before[urn].new != step.new:
            steps.append(_changed(before[urn], step))
    return steps


def _changed(before: Step, after: Step) -> Step:
    old, new = before.new, after.new
    keys = {key for key in {*old, *new} if old.get(key) != new.get(key)}
    replaces = {
        CONTAINER: bool(keys - _IN_PLACE),
        VOLUME: True,
        NETWORK: True,
        TOPIC: "name" in keys or new.get("partitions", 0) < old.get("partitions", 0),
        SUBJECT: "subject" in keys,
    }
    operation = REPLACE if replaces.get(after.type) else UPDATE
    changed = tuple(sorted(keys))
    return Step(operation=operation, urn=after.urn, type=after.type, old=old, new=new, changed=changed)


@dataclass(frozen=True)
class Caution:
    """Why a change is not simply good, though nothing forbids it."""

    text: str
    short: str = ""
    """For the verdict; empty for what is only told."""


@dataclass(kw_only=True)
class Case:
    """A change, with everything that was found out about it."""

    preview: Preview
    changes: Sequence[Change] = ()
    compared: str
    """With what it was compared, as sentences."""
    is_compared: bool = True
    """Whether ``changes`` are what the change does; nothing is said of them otherwise."""
    refusals: Sequence[Message] = ()
    """Errors of checks that were asked apart: what a preview with a state would refuse."""
    by_base: Sequence[Violation] = ()
    """Mandatory violations of the base's policies that the change's own do not tell."""
    cautions: list[Caution] = field(default_factory=list)
    base: Preview | None = None
    """The plan without the change, where that was made."""
    judged: Preview | None = None
    """The change under the policies of the base, where it alters them."""

    @property
    def caused(self) -> Preview:
        """What the preview says, less the remarks and notes that it would make without the change, too."""
        messages = [message for message in self.preview.messages if not self._stands(message)]
        violations = [violation for violation in self.preview.violations if not self._is_old(violation)]
        return replace(self.preview, messages=messages, violations=tuple(violations))

    def _stands(self, message: Message) -> bool:
        is_known = self.base is not None and message in self.base.messages
        return message.severity != "error" and (is_known or STAND_IN in message.text)

    def _is_old(self, violation: Violation) -> bool:
        if violation.mandatory or not self.is_compared:
            return False
        if self.base is not None:
            return violation in self.base.violations
        is_touched = any(change.step.urn == violation.urn for change in self.changes)
        return not is_touched and (self.judged is None or violation in self.judged.violations)

    @property
    def errors(self) -> list[Message]:
        """Everything that failed."""
        return [*self.preview.errors, *self.refusals]

    @property
    def blocked(self) -> bool:
        """Whether the change must not be made."""
        return self.preview.failed or bool(self.refusals or self.by_base) or not self.preview.packs

    @property
    def verdict(self) -> str:
        """The gravest thing about it."""
        broken = len([violation for violation in self.preview.violations if violation.mandatory]) + len(
            self.by_base
        )
        kinds = [change.kind for change in self.changes]
        grave = [
            f"{counted(kinds.count(kind), noun)} {verb}"
            for kind, noun, verb in (
                (Kind.DESTROY, "resource", "would go"),
                (Kind.ELSEWHERE, "resource", "would be looked for elsewhere"),
                (Kind.SHORTEN, "change", "would delete messages"),
            )
            if kind in kinds
        ]
        grave += dict.fromkeys(caution.short for caution in self.cautions if caution.short)
        if broken:
            return f"❌ blocked by {counted(broken, 'policy violation')}"
        if self.preview.failed:
            return "❌ failed"
        if self.refusals:
            return f"❌ refused: {counted(len(self.refusals), 'error')}"
        if not self.preview.packs:
            return "❌ judged by no policy"
        if grave:
            return f"⚠️ {', '.join(grave)}"
        real = len(kinds) - kinds.count(Kind.CHECK)
        return f"✅ {counted(real, 'change')}" if real else "✅ no change"


def differences(old: Any, new: Any, path: str = "") -> Iterator[tuple[str, Any, Any]]:
    """The leaves that differ, each with its path.

    Entries of lists are found by name where they have one, and by place otherwise. A text that is a JSON
    document, such as a schema, is compared as one.
    """
    before, after = _members(old), _members(new)
    if before is None or after is None:
        if old != new:
            yield path, old, new
        return
    for key in sorted({*before, *after}):
        place = key if key.startswith("[") or not path else f".{key}"
        yield from differences(before.get(key), after.get(key), f"{path}{place}")


def _members(value: Any) -> Mapping[str, Any] | None:
    """What a value consists of; None for one that is whole."""
    if isinstance(value, str) and value[:1] in {"{", "["}:
        try:
            value = load_json(value)
        except ValueError:
            return None
    if isinstance(value, dict):
        return value
    if not isinstance(value, list):
        return None
    named = dict(_named(item, f"[{place}]") for place, item in enumerate(value))
    return named if len(named) == len(value) else {f"[{place}]": item for place, item in enumerate(value)}


def _named(entry: Any, place: str) -> tuple[str, Any]:
    if isinstance(entry, str) and entry.partition("=")[0].isidentifier() and "=" in entry:
        return entry.partition("=")[0], entry.partition("=")[2]
    if not isinstance(entry, dict):
        return place, entry
    name = str(next((entry[key] for key in _NAMES if key in entry), place))
    return name, entry["value"] if set(entry) == {"label", "value"} else entry
