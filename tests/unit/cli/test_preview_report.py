"""``messaging preview-report``: its exit codes, and what it compares."""

import json

import pytest
from typer.testing import CliRunner

from messaging.cli.main import app
from messaging.cluster.findings import Finding, ManualChange, Severity
from messaging.conventions import tokens
from tests.fakes.pulumi_cli import TOPIC, step
from tests.unit.streams.catalogues import evolve

VIOLATION = {"policyEvent": {"policyName": "p", "enforcementLevel": "mandatory", "message": "no"}}


def diagnostic(text, severity="error"):
    return {"diagnosticEvent": {"severity": severity, "message": text}}


A, B = (step("create", TOPIC, name, new={"name": name}) for name in "ab")
GOOD = {"summaryEvent": {"result": "succeeded", "PolicyPacks": {"guardrails|local|policies": "1"}}}
FAILED = {"summaryEvent": {"result": "failed"}}
UNJUDGED = {"summaryEvent": {"result": "succeeded"}}


@pytest.fixture
def report(tmp_path):
    """Writes events into files and reports them."""

    def write(name, events):
        (tmp_path / name).write_text("\n".join(map(json.dumps, events)))
        return str(tmp_path / name)

    def run(events, *arguments, **others):
        options = [part for name, content in others.items() for part in (f"--{name}", write(name, content))]
        command = ["preview-report", write("branch", events), *options, *arguments, "--stack", "prod"]
        result = CliRunner().invoke(app, command)
        assert isinstance(result.exception, SystemExit | None), result.exception
        return result.exit_code, result.stdout

    return run


@pytest.mark.parametrize(
    ("branch", "others", "code", "expected"),
    [
        ([diagnostic("messaging:instanze is not known"), FAILED], {"base": [A, B, GOOD]}, 1, "❌ failed"),
        ([A, VIOLATION, FAILED], {"base": [A, B, GOOD]}, 1, "| destroy | Topic `b` |"),
        ([B, GOOD], {"base": [A, FAILED]}, 0, "⚠️ not compared"),
        ([UNJUDGED], {}, 1, "❌ judged by no policy"),
        ([GOOD], {"asked": [diagnostic("a node keeps its roles"), FAILED]}, 1, "❌ refused: 1 error"),
        ([GOOD], {"asked": [diagnostic("accepted: x", "info"), UNJUDGED]}, 0, "accepted: x"),
        ([GOOD], {"asked": []}, 0, "⚠️ not checked against the deployed stack"),
        ([GOOD], {"judged": [VIOLATION, FAILED]}, 1, "### Policies of the base: 1 mandatory"),
        ([GOOD], {"judged": [UNJUDGED]}, 0, "⚠️ not judged by the base's policies"),
    ],
)
def test_exit_code_says_whether_a_change_is_allowed_and_the_report_says_why(
    report, branch, others, code, expected
):
    ended, text = report(branch, **others)
    assert (ended, expected in text) == (code, True), text


def test_failed_preview_without_diagnostics_exits_1_and_drift_exits_7(report):
    refresh = step("refresh", TOPIC, "a", {"partitions": 1}, {"partitions": 2})
    refresh["resourcePreEvent"]["metadata"]["diffs"] = ["partitions"]
    ended = {code: report([GOOD], "--ended", str(code))[0] for code in (0, 1, 7)}
    drift = {code: report([refresh, UNJUDGED], "--drift", "--ended", str(code))[0] for code in (1, 7)}
    assert (ended, drift) == ({0: 0, 1: 1, 7: 1}, {1: 1, 7: 7})
    assert report([UNJUDGED], "--drift")[0] == 0


def health(kind, **more):
    finding = Finding(
        kind=kind, subject="kafka-2", cause="kafka-2 is ill", cure="messaging repair --stack a_b", **more
    )
    return [{"findings": [finding.plain()]}]


@pytest.mark.parametrize(
    ("events", "found", "code"),
    [
        ([UNJUDGED], health("paused"), 7),
        ([diagnostic("no answer"), FAILED], health("off-network"), 7),
        ([], health("hangs"), 7),
        ([UNJUDGED], health("unknown", status=Severity.UNKNOWN), 1),
        ([UNJUDGED], health("certificate"), 0),
    ],
)
def test_the_drift_report_presents_the_diagnosis(report, events, found, code):
    ended, text = report(events, "--drift", health=found)

    assert (ended, "no drift" in text) == (code, code == 0)
    assert "| kafka-2 is ill | Run `messaging repair --stack a_b` |" in text


def test_the_drift_report_has_both_values_and_no_secret(report):
    change = ManualChange(name="some.url", declared="1", actual="https://user:s3cr3tpw@host")

    text = report([UNJUDGED], "--drift", health=health("setting", change=change))[1]

    assert "`some.url`: `1` → `https://***@host`" in text


@pytest.mark.parametrize("more", [[], ["--output=json"], ["--drift"]])
def test_report_redacts_passwords_in_urls(report, more):
    message = "postgres://user:s3cr3tpw@db.example/pulumi is closed to me"
    values = step("create", TOPIC, "a", new={"config": {"urls": [message]}})
    _, written = report([values, diagnostic(message), FAILED], "--note", message, *more)
    assert "is closed to me" in written
    assert "s3cr3t" not in written


def test_json_report_has_the_verdict_cautions_and_violations(report):
    code, text = report([VIOLATION, UNJUDGED], "--note", "look here", "--output=json")
    document = json.loads(text)
    assert (code, document["failed"], document["cautions"]) == (1, True, ["look here"])
    assert document["violations"] == [
        {"policy": "p", "level": "mandatory", "urn": "", "message": "no", "byBase": False}
    ]


def advice(name, text="no TLS"):
    violation = {
        "policyName": name,
        "enforcementLevel": "advisory",
        "message": text,
        "resourceUrn": f"urn:pulumi:dev::shop::any:index:Type::{name}",
    }
    return {"policyEvent": violation}


def test_report_omits_advisories_and_notes_that_the_base_has_too(report):
    known = advice("old")
    note = diagnostic("no Docker engine", "info")
    branch = [A, known, advice("new"), note, diagnostic("another port", "warning"), GOOD]

    text = report(branch, base=[A, known, note, GOOD])[1]

    assert ("`new`" in text, "another port" in text) == (True, True)
    assert ("`old`" in text, "no Docker engine" in text) == (False, False)
    assert {"old", "new"} == {
        entry["policy"]
        for entry in json.loads(report(branch, "--output=json", base=[A, GOOD])[1])["violations"]
    }


def test_report_with_a_state_shows_advisories_only_for_changed_resources_or_policies(report):
    same = step("same", TOPIC, "a")
    changed = step("update", TOPIC, "b", {"partitions": 1}, {"partitions": 2})
    (here, there) = (advice(name) for name in ("here", "there"))
    there["policyEvent"]["resourceUrn"] = changed["resourcePreEvent"]["metadata"]["urn"]
    branch = [same, changed, here, there, GOOD]

    def remarks(**others):
        text = report(branch, **others)[1]
        return {name for name in ("here", "there") if f"`{name}`" in text}

    assert remarks() == {"there"}
    assert remarks(judged=[same, changed, here, GOOD]) == {"there"}
    assert remarks(judged=[same, changed, GOOD]) == {"here", "there"}


@pytest.mark.parametrize(
    ("branch", "code", "words"),
    [
        ((["int", "string"], "string"), 1, "Schemas: refused"),
        ((["string"], "string"), 1, "Schemas: refused"),
        (([], "string"), 1, "Schemas: refused"),
        ((["int", "long", "string"], "string"), 1, "Schemas: refused"),
        ((["int", "long", "string"], "string", "NONE"), 0, "✅"),
        ((["int", "double"], "double"), 0, "✅"),
        ((["long"], "long", "FULL_TRANSITIVE"), 0, "✅"),
        ((["int"], "int"), 0, "goes back to version 1"),
        ((["int", "long", "int"], "int"), 0, "Schemas: may be incompatible"),
    ],
)
def test_schemas_are_compared_with_the_versions_of_the_base(report, tmp_path, branch, code, words):
    evolve(tmp_path / "old/schemas", ["int", "long"], "long")
    evolve(tmp_path / "new/schemas", *branch)

    ended, text = report([A, GOOD], f"--before={tmp_path}/old", f"--after={tmp_path}/new", base=[A, GOOD])

    assert (ended, words in text) == (code, True), text


def test_new_and_removed_secrets_are_called_so(report, tmp_path):
    for name in ("old", "new"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "Pulumi.prod.yaml").write_text(json.dumps({"config": {name: {"secure": "x"}}}))

    _, text = report([A, GOOD], f"--before={tmp_path}/old", f"--after={tmp_path}/new", base=[A, GOOD])

    assert "The secret old is removed" in text
    assert "The secret new is new" in text


SHRINK = "orders partitions 6 -> 3"
BY_ADA = {SHRINK: "It is empty. (approved by Ada)"}


@pytest.mark.parametrize("has_state", [False, True])
@pytest.mark.parametrize("kind", [tokens.CLUSTER_IDENTITY, tokens.EXISTING_IDENTITY])
@pytest.mark.parametrize(
    ("old", "new", "verdict"),
    [
        ({}, BY_ADA, "⚠️ an override is added"),
        ({SHRINK: "It is empty. (approved by Bob)"}, BY_ADA, "⚠️ an override changes"),
        (BY_ADA, BY_ADA, "✅ no change"),
        (BY_ADA, {}, "✅ no change"),
    ],
)
def test_an_override_of_a_program_is_named_if_it_is_new_or_rewritten(
    report, has_state, kind, old, new, verdict
):
    before, after = ({"overrides": overrides} for overrides in (old, new))
    base, branch = ([step("create", kind, "identity", new=inputs), GOOD] for inputs in (before, after))

    ended, text = (
        report([step("same", kind, "identity", before, after), GOOD])
        if has_state
        else report(branch, base=base)
    )

    assert (ended, verdict in text, SHRINK in text) == (0, True, "⚠️" in verdict), text


def test_an_override_that_both_the_file_and_the_plan_show_is_named_once(report, tmp_path):
    config = {"messaging:overrides": {SHRINK: {"reason": "It is empty.", "approvedBy": "Ada"}}}
    (tmp_path / "Pulumi.prod.yaml").write_text(json.dumps({"config": config}))
    added = step("update", tokens.CLUSTER_IDENTITY, "identity", {"overrides": {}}, {"overrides": BY_ADA})

    _, text = report([added, GOOD], "--before", str(tmp_path / "base"), "--after", str(tmp_path))

    assert text.count(SHRINK) == 1, text


@pytest.mark.parametrize("has_state", [False, True])
@pytest.mark.parametrize(
    ("old", "new", "verdict", "schemas"),
    [
        ("BACKWARD", "NONE", "⚠️ compatibility becomes NONE", "orders-value not checked"),
        ("NONE", "NONE", "✅", "orders-value not checked"),
        ("NONE", "BACKWARD", "✅", "compatible"),
    ],
)
def test_a_schema_at_the_level_none_is_not_called_compatible(report, has_state, old, new, verdict, schemas):
    before = {"subject": "orders-value", "compatibility": old, "schema": '"int"'}
    after = before | {"compatibility": new, "schema": '"long"'}
    base, branch = (
        [step("create", tokens.SUBJECT, "orders", new=inputs), GOOD] for inputs in (before, after)
    )

    ended, text = (
        report([step("update", tokens.SUBJECT, "orders", before, after), GOOD])
        if has_state
        else report(branch, base=base)
    )

    assert (ended, verdict in text, f"Schemas: {schemas}" in text) == (0, True, True), text
