"""Assembles the report of a change from the events of its previews."""

import sys
from collections.abc import Sequence
from dataclasses import asdict, replace
from pathlib import Path

from messaging.conventions import tokens
from messaging.report import base_schemas, by_hand, overrides, partitions, rights, sources
from messaging.report import changes as classes
from messaging.report.changes import Caution, ChangeReview
from messaging.report.drift import HealthFinding
from messaging.report.preview import Diagnostic, EventsError, Preview, read
from messaging.texts.documents import load_json
from messaging.texts.text import MAX_GENERATED_BYTES, read_stream, read_text, short_list, text_of

_HAS_STATE = "Compared with the stack's state: with what is deployed."
_IS_NEW = "There is no state to compare with, so everything would be new."
_COMPARED = "There is no state: the plans of base and branch are compared. What is deployed may differ."
_NOT_COMPARED = "There is no state to compare with, and no two plans: nothing is said of what would change."


def read_events(events: str, exit_code: int = 0) -> Preview:
    """Read a preview from a file, or from standard input for ``-``. A non-zero exit code marks it failed."""
    try:
        text = (
            text_of(read_stream(sys.stdin.buffer, MAX_GENERATED_BYTES))
            if events == "-"
            else read_text(Path(events), MAX_GENERATED_BYTES)
        )
    except (OSError, ValueError) as error:
        raise EventsError(f"{events} cannot be read: {error}") from None
    preview = read(text.splitlines(), "stdin" if events == "-" else events)
    if exit_code and not preview.failed:
        text = f"The preview ended with exit code {exit_code}, and its events do not say why."
        preview.messages.append(Diagnostic(severity="error", text=text))
        preview.failed = True
    return preview


def read_faults(file: Path) -> list[HealthFinding]:
    """Read the findings from the output of `messaging health -o json`, without those that are only hints."""
    try:
        faults = list(map(HealthFinding.of_json, load_json(read_text(file, MAX_GENERATED_BYTES))["findings"]))
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise EventsError(
            f"{file} does not hold the findings of `messaging health -o json`: {error}"
        ) from None
    return [fault for fault in faults if fault.status != "healthy"]


def read_beside(faults: Sequence[HealthFinding], events: str, exit_code: int) -> Preview:
    """Read a preview. If the findings already show drift, one without events counts as failed."""
    try:
        return read_events(events, exit_code)
    except EventsError:
        if not any(fault.is_drift for fault in faults):
            raise
    text = f"The preview ended early with exit code {exit_code}, so topics and schemas were not compared."
    return Preview(messages=[Diagnostic(severity="error", text=text)], failed=True)


def _read_extra(file: Path) -> tuple[Preview, str]:
    """Read an additional preview; also return why it is incomplete, if it is."""
    if not file.is_file():
        raise EventsError(f"{file} cannot be read: there is no such file")
    try:
        preview = read_events(str(file))
    except EventsError as error:
        return Preview(), str(error)
    no_reason = "it failed and does not say why"
    return preview, "" if preview.is_complete else next((error.text for error in preview.errors), no_reason)


def compare(branch: Preview, base: Path | None, name: str) -> ChangeReview:
    """Compare the change with the stack's state, or else with the base's plan."""
    case = _compared(branch, base, name)
    case.cautions += map(Caution, rights.reach(branch.steps, (change.step for change in case.changes)))
    if lowered := [
        step.new.get("subject", step.name)
        for step in case.unchecked_subjects
        if step.old and step.old.get("compatibility") != "NONE"
    ]:
        text = (
            f"The compatibility of {short_list(lowered)} becomes NONE, so a schema that breaks consumers is "
            "no longer refused. Put the level back in a later change: docs/streams.md#breaking-changes"
        )
        case.cautions.append(Caution(text, "compatibility becomes NONE"))
    return case


def _compared(branch: Preview, base: Path | None, name: str) -> ChangeReview:
    if base is None or branch.has_state:
        changes = classes.changes(branch.steps, branch.messages)
        return ChangeReview(
            preview=branch,
            changes=changes,
            compared=_HAS_STATE if branch.has_state else _IS_NEW,
            cautions=[*overrides.in_steps(branch.steps), *overrides.lacking(branch.steps, branch.steps)],
        )
    planned, fault = _read_extra(base)
    if fault or not branch.is_complete:
        text = f"The base cannot be planned, so that the branch was compared with nothing: {fault}"
        text = text if branch.is_complete else "The branch itself cannot be planned."
        caution = Caution(text, "not compared")
        return ChangeReview(preview=branch, compared=_NOT_COMPARED, is_compared=False, cautions=[caution])
    steps = classes.between(planned, branch)
    changes = classes.changes(steps, branch.messages)
    compared = f"{_COMPARED} The base is {name}." if name else _COMPARED
    # Without a state, the program cannot warn of this itself.
    topics = (change.step for change in changes if change.step.type == tokens.TOPIC)
    cautions = [Caution(text) for step in topics if (text := partitions.warning(step.old, step.new))]
    cautions += overrides.in_steps(steps)
    cautions += overrides.lacking(steps, branch.steps)
    return ChangeReview(
        preview=branch, changes=changes, compared=compared, cautions=cautions, base=replace(planned, steps=())
    )


def file_cautions(before: Path, after: Path, stack_file: str, *, secrets: bool) -> list[Caution]:
    """Return cautions for changes of policies, overrides, the environment, packages and secrets."""
    cautions = [Caution(policy, "policies change") for policy in sources.policies(before, after)]
    files = before / stack_file, after / stack_file
    cautions += overrides.in_files(*files)
    old, new = map(sources.environment, files)
    if old and old != new:
        text = f"The environment, which decides every level, changes from {old} to {new or 'nothing'}."
        cautions.append(Caution(text, "environment changes"))
    if not secrets:
        return cautions
    for name in sources.changed_requirements(before, after):
        text = f"{name} changes. Both plans use the installed packages, so an upgrade's effect is not shown."
        cautions.append(Caution(text, "packages change"))
    for key in sources.changed_secrets(*files):
        if key not in sources.secrets(files[0]):
            text = f"The secret {key} is new."
        elif key not in sources.secrets(files[1]):
            text = f"The secret {key} is removed, or no longer encrypted."
        else:
            text = f"The secret {key} is another one, or was encrypted anew; values are not compared."
        cautions.append(Caution(text, "a secret changes"))
    return cautions


def add_base_violations(case: ChangeReview, events: Path) -> None:
    """Add the violations that only the base's policies report."""
    under_base, fault = _read_extra(events)
    known = {
        (violation.policy, violation.urn) for violation in case.preview.violations if violation.mandatory
    }
    case.by_base = [
        violation
        for violation in under_base.violations
        if violation.mandatory and (violation.policy, violation.urn) not in known
    ]
    case.judged = replace(under_base, steps=())
    if fault or not under_base.packs:
        text = "This change edits its own checks, and the base's policies could not be run on it."
        case.cautions.append(Caution(text, "not judged by the base's policies"))


def add_refusals(case: ChangeReview, events: Path) -> None:
    """Add the errors and messages of checks that compare with a deployed stack's inputs."""
    on_state, fault = _read_extra(events)
    known = {(message.urn, message.text) for message in case.preview.messages}
    added = [message for message in on_state.messages if (message.urn, message.text) not in known]
    case.refusals = [message for message in added if message.severity == "error"]
    if fault and not case.refusals:
        text = f"The change could not be checked against the deployed stack: {fault}"
        case.cautions.append(Caution(text, "not checked against the deployed stack"))
    case.preview.messages += [message for message in added if message.severity != "error"]


def add_schema_findings(case: ChangeReview, before: Path, after: Path) -> None:
    """Add what the base's versions say about the change's schemas, unless these are deployed already."""
    if case.preview.has_state and not any(change.step.type == tokens.SUBJECT for change in case.changes):
        return
    case.schema_findings = [*base_schemas.findings(before / "schemas", after / "schemas")]
    for finding in case.schema_findings:
        if finding.severity == "error":
            case.refusals = [*case.refusals, finding]
        else:
            case.cautions.append(Caution(finding.text, "a schema may be incompatible"))


def as_json(case: ChangeReview, *, drift: bool, faults: Sequence[HealthFinding] = ()) -> dict[str, object]:
    """Return the report as a JSON document."""
    preview = case.preview
    by_own = [asdict(violation) | {"byBase": False} for violation in preview.violations]
    return {
        "failed": preview.failed if drift else case.blocked,
        "verdict": case.verdict,
        "compared": case.compared,
        "cautions": [caution.text for caution in case.cautions],
        "changes": [
            {"class": change.kind.value, "operation": change.step.operation, "urn": change.step.urn}
            for change in case.changes
        ],
        "violations": by_own + [asdict(violation) | {"byBase": True} for violation in case.by_base],
        "drift": [
            {"urn": item.urn, "gone": item.gone, "changed": list(item.changed)} for item in preview.drift
        ],
        "brokerSettings": [asdict(setting) for setting in by_hand.settings(preview.messages)],
        "findings": [asdict(fault) for fault in faults],
        "errors": [{"urn": error.urn, "message": error.text} for error in case.errors],
    }
