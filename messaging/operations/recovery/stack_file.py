"""Writes what a recovery has decided into the stack's file."""

from dataclasses import replace

from messaging.conventions import history
from messaging.conventions.recovered import Recovered, path_of
from messaging.stack import Stack, pulumi_cli
from messaging.stack.recovery import Recovery


def write(stack: Stack, decided: Recovery, *, name: str = "") -> None:
    """Set the new cluster id and the locations of the backups. `name` is that of a temporary stack."""
    values = {}
    entry = Recovered(
        cluster_id=decided.cluster_id, old_store=decided.location, history=history.read(decided.history)
    )
    if stack.outline and decided.to not in {"", stack.outline.declared_store}:
        entry = replace(entry, new_store=decided.to, instead_of=stack.outline.declared_store)
    elif not stack.outline and decided.to not in {"", stack.section("backup").get("to")}:
        values[f"{stack.owner.project}:backup.to"] = decided.to
    # A recovery that an earlier release has begun has no id of its own: its nodes have the first one.
    if decided.cluster_id:
        before = stack.recovered.by_path(stack.owner) if stack.recovered else {}
        after = entry.by_path(stack.owner)
        if before.keys() - after.keys():  # an earlier point has come back, which needs fewer stores
            path = f"{path_of(stack.owner)}.history"
            pulumi_cli.ask("config", "rm", "--path", path, "--stack", name or stack.name)
            before = {key: value for key, value in before.items() if not key.startswith(path)}
        values |= {path: value for path, value in after.items() if value != before.get(path, "")}
    if values:
        options = [f"--plaintext={path}={value}" for path, value in values.items()]
        pulumi_cli.ask("config", "set-all", "--path", *options, "--stack", name or stack.name)
