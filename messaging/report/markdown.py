"""Writes reports about previews as Markdown: a comment for a pull request, or a report of drift. Pure.

The most severe findings come first, and every part has a limit, so that the whole stays below GitHub's limit
of 65,536 characters.
"""

import json
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from messaging.conventions import tokens
from messaging.conventions.urns import Urn
from messaging.report import by_hand, rights
from messaging.report.changes import Change, ChangeReview, Impact, differences
from messaging.report.drift import DriftOutcome, HealthFinding, outcome
from messaging.report.preview import CREATE, DELETE, Diagnostic, Preview, Step, Violation, top
from messaging.texts.spellings import DURATION_MS, format_amount
from messaging.texts.text import counted, short_list, visible

_MOST, _MOST_OF_CHANGES, _MOST_ROWS = 4_500, 16_000, 60
"""Limits of characters for each part, and of rows in a table."""
_LONGEST, _BEFORE = 60, 20
"""Characters of one value, and how many of them precede the first difference."""
_PATHS = 8
"""The most differences that are shown for one resource."""


def comment(stack: str, case: ChangeReview) -> str:
    """The comment about a change. Its first line is invisible; later runs find the comment by it."""
    lines = [f"<!-- messaging preview-report {stack} -->", f"## Preview of {_code(stack)}: {case.verdict}"]
    lines += ["", _text(case.compared), ""]
    lines += _first([f"- {'⚠️ ' if caution.short else ''}{_text(caution.text)}" for caution in case.cautions])
    lines += _errors(case.errors)
    if case.is_compared:
        lines += _changes(case.changes)
    if case.by_base:
        lines += [f"### Policies of the base: {len(case.by_base)} mandatory", ""]
        lines += ["This change alters the policies. The base's policies forbid:", ""]
        lines += _violations(case.by_base)
    lines += [*_policies(case.caused), *_schemas(case), *_other_messages(case.caused)]
    return "\n".join(lines).rstrip() + "\n"


def drift_report(
    stack: str, preview: Preview, changes: Sequence[Change], faults: Sequence[HealthFinding] = ()
) -> str:
    """The report of differences between a stack's state and its real resources."""
    verdict = outcome(preview, changes, faults)
    lines = [f"<!-- messaging preview-report drift {stack} -->", f"## Drift of {_code(stack)}: {verdict}", ""]
    if faults:
        fault_rows = [(fault.status, _advice(fault.cause), _remedy(fault)) for fault in faults]
        lines += ["### What is wrong with the running platform", ""]
        lines += _table(("status", "cause", "what to do"), fault_rows, _MOST_OF_CHANGES)
    lines += _errors(preview.errors)
    if rows := _changed_outside(preview, faults):
        lines += ["### What was changed outside of the program", ""]
        lines += _table(("resource", "declared → found"), rows, _MOST_OF_CHANGES)
    elif verdict is DriftOutcome.AGREES:
        lines += ["All resources match the state.", ""]
    if changes:
        lines += ["### What an update would do about it", "", *_changes(changes)]
    others = [message for message in preview.messages if not by_hand.settings([message])]
    lines += [*_policies(preview), *_other_messages(replace(preview, messages=others))]
    return "\n".join(lines).rstrip() + "\n"


def _changed_outside(preview: Preview, faults: Sequence[HealthFinding]) -> list[tuple[str, str]]:
    """Each changed resource and setting once, with the declared and the live value."""
    rows = [(_resource(step), "it is gone" if step.gone else _differing(step)) for step in preview.drift]
    settings = by_hand.settings(preview.messages)
    rows += [(item.owner, _setting(item.name, item.declared, item.actual)) for item in settings]
    named = {item.name for item in settings} | {step.name for step in preview.drift}
    named |= {step.new.get("subject", "") for step in preview.drift}
    return rows + [
        (_code(fault.subject), _setting(str(change["name"]), change["declared"], change["actual"]))
        for fault in faults
        if (change := fault.change) and named.isdisjoint((change["name"], fault.subject))
    ]


def _remedy(fault: HealthFinding) -> str:
    return _advice(". ".join(filter(None, (fault.advice, fault.cure and f"Run `{fault.cure}`"))))


def _advice(text: str) -> str:
    """Text within one cell whose commands in backticks stay whole, so that they can be pasted."""
    parts = re.split(r"\s*`([^`]+)`", text)
    shown = (_code(part, 600) if index % 2 else _text(part) for index, part in enumerate(parts))
    return re.sub(r"(?<=`) (?=[.,;:](?: |$))", "", " ".join(filter(None, shown)))


def _errors(errors: Sequence[Diagnostic]) -> list[str]:
    shown = [f"{_name(error.urn)}: {error.text}" if error.urn else error.text for error in errors]
    blocks = [block(error, 1_200) for error in dict.fromkeys(shown)]
    return ["### What failed", "", *_first(blocks)] if blocks else []


def _changes(changes: Sequence[Change]) -> list[str]:
    """Two tables: the number of changes by impact, and all changes except those of checks and gates."""
    if not changes:
        return ["Nothing would change.", ""]
    counts = Counter(change.kind for change in changes)
    summary = [(kind.value, str(counts[kind]), kind.description) for kind in Impact if counts[kind]]
    rows = [
        (change.kind.value, _resource(change.step), _text(change.warning) or _differing(change.step))
        for change in changes
        if change.kind is not Impact.CHECK
    ]
    lines = _table(("class", "resources", "meaning"), summary)
    return lines + (_table(("class", "resource", "what"), rows, _MOST_OF_CHANGES) if rows else [])


def _policies(preview: Preview) -> list[str]:
    mandatory = [violation for violation in preview.violations if violation.mandatory]
    remarks = [violation for violation in preview.violations if not violation.mandatory]
    parts = [f"{len(mandatory)} mandatory"] if mandatory else []
    parts += [counted(len(remarks), "remark")] if remarks else []
    verdict = ", ".join(parts) or ("no violation" if preview.packs and preview.is_complete else "not judged")
    ran = f"Ran: {_text(', '.join(preview.packs))}." if preview.packs else "**No policy pack ran.**"
    lines = [f"### Policies: {verdict}", "", ran, ""]
    lines += _violations(mandatory) if mandatory else []
    if remarks:
        summary = f"<details><summary>{counted(len(remarks), 'remark')}</summary>"
        lines += [summary, "", *_violations(remarks), "</details>", ""]
    return lines


def _violations(violations: Sequence[Violation]) -> list[str]:
    """A table of policy violations, without the first line of each, which only repeats the rule."""
    rows = [
        (
            violation.level,
            _code(violation.policy),
            _name(violation.urn),
            _text(violation.message.partition("\n")[2] or violation.message),
        )
        for violation in sorted(violations, key=lambda violation: (violation.policy, violation.urn))
    ]
    return _table(("level", "policy", "resource", "what it says"), rows)


def _schemas(case: ChangeReview) -> list[str]:
    messages = [error for error in (*case.errors, *case.preview.messages) if _about_schemas(error)]
    messages += case.schema_findings
    if any(message.severity == "error" for message in messages):
        verdict = "refused"
    elif not case.preview.is_complete or not case.is_compared:
        verdict = "not judged"
    elif case.schema_findings:
        verdict = "may be incompatible"
    elif unchecked := [step.new.get("subject", step.name) for step in case.unchecked_subjects]:
        verdict = f"{_text(short_list(unchecked))} not checked (compatibility NONE)"
    else:
        touched = any(change.step.type == tokens.SUBJECT for change in case.changes)
        verdict = "compatible" if touched else "unchanged"
    lines = dict.fromkeys(f"- {_text(message.text)}" for message in messages)
    return [f"### Schemas: {verdict}", "", *_first([*lines])]


def _about_schemas(message: Diagnostic) -> bool:
    return Urn(message.urn).type in {tokens.SUBJECT, tokens.CATALOGUE_CHECK, tokens.STREAM_CHECK}


def _other_messages(preview: Preview) -> list[str]:
    """Other messages: what could not be checked, and exceptions with their approvers."""
    messages = [message for message in preview.messages if message.text and not _about_schemas(message)]
    resources: dict[tuple[str, str], dict[str, None]] = {}
    for severity in ("warning", "info"):
        for message in (message for message in messages if message.severity == severity):
            name = _name(message.urn) if message.urn else ""
            resources.setdefault((severity, _text(message.text)), {})[name] = None
    # The engine repeats some warnings for each resource of a provider.
    rows = [
        (severity, short_list([*filter(None, names)]), text) for (severity, text), names in resources.items()
    ]
    return ["### What the preview says", "", *_table(("", "of", "what"), rows)] if rows else []


# --- pieces ---


def _differing(step: Step) -> str:
    """The differences of a step; if the values do not show any, what the engine names."""
    if step.operation in {CREATE, DELETE}:
        return _text(rights.acl_change(step))
    order = dict.fromkeys([*map(top, step.changed), *sorted({*step.old, *step.new})])
    paths = [
        difference for key in order for difference in differences(step.old.get(key), step.new.get(key), key)
    ]
    lines = [_setting(path, old, new) for path, old, new in paths[:_PATHS]]
    lines += [f"and {len(paths) - _PATHS} more"] if len(paths) > _PATHS else []
    unnamed = "the brokers' live settings" if step.type == tokens.CLUSTER_SETTINGS else "its outputs"
    return "<br>".join(lines) or ", ".join(map(_code, step.changed[:_PATHS])) or unnamed


def _setting(name: str, old: Any, new: Any) -> str:
    """A name with both values. Milliseconds are written as the catalogue writes durations."""
    if name.endswith((".ms", "_MS")):
        return f"{_code(name)}: {_pair(_duration(old), _duration(new))}"
    return f"{_code(name)}: {_pair(old, new)}"


def _duration(value: Any) -> Any:
    return format_amount(int(value), DURATION_MS) if re.fullmatch(r"[1-9]\d{0,18}", str(value)) else value


def _pair(old: Any, new: Any) -> str:
    """Both values, cut around their first difference."""
    texts = [side if isinstance(side, str) else json.dumps(side, ensure_ascii=False) for side in (old, new)]
    differences = (place for place, (one, other) in enumerate(zip(*texts, strict=False)) if one != other)
    same = next(differences, min(map(len, texts)))
    start = max(0, same - _BEFORE) if max(map(len, texts)) > _LONGEST else 0
    shown = [f"{'…' if start else ''}{_cut(text[start:], _LONGEST)}" for text in texts]
    return " → ".join(
        "nothing" if value is None else _code(text) for value, text in zip((old, new), shown, strict=True)
    )


def _resource(step: Step) -> str:
    return f"{_text(step.type.rpartition(':')[2])} {_code(step.name)}"


def _name(urn: str) -> str:
    return _text(Urn(urn).name) or "the stack"


def _table(head: Sequence[str], rows: Sequence[Sequence[str]], most: int = _MOST) -> list[str]:
    lines = [f"| {' | '.join(row)} |" for row in rows]
    return [f"| {' | '.join(head)} |", f"|{' --- |' * len(head)}", *_first(lines, most, "| and {} more |")]


def _first(lines: Sequence[str], most: int = _MOST, rest: str = "- and {} more") -> list[str]:
    """The first lines that fit the limits, then the number of omitted ones, then an empty line."""
    shown: list[str] = []
    for line in lines[:_MOST_ROWS]:
        most -= len(line) + 1
        if most < 0:
            break
        shown.append(line)
    left = len(lines) - len(shown)
    return [*shown, *([rest.format(left)] if left else []), ""] if lines else []


def block(text: str, longest: int) -> str:
    """A code block that its text cannot end."""
    return f"```text\n{_cut(text, longest).replace('```', '~~~')}\n```\n"


def _text(text: str) -> str:
    """Text within one line, without markup and mentions of people or issues."""
    shown = re.sub(r"([\\`*\[\]<|~&]|(?<!\w)_|_(?!\w))", r"\\\1", _cut(" ".join(text.split()), 600))
    return re.sub(r"(@|#(?=\d))", "\\1\u200b", shown)


def _code(text: str, longest: int = 120) -> str:
    """A code span within one cell or line."""
    shown = _cut(" ".join(text.split()), longest).replace("`", "'").replace("|", "\\|")
    return f"`{shown}`" if shown else "empty"


def _cut(text: str, longest: int) -> str:
    """All text of users passes here, and gets escapes for its control characters."""
    text = visible(text, keep="\n\t")
    return text if len(text) <= longest else f"{text[:longest]}…"
