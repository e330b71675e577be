"""``messaging import``: adds a cluster's topics to the catalogue. Nothing changes in Kafka."""

import re
from typing import Annotated

import typer

from messaging.cli import context, output
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.cli.output import note
from messaging.errors import CommandError
from messaging.operations.importing import project_files
from messaging.operations.importing.topics import choose, find
from messaging.stack.project import mapping
from messaging.streams.catalogue import loading
from messaging.streams.catalogue.keys import OWNER_HINT, OWNER_RULE
from messaging.streams.model import Catalogue

app = typer.Typer(add_completion=False)


@app.command("import")
def import_(
    ctx: typer.Context,
    owner: Annotated[str, typer.Option(help="The team that owns the topics, such as shop.")],
    pattern: Annotated[str, typer.Argument(help="A part of the name, or a pattern: 'orders*'.")] = "",
    write: Annotated[
        bool, typer.Option("--write", "--execute", help="Write the entries to schemas/ and the stack's file.")
    ] = False,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Add existing topics to the catalogue, unchanged."""
    consent = Consent(dry_run=dry_run, yes=yes, execute=write)
    if not re.fullmatch(OWNER_RULE, owner):
        raise CommandError(f"--owner is {owner!r}. It must be {OWNER_HINT}, such as shop or data-platform")
    platform, cluster = context.connect(ctx)
    stack_name = context.target(ctx).stack
    has_own_brokers = platform.stack and not platform.is_existing
    by_hand = (
        f"nothing was written: the stack {stack_name} runs its own brokers. To take over a topic there, "
        f"declare it in the catalogue, and name it in {project_files.ADOPT}: "
        "docs/operations.md#take-over-a-topic. To import from another cluster, name that with --brokers"
    )
    if write and has_own_brokers:
        raise CommandError(by_hand)
    try:
        stack = context.stack(ctx)
    except CommandError:  # without a project, the import is only shown
        if write:
            raise
        stack = None
    folder = stack.folder / "schemas" if stack else None
    present = project_files.load_catalogue(folder)
    chosen = choose(cluster, present, pattern)
    if pattern and not chosen and not choose(cluster, Catalogue(streams=()), pattern):
        raise CommandError(f"no topic matches {pattern}. `messaging topic list` shows the cluster's topics")
    without = mapping(stack.config.get("kafka")).get("without") if stack and platform.is_existing else None
    environment = project_files.environment_of(stack, stack_name)
    with platform.registry_client() as registry:
        plan = find(
            cluster,
            registry,
            chosen,
            present,
            folder=folder,
            owner=owner,
            environment=environment,
            without=without or (),
        )
    kinds = dict.fromkeys(plan.streams, "stream") | dict.fromkeys(plan.topics, "topic")
    output.show(
        [
            {
                "topic": topic.name,
                "as": kinds.get(topic.name),
                "partitions": len(topic.partitions),
                "remark": plan.remarks.get(topic.name, ""),
            }
            for topic in chosen
        ]
    )
    if not plan.names:
        note("there is nothing to take over")
        for remark in project_files.left_out(present, pattern, stack_name, environment):
            note(remark)
    elif has_own_brokers:
        note(by_hand)
    elif not consent.acts or folder is None:
        note(f"nothing was written: {consent.how_to_act('--write')} to do it")
    else:
        project_files.write(folder, plan, owner)
        note(f"wrote {len(plan.streams)} streams and {len(plan.topics)} topics to {folder / loading.FILE}")
        if plan.streams:
            note(
                "the streams have no dead letter queues yet. For the next `pulumi up` to create them, remove "
                "`queues: none` from each entry, or write `queues: general` for a single queue"
            )
        if stack and platform.is_existing:
            count = project_files.adopt(stack, plan.names)
            preview = f"`pulumi preview --stack {stack_name}`"
            note(f"{count} topics are in {project_files.ADOPT}: {preview} shows what changes")
        elif stack and stack.file.exists() and not stack.uses_existing_cluster:
            note(
                f"the stack {stack_name} has no messaging:kafka.brokers. To move these topics "
                "to its own brokers, see docs/migrating.md; to manage them where they are, "
                "see docs/existing-kafka.md"
            )
        else:
            note(project_files.how_to_adopt(stack_name, plan.names))
