"""``messaging hold`` and ``resume``: keep the bridge out of topics that a restore has to fill first."""

from collections.abc import Collection
from typing import Annotated

import typer

from messaging.admin.alter import write_blocks
from messaging.cli import context, output
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.cluster.findings import command
from messaging.conventions.naming import RESTORE_GROUP
from messaging.errors import CommandError, MessagingError
from messaging.operations.holding import writers_of
from messaging.stack import Stack

app = typer.Typer(add_completion=False)

Topics = Annotated[
    list[str] | None,
    typer.Argument(
        metavar="TOPIC",
        help="Streams or dead letter queues. Default: all that the bridge writes to.",
        autocompletion=output.known_topics,
    ),
]


@app.command()
def hold(ctx: typer.Context, topics: Topics = None, dry_run: DryRun = False, yes: Yes = False) -> None:
    """Pause the MQTT bridge's writes to topics until they are restored.

    The MQTT broker keeps the messages meanwhile. `messaging resume` ends the pause without a restore.
    """
    consent = Consent(dry_run=dry_run, yes=yes)
    stack = context.stack(ctx)
    stack.require_file()
    with writers_of(stack) as writers:
        _check(topics or (), writers.topics, stack.outputs.get("topics", ()))
        chosen = writers.topics.intersection(topics or writers.topics)
        if consent.acts:
            writers.hold(chosen, "`messaging hold` was run")
        nothing = f"nothing to hold: no service of the stack writes to {', '.join(topics or ['a stream'])}"
        consent.show_result(
            writers.reminder() if chosen else nothing,
            f"would hold {', '.join(sorted(chosen))}" if chosen else nothing,
            held=sorted(writers.held() if consent.acts else writers.held() | chosen),
        )


@app.command()
def resume(ctx: typer.Context, topics: Topics = None, dry_run: DryRun = False, yes: Yes = False) -> None:
    """Let the MQTT bridge and applications write again to topics that wait for a restore.

    Once they have written to a topic, saved messages can only be restored beside that topic.
    """
    consent = Consent(dry_run=dry_run, yes=yes)
    stack = context.stack(ctx)
    stack.require_file()
    with writers_of(stack) as writers:
        blocked = _blocked(stack)
        held = writers.held() | blocked
        _check(topics or (), writers.topics | held, stack.outputs.get("topics", ()))
        chosen = sorted(held.intersection(topics or held))
        names = ", ".join(chosen)
        if chosen:
            loss = f"Once anybody writes to {names}, saved messages can only be restored under another name"
            consent.ask(stack.name, loss)
        if consent.acts:
            writers.resume(chosen)
            if blocked.intersection(chosen):
                connection = stack.connect()
                write_blocks.unblock(
                    connection.cluster, connection.admin_client(), blocked.intersection(chosen)
                )
        text = f"resumed {names}" if chosen else "nothing to resume"
        if blocked.intersection(chosen):
            give_up = command(f"group delete {RESTORE_GROUP}", stack.name)
            text += f". Backups count as incomplete until you finish the restore, or run `{give_up}`"
        consent.show_result(
            f"{text}\n{writers.reminder()}".strip(),
            f"would resume {names}" if chosen else "",
            resumed=chosen,
            held=sorted(held.difference(chosen)),
        )


def _blocked(stack: Stack) -> set[str]:
    """Return the topics to which a restore keeps applications from writing. The bridge needs no Kafka."""
    if not stack.outputs.get("operators") or not stack.platform.is_super_user:
        return set()
    try:
        return write_blocks.blocked(stack.connect().cluster)
    except MessagingError as error:
        output.note(f"cannot tell whether a restore keeps applications from writing: {error}")
        return set()


def _check(topics: Collection[str], written: Collection[str], declared: Collection[str]) -> None:
    """Refuse a misspelt name, which would leave the intended topic as it is."""
    if written and (unknown := sorted({*topics} - {*written, *declared})):
        raise CommandError(
            f"nothing was changed: the stack declares no topic {', '.join(unknown)}. "
            f"Its services write only to: {', '.join(sorted(written))}"
        )
