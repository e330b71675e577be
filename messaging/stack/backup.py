"""Finds the store of a stack's continuous backup, and the keys for it."""

import json
from collections.abc import Mapping
from typing import Any

from messaging.config import exposure, keys
from messaging.config.backup_settings import SECRET, StoreAccess, read_backup
from messaging.config.fields import Fault, Fields
from messaging.conventions import tokens
from messaging.errors import CommandError
from messaging.stack import Stack, platforms, pulumi_cli, state_file
from messaging.stack.pulumi_cli import PulumiError

_SECTION = next(key for key in keys.TREE if key.path == "backup")


def store_of(stack: Stack) -> StoreAccess | None:
    """Return a stack's store with its keys; None if it has no backup.

    A stack's file has them before the first update. Those of a `KafkaPlatform` come from the state.
    """
    if stack.outline:
        return stack.outline.store
    if stack.component:
        return _deployed_store(stack)
    values: object = stack.config.get("backup")
    if not values:
        return None
    is_s3 = str(stack.section("backup").get("to")).startswith(keys.S3)
    if any(isinstance(value, Mapping) for value in stack.section("backup").values()):
        values = json.loads(_decrypted(stack, "backup"))  # a member was set with --secret
        is_s3 = isinstance(values, dict) and str(values.get("to")).startswith(keys.S3)
    faults: list[Fault] = []
    config = Fields({"backup": values}, faults)
    section = _SECTION.rule.read(config, "backup", None)
    backup = read_backup(section, secret_of(stack) if is_s3 else "", config, stack.folder)
    if faults:
        lines = "".join(f"\n  - {'.'.join(fault.path)} {fault.problem}" for fault in faults)
        raise CommandError(f"the stack {stack.name} does not say how to reach its backup:{lines}")
    return backup.store if backup else None


def refuse_plain_http(stack: Stack | None, endpoint: str) -> None:
    """Raise an error if requests to an endpoint would cross a network unencrypted, without an override."""
    if not (problem := exposure.plain_store_problem(endpoint, ())):
        return
    if stack and stack.component:
        # Its overrides are in its program, which has checked its own endpoint against them.
        store = stack.outline.store if stack.outline else None
        if endpoint == (store.endpoint if store else _store_inputs(stack.resources).get("endpoint")):
            return
    if stack and not exposure.plain_store_problem(endpoint, stack.overrides):
        return
    where = f"the file of the stack {stack.name}" if stack else "a stack's file, and run this in its project"
    raise CommandError(f"the store's endpoint {problem}. Put that into {where}")


def secret_of(stack: Stack) -> str:
    """Return the secret of the stack's access key; empty if it has none."""
    if stack.component:
        store = _deployed_store(stack)
        return store.secret if store else ""
    return _decrypted(stack, SECRET).strip() if stack.config.get(SECRET) else ""


def _decrypted(stack: Stack, key: str) -> str:
    try:
        return stack.secrets.get(key, "")
    except PulumiError as error:
        raise CommandError(
            f"messaging:{key} cannot be read: {pulumi_cli.with_passphrase_advice(error)}"
        ) from None


def _deployed_store(stack: Stack) -> StoreAccess | None:
    if not (inputs := _store_inputs(stack.resources)):
        return None
    if not inputs["to"].startswith(keys.S3):
        return StoreAccess(to=inputs["to"])
    exported = pulumi_cli.export_state_with_secrets(stack.name)
    resources = platforms.part(exported["deployment"]["resources"], stack.component)
    inputs = state_file.revealed(_store_inputs(resources))
    return StoreAccess(
        to=inputs["to"],
        endpoint=inputs["endpoint"],
        region=inputs["region"],
        authority=inputs["authority"],
        access_key=inputs["accessKey"],
        secret=inputs["secret"],
    )


def _store_inputs(resources: platforms.Resources) -> dict[str, Any]:
    return next((item["inputs"] for item in resources if item["type"] == tokens.BACKUP_STORE), {})
