"""The comment: its verdict, its tables, and that no text of a resource can break it."""

import re

import pytest
from markdown_it import MarkdownIt

from messaging.conventions import tokens
from messaging.report import changes, markdown
from messaging.report.changes import Caution, ChangeReview
from messaging.report.drift import HealthFinding
from messaging.report.preview import Diagnostic, Preview, Step, Violation

URN = f"urn:pulumi:prod::messaging::messaging:index:EventStream${tokens.TOPIC}::metrics-topic"
CATALOGUE = "urn:pulumi:prod::messaging::pulumi-python:dynamic/messaging:CatalogueCheck::streams"
WEAK = Violation(policy="topic-min-isr", level="mandatory", message="Enough.\nmetrics has 1.", urn=URN)
REMARK = Violation(policy="external-tls", level="advisory", message="Clients speak TLS.\nno", urn=URN)


def step(operation="update", kind=tokens.TOPIC, urn=URN, **fields):
    return Step(operation=operation, urn=urn, type=kind, **fields)


def comment(*steps, packs=("guardrails 1.0.0",), **fields):
    """The comment about steps; fields are those of the preview and of the case."""
    of_preview = {key: fields.pop(key) for key in ("violations", "messages", "failed") if key in fields}
    preview = Preview(steps=steps, packs=packs, **of_preview)
    case = ChangeReview(
        preview=preview, changes=changes.changes(steps), compared="Compared with the state.", **fields
    )
    return markdown.comment("prod", case)


def test_comment_shows_verdict_baseline_and_changed_values():
    old, new = ({"config": {"retention.ms": kept, "min.insync.replicas": "2"}} for kept in ("1000", "2000"))
    text = comment(step(old=old, new=new))

    assert text.splitlines()[:4] == [
        "<!-- messaging preview-report prod -->",
        "## Preview of `prod`: ✅ 1 change",
        "",
        "Compared with the state.",
    ]
    assert "| dynamic | Topic `metrics-topic` | `config.retention.ms`: `1s` → `2s` |" in text
    assert "### Policies: no violation" in text
    assert "### Schemas: unchanged" in text


@pytest.mark.parametrize(
    ("steps", "fields", "verdict"),
    [
        ([], {}, "✅ no change"),
        ([], {"violations": (REMARK,)}, "✅ no change"),
        ([], {"failed": True}, "❌ failed"),
        ([], {"packs": ()}, "❌ judged by no policy"),
        ([], {"violations": (REMARK, WEAK), "failed": True}, "❌ blocked by 1 policy violation"),
        ([], {"by_base": [WEAK]}, "❌ blocked by 1 policy violation"),
        ([], {"refusals": [Diagnostic(severity="error", text="no")]}, "❌ refused: 1 error"),
        ([], {"cautions": [Caution("The secret p.", "a secret changes")]}, "⚠️ a secret changes"),
        ([step("delete")], {}, "⚠️ 1 resource would go"),
        ([step(new={"config": {"retention.bytes": "1"}})], {}, "⚠️ 1 change would delete messages"),
        ([step(kind="pulumi-python:dynamic/messaging:BrokerGate")], {}, "✅ no change"),
    ],
)
def test_verdict_is_the_most_severe_finding(steps, fields, verdict):
    assert f"## Preview of `prod`: {verdict}\n" in comment(*steps, **fields)


def test_mandatory_violations_come_first_and_remarks_are_collapsed():
    text = comment(step(), violations=(REMARK, WEAK), failed=True)
    row = "| mandatory | `topic-min-isr` | metrics-topic | metrics has 1. |"
    assert text.index(row) < text.index("<details><summary>1 remark</summary>") < text.index("external-tls")


def test_comment_does_not_claim_no_change_without_a_comparison():
    assert "Nothing would change" in comment()
    assert "Nothing would change" not in comment(is_compared=False)


def test_errors_come_before_changes_and_name_their_resource():
    urn = f"urn:pulumi:prod::messaging::{tokens.CLUSTER_IDENTITY}::kafka-identity"
    refusal = Diagnostic(severity="error", text="a node keeps its roles", urn=urn)
    text = comment(step(old={"a": 1}, new={"a": 2}), refusals=[refusal])
    assert text.index("kafka-identity: a node keeps its roles") < text.index("| dynamic | 1 |")


def test_messages_appear_once_with_warnings_first_and_without_debug_output():
    unchecked = Diagnostic(severity="info", text="the Docker engine does not answer")
    accepted = Diagnostic(severity="warning", text="accepted: metrics partitions 2 -> 1", urn=URN)
    text = comment(messages=(unchecked, unchecked, Diagnostic(severity="debug", text="chatter"), accepted))
    assert text.index(accepted.text) < text.index(unchecked.text)
    assert text.count(unchecked.text) == 1
    assert "chatter" not in text


@pytest.mark.parametrize(
    ("old", "new", "shown"),
    [
        ({"envs": ["A=1", "B=2"]}, {"envs": ["B=3", "A=1"]}, ["`envs.B`: `2` → `3`"]),
        ({"envs": ["A=1"]}, {"envs": []}, ["`envs.A`: `1` → nothing"]),
        ({"command": ["run", "a"]}, {"command": ["run", "b"]}, ["`command[1]`: `a` → `b`"]),
        (
            {"labels": [{"label": "l", "value": "x"}]},
            {"labels": [{"label": "l", "value": "y"}]},
            ["`labels.l`: `x` → `y`"],
        ),
        (
            {"ports": [{"internal": 1, "ip": "a"}]},
            {"ports": [{"internal": 1, "ip": "b"}]},
            ["`ports.1.ip`: `a` → `b`"],
        ),
        (
            {"schema": '{"fields":[{"name":"id","type":"int"}]}'},
            {"schema": '{"fields":[{"name":"id","type":"long"}]}'},
            ["`schema.fields.id.type`: `int` → `long`"],
        ),
        ({"a": "x" * 99 + "b"}, {"a": "x" * 99 + "c"}, ["xb` →", "xc` |"]),
        ({"a": "a"}, {"a": "b|c\nd`"}, ["`b\\|c d'`"]),
    ],
)
def test_difference_is_shown_with_its_path(old, new, shown):
    (row,) = [line for line in comment(step(old=old, new=new)).splitlines() if "`metrics-topic`" in line]
    assert all(part in row for part in shown), row


def test_markup_and_mentions_in_texts_are_escaped():
    bad = "v` @everyone <details><summary> ![x](http://evil/x.png) | *b* #1"
    text = comment(
        step(old={"a": "x"}, new={"a": bad}),
        violations=(Violation(policy="p", level="advisory", message=f"head\n{bad}", urn="a::b"),),
        messages=(Diagnostic(severity="error", text=f"```\n{bad}"),),
    )
    shown = MarkdownIt("commonmark", {"html": True}).enable("table").render(text)
    prose = re.sub(r"(?s)<code.*?</code>", "", shown)
    assert "<img" not in shown
    assert "<em>" not in shown
    assert prose.count("<summary>") == text.count("</summary>")
    assert not re.search(r"@\w", prose)


def test_huge_report_fits_the_size_limit_and_keeps_the_most_severe_findings():
    long = "<@|`" * 500
    sides = [{f"k{k}{long}": f"{long}{side}" for k in range(9)} for side in "ab"]
    steps = [
        step(operation, kind, f"{URN}{n}", old=sides[0], new=sides[1])
        for n in range(70)
        for operation, kind in (("update", tokens.TOPIC), ("update", tokens.SUBJECT), ("delete", "x:y:Z"))
    ]
    many = [Violation(policy=long, level="mandatory", message=long, urn=f"a::{n}") for n in range(300)]
    diagnostics = [
        Diagnostic(severity=severity, text=f"{n}{long}", urn=f"messaging:Subject::{n}{long}" if n % 2 else "")
        for n in range(300)
        for severity in ("error", "info", "warning")
    ]
    text = comment(
        *steps,
        step(),
        violations=(*many, *[REMARK] * 300),
        messages=tuple(diagnostics),
        packs=(long,) * 50,
        by_base=many,
        cautions=[Caution(long, "s")] * 300,
    )
    assert len(text) < 60_000
    assert "| destroy |" in text
    assert "### Policies: 300 mandatory, 300 remarks" in text


def test_omitted_rows_are_counted():
    assert "and 40 more" in comment(*(step("create", urn=f"{URN}{n}") for n in range(100)))


def test_schema_change_is_reported_as_compatible_or_refused():
    sides = [{"subject": "metrics-value", "schema": schema, "compatibility": "BACKWARD"} for schema in "ab"]
    subject = step(kind=tokens.SUBJECT, old=sides[0], new=sides[1])
    refused = Diagnostic(severity="error", text="metrics-value: not BACKWARD compatible", urn=CATALOGUE)

    assert "### Schemas: compatible" in comment(subject)
    text = comment(subject, messages=(refused,), failed=True)
    assert "### Schemas: refused" in text
    assert "- metrics-value: not BACKWARD compatible" in text


def test_drift_report_shows_differences_and_what_an_update_would_do():
    drifted = step("refresh", old={"partitions": 6}, new={"partitions": 7}, changed=("partitions",))
    gone = step("refresh", urn=f"{URN}2", gone=True)
    recreated = step("create", urn=f"{URN}2")
    text = markdown.drift_report(
        "prod", Preview(steps=(drifted, gone, recreated)), changes.changes([recreated])
    )

    assert "## Drift of `prod`: ⚠️ drifted" in text
    assert "| Topic `metrics-topic` | `partitions`: `6` → `7` |" in text
    assert "| Topic `metrics-topic2` | it is gone |" in text
    assert "| new | Topic `metrics-topic2` |" in text
    assert "## Drift of `prod`: ✅ no drift" in markdown.drift_report("prod", Preview(), [])


def test_control_characters_of_all_texts_become_escapes():
    text = "a\x1b[2J\x9b\u202eb"
    error = Diagnostic(severity="error", text=text, urn=URN)
    fault = HealthFinding(kind="gone", subject=text, status="degraded", cause=text, cure=text)
    warning = Diagnostic(severity="warning", text=text, urn=URN)

    reports = (
        comment(step(old={text: "x"}, new={text: text}), refusals=[error], messages=[warning]),
        markdown.drift_report("prod", Preview(steps=()), (), [fault]),
    )

    for report in reports:
        assert "u202eb" in report
        assert {"\x1b", "\x9b", "\u202e"}.isdisjoint(report)
