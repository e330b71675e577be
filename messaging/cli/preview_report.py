"""``messaging preview-report``: a preview's events become one Markdown comment, and an exit code."""

import os
import sys
from dataclasses import asdict, replace
from pathlib import Path
from typing import Annotated

import typer

from messaging.cli.output import Form, options, show_json
from messaging.report import changes as classes
from messaging.report import markdown, sources
from messaging.report.changes import Case, Caution
from messaging.report.preview import EventsError, Message, Preview, read
from messaging.report.redact import Redactor
from messaging.stack_files import file_name
from messaging.text import MAX_GENERATED_BYTES, read_stream, read_text, text_of

BLOCKED, DRIFTED = 1, 7
"""Exit codes: the change must not be made; the stack is not as it should be (the CLI's own number)."""

_HAS_STATE = "Compared with the stack's state: with what is deployed."
_IS_NEW = "There is no state to compare with, so everything would be new."
_COMPARED = "There is no state: the plans of base and branch are compared. What is deployed may differ."
_NOT_COMPARED = "There is no state to compare with, and no two plans: nothing is said of what would change."

app = typer.Typer(add_completion=False)

Events = Annotated[str, typer.Argument(help="Events, as `pulumi preview --json` streams them; - for stdin.")]
Base = Annotated[Path | None, typer.Option(help="Events of the base, for runners without a state.")]
Asked = Annotated[Path | None, typer.Option(help="Events of the change as if the base were deployed.")]
Judged = Annotated[Path | None, typer.Option(help="Events of the change under the base's policies.")]


@app.command("preview-report")
def preview_report(
    events: Events,
    base: Base = None,
    drift: Annotated[bool, typer.Option("--drift", help="Events are of a preview --refresh.")] = False,
    ended: Annotated[int, typer.Option(help="The preview's own exit code.")] = 0,
    asked: Asked = None,
    judged: Judged = None,
    before: Annotated[Path | None, typer.Option(help="The project's folder without the change.")] = None,
    after: Annotated[Path, typer.Option(help="The project's folder with the change.")] = Path(),
    base_name: Annotated[str, typer.Option(help="What the base is, in words.")] = "",
    note: Annotated[list[str] | None, typer.Option(help="What the report must tell besides.")] = None,
) -> None:
    """Say in Markdown what a change would do, what policies say of it, and whether its schemas fit.

    Ends with 0 if the change may be made, 1 if it must not, and with --drift 7 if something drifted.
    """
    branch = _read(events)
    if ended and not branch.failed and not (drift and ended == DRIFTED):
        text = f"The preview ended with exit code {ended}, and its events do not say why."
        branch.messages.append(Message(severity="error", text=text))
        branch.failed = True
    case = _case(branch, base, base_name)
    case.cautions += map(Caution, note or ())
    if before is not None:
        case.cautions += _altered(before, after, file_name(options.stack), secrets=base is not None)
    if judged is not None:
        _judge(case, judged)
    if asked is not None:
        _ask(case, asked)
    case = Redactor(os.environ).value(case)
    if options.output is Form.JSON:
        show_json(_plain(case, drift=drift))
    elif drift:
        typer.echo(markdown.drift_report(options.stack, case.preview, case.changes), nl=False)
    else:
        typer.echo(markdown.comment(options.stack, case), nl=False)
    if drift and not case.preview.failed:
        raise typer.Exit(DRIFTED if case.preview.drift or case.changes else 0)
    raise typer.Exit(BLOCKED if drift or case.blocked else 0)


def _read(events: str) -> Preview:
    try:
        text = (
            text_of(read_stream(sys.stdin.buffer, MAX_GENERATED_BYTES))
            if events == "-"
            else read_text(Path(events), MAX_GENERATED_BYTES)
        )
    except (OSError, ValueError) as error:
        raise EventsError(f"{events} cannot be read: {error}") from None
    return read(text.splitlines(), "stdin" if events == "-" else events)


def _whole(file: Path) -> tuple[Preview, str]:
    """A preview made beside the change's own; why it does not help, if it is not whole."""
    if not file.is_file():
        raise EventsError(f"{file} cannot be read: there is no such file")
    try:
        found = _read(str(file))
    except EventsError as error:
        return Preview(), str(error)
    silence = "it failed and does not say why"
    return found, "" if found.whole else next((one.text for one in found.errors), silence)


def _case(branch: Preview, base: Path | None, name: str) -> Case:
    """The change, compared with its state or with the base's plan, as far as there is one."""
    if base is None or branch.has_state:
        found = classes.changes(branch.steps, branch.messages)
        return Case(preview=branch, changes=found, compared=_HAS_STATE if branch.has_state else _IS_NEW)
    planned, fault = _whole(base)
    if fault or not branch.whole:
        text = f"The base cannot be planned, so that the branch was compared with nothing: {fault}"
        text = text if branch.whole else "The branch itself cannot be planned."
        caution = Caution(text, "not compared")
        return Case(preview=branch, compared=_NOT_COMPARED, is_compared=False, cautions=[caution])
    found = classes.changes(classes.between(planned, branch), branch.messages)
    compared = f"{_COMPARED} The base is {name}." if name else _COMPARED
    return Case(preview=branch, changes=found, compared=compared, base=replace(planned, steps=()))


def _altered(before: Path, after: Path, stack_file: str, *, secrets: bool) -> list[Caution]:
    """What the change does to its judges, and to values that no plan shows."""
    found = [Caution(policy, "policies change") for policy in sources.policies(before, after)]
    files = before / stack_file, after / stack_file
    old, new = map(sources.environment, files)
    if old and old != new:
        text = f"The environment, which decides every level, changes from {old} to {new or 'nothing'}."
        found.append(Caution(text, "environment changes"))
    for key in sources.changed_secrets(*files) if secrets else ():
        text = f"The secret {key} is another one, or was encrypted anew; values are not compared."
        found.append(Caution(text, "a secret changes"))
    return found


def _judge(case: Case, judged: Path) -> None:
    """Adds what the base's policies forbid, and the change's own do not tell."""
    under_base, fault = _whole(judged)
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
        text = "This change alters what judges it, and the base's policies could not be asked about it."
        case.cautions.append(Caution(text, "not judged by the base's policies"))


def _ask(case: Case, asked: Path) -> None:
    """Adds what the checks that compare with old inputs refuse and say."""
    on_state, fault = _whole(asked)
    known = {(message.urn, message.text) for message in case.preview.messages}
    found = [message for message in on_state.messages if (message.urn, message.text) not in known]
    case.refusals = [one for one in found if one.severity == "error"]
    if fault and not case.refusals:
        text = f"What a preview of the deployed stack would refuse could not be asked: {fault}"
        case.cautions.append(Caution(text, "not asked what would be refused"))
    case.preview.messages += [one for one in found if one.severity != "error"]


def _plain(case: Case, *, drift: bool) -> dict[str, object]:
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
        "violations": by_own + [asdict(one) | {"byBase": True} for one in case.by_base],
        "drift": [{"urn": one.urn, "gone": one.gone, "changed": list(one.changed)} for one in preview.drift],
        "errors": [{"urn": error.urn, "message": error.text} for error in case.errors],
    }
