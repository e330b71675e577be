"""Finds the store of a continuous backup, and its keys, for the commands that read one."""

import os
from dataclasses import asdict, replace
from pathlib import Path
from typing import Annotated

import typer

from messaging.backup.store import Location, Store
from messaging.cli import context
from messaging.errors import CommandError
from messaging.stack import Stack, backup
from messaging.stack.project import StackFiles, declares_platform, text_in
from messaging.stack.state_file import find_project
from messaging.texts.text import shell_word

Where = Annotated[
    str | None,
    typer.Argument(
        metavar="LOCATION", help="s3://BUCKET/PREFIX or a folder. Default: the stack's backup.to."
    ),
]
Endpoint = Annotated[str, typer.Option(metavar="URL", help="The S3 server, if it is not Amazon's.")]
Region = Annotated[str, typer.Option(help="The region of the bucket.")]
Authority = Annotated[str, typer.Option(metavar="FILE", help="The CA certificate of the S3 server.")]


def open_store(
    ctx: typer.Context, location: str | None, endpoint: str = "", region: str = "", authority: str = ""
) -> Store:
    """Return the store at a location, or the stack's own, without contacting it.

    The stack's own bucket uses the stack's endpoint and keys. Other buckets prefer the AWS_* variables.
    """
    resolved = Location(location) if location else _of_stack(context.stack(ctx))
    if resolved is None:
        if not context.stack(ctx).component:
            context.stack(ctx).require_file()
        raise CommandError(
            f"the stack {context.target(ctx).stack} has no continuous backup: set messaging:backup.to, "
            "or name a store: s3://BUCKET/PREFIX or a folder"
        )
    if not resolved.is_s3:
        if (endpoint or region or authority) and not resolved.faults():
            raise CommandError(
                f"--endpoint, --region and --authority are for S3, but {resolved.to} is a folder"
            )
        if Path(resolved.to).is_file():
            raise CommandError(
                f"{resolved.to} is a file: check it with "
                f"`messaging backup inspect {shell_word(resolved.to, 'FILE')}`"
            )
        return Store.open(resolved)
    if location:
        resolved = _with_keys(ctx, resolved)
    pem = text_in(Path(authority).expanduser()) if authority else resolved.authority
    resolved = replace(
        resolved, endpoint=endpoint or resolved.endpoint, region=region or resolved.region, authority=pem
    )
    backup.refuse_plain_http(_stack_if_any(ctx), resolved.endpoint)
    return Store.open(resolved)


def _stack_if_any(ctx: typer.Context) -> Stack | None:
    """None outside a project."""
    try:
        find_project()
    except CommandError:
        return None
    return context.stack(ctx)


def _of_stack(stack: Stack) -> Location | None:
    access = backup.store_of(stack)
    return Location(**asdict(access)) if access else None


def _may_be_own(stack: Stack, location: Location) -> bool:
    """Whether the stack has keys for this bucket, as far as its files tell without decrypting them."""
    to = StackFiles(stack.folder, stack.name).section("backup").get("to")
    if isinstance(to, str):
        return Location(to).is_s3 and Location(to).bucket == location.bucket
    return bool(to) or declares_platform(stack.folder)


def _former_bucket(ctx: typer.Context) -> str:
    """The bucket that the stack's file named before an unfinished recovery chose another one."""
    unfinished = context.unfinished_recovery(ctx)
    former = Location(unfinished.former_to if unfinished else "")
    return former.bucket if former.is_s3 else ""


def _with_keys(ctx: typer.Context, location: Location) -> Location:
    variables = os.environ
    given = replace(
        location,
        endpoint=variables.get("AWS_ENDPOINT_URL_S3") or variables.get("AWS_ENDPOINT_URL", ""),
        region=variables.get("AWS_REGION") or variables.get("AWS_DEFAULT_REGION", ""),
        access_key=variables.get("AWS_ACCESS_KEY_ID", "").strip(),
        secret=variables.get("AWS_SECRET_ACCESS_KEY", "").strip(),
        token=variables.get("AWS_SESSION_TOKEN", "").strip(),
    )
    has_keys = bool(given.access_key and given.secret)
    try:
        find_project()
    except CommandError:
        own = None
    else:
        try:
            own = _of_stack(context.stack(ctx))
        except CommandError:
            if not has_keys or _may_be_own(context.stack(ctx), location):
                raise
            own = None
    # The variables may be those of Pulumi's backend, which can be another account or server.
    if (
        own
        and own.is_s3
        and (own.bucket == location.bucket or not has_keys or _former_bucket(ctx) == location.bucket)
    ):
        return replace(own, to=location.to)
    if not has_keys:
        raise CommandError(
            f"there are no keys for {location.to}: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use "
            "a stack that has messaging:backup and messaging:backupSecret"
        )
    return given
