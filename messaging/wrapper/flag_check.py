"""Keeps `--replace`, taints, `--target` and `--exclude` from getting past a guard or spoiling the state."""

import shlex
import sys
from collections.abc import Sequence
from contextlib import chdir

from messaging.conventions.naming import REPAIRING
from messaging.conventions.urns import Urn
from messaging.errors import MessagingError
from messaging.plugins.cli import find
from messaging.stack import Stack, platforms, state_file
from messaging.texts.text import short_list
from messaging.wrapper import replacing, targeting
from messaging.wrapper.flags import Flags, matches
from messaging.wrapper.graph import Graph, Resource
from messaging.wrapper.invocation import Invocation, NoStackChosenError
from messaging.wrapper.request import DESTROYING, PREVIEWING, UPDATING

_CHECK_DEPENDENCIES = "--replace=nothing*"
"""Matches no URN. Only with `--replace` or `--target` does Pulumi stop before it saves a resource that needs
one whose creation was skipped. `--exclude-dependents` is not enough, because it never excludes a provider."""


def safe_arguments(run: Invocation) -> list[str]:
    """Returns the arguments for the CLI, or raises an error that says why the command is refused."""
    command = "" if run.flags.is_set("help") else run.request.command
    added: list[str] = []
    if command in UPDATING | PREVIEWING:
        added = _check_update(run)
    elif command in DESTROYING:
        if run.flags.targets or run.flags.excludes or run.flags.is_set("exclude-protected"):
            _refuse(targeting.destroy_refusals(Graph(run.resources), run.flags))
    elif command == "state" and "taint" in run.arguments:
        graph = Graph(run.resources)
        tainted = [item for item in graph.resources if item.is_tainted or item.urn in run.arguments]
        _check_replacement(run, graph, tainted)
    end = run.arguments.index("--") if "--" in run.arguments else len(run.arguments)
    return [*run.arguments[:end], *added, *run.arguments[end:]]


def _check_update(run: Invocation) -> list[str]:
    """Returns the arguments that the update needs besides its own."""
    flags = run.flags
    try:
        graph = Graph(run.resources)
    except NoStackChosenError:
        if flags.targets or flags.excludes or flags.replaces:
            raise
        return []  # the CLI reports it, or asks for a stack
    added = [_CHECK_DEPENDENCIES] if flags.excludes else []
    may_orphan = flags.excludes and not flags.is_set("exclude-dependents")
    if may_orphan and (new := targeting.excluded_creations(run.whole_preview, flags)):
        sys.stderr.write(f"note: adding --exclude-dependents, since {short_list(new)} will not exist\n")
        added.append("--exclude-dependents")
        flags = Flags([*run.arguments, *added], run.environment)
    update = targeting.PartialUpdate(graph, flags)
    if update.needs_preview:
        _refuse(update.refusals(run.whole_preview))
    # Last, so that the cluster's answer is fresh.
    selected = graph.among(graph.updated(flags))
    replaced = {item.urn for item in selected if item.is_tainted or matches(item.urn, flags.replaces)}
    _check_replacement(run, graph, graph.among(replaced | _replaced_after_a_move(run, graph)))
    return added


def _replaced_after_a_move(run: Invocation, graph: Graph) -> set[str]:
    """Returns the state's URNs of resources whose new URN is to be replaced. Only a preview knows these."""
    # A pattern that names a resource of the state, by its URN or its logical name, means that one.
    known = {pattern for item in graph.resources for pattern in (item.urn, f"**::{item.name}")}
    if not (patterns := {*run.flags.replaces} - known) or not any(item.is_ours for item in graph.resources):
        return set()
    moved = (step for step in run.whole_preview.steps if step.former_urn != step.urn)
    return {step.former_urn for step in moved if matches(step.urn, patterns)}


def _check_replacement(run: Invocation, graph: Graph, replaced: Sequence[Resource]) -> None:
    if not replaced:
        return
    stack = run.request.stack or Urn(replaced[0].urn).stack
    nodes = [item for item in replaced if item.is_node]
    reasons = replacing.refusals(graph, replaced, is_repair=bool(run.environment.get(REPAIRING)))
    if nodes and not reasons:
        reasons = _gate_refusals(run, stack, nodes[0])
    if not reasons:
        return
    if tainted := [item.urn for item in replaced if item.is_tainted]:
        reasons.append(f"Remove the taint: `pulumi state untaint {shlex.join(tainted)} --stack {stack}`")
    for platform in dict.fromkeys(_platform_of(run, node) for node in nodes):
        names = " ".join(node.object_name for node in nodes if _platform_of(run, node) == platform)
        where = f"--stack {stack}{platform and f' --platform {platform}'}"
        reasons.append(f"`messaging restart {names} {where}` restarts each node when the others can spare it")
    _refuse(reasons)


def _gate_refusals(run: Invocation, stack: str, node: Resource) -> list[str]:
    from messaging.operations import restart  # loads Docker's client, which few commands need

    try:
        project = state_file.find_project(run.request.folder)
        with chdir(project):
            restart.require_spare(Stack(project, stack, _platform_of(run, node)), node.object_name)
    except MessagingError as error:
        return [str(error)]
    return []


def _platform_of(run: Invocation, node: Resource) -> str:
    """The name of the node's `KafkaPlatform`; empty if the stack's file declares the node."""
    for name in platforms.names(run.resources):
        if any(item["urn"] == node.urn for item in platforms.part(run.resources, name)):
            return name
    return ""


def _refuse(reasons: Sequence[str]) -> None:
    if reasons:
        raise find.NoCliError("nothing was changed: " + "\n".join(reasons))
