"""Keeps Pulumi's docker plugin from replacing a container that nobody changed, and from skipping a limit."""

import asyncio
import inspect
from collections.abc import Mapping
from typing import Any

import pulumi
import pulumi_docker as docker

from messaging.components.plan.blueprint import IN_PLACE, Blueprint, built_from
from messaging.components.runtime import deployed, sdk
from messaging.conventions import tokens
from messaging.conventions.naming import BROKER, BUILT_FROM_LABEL, CONTROLLER
from messaging.docker.docker_engine import connected

_MIB = 1024 * 1024
_WATCHED_IN_NODES = {*IN_PLACE, "cpu_set", "cpu_shares", "memory_reservation", "must_run", "cpus", "labels"}
"""These change in place, or the gate sees their change."""


def ignored_changes(logical_name: str, blueprint: Blueprint, inputs: Mapping[str, Any]) -> list[str]:
    """Returns the properties in which a difference can only come from a refresh, and must replace nothing.

    A refresh finds no ports while a container restarts or is off its network. A node's gate lets it pass
    unseen while its fingerprint is unchanged, so no other finding may replace a node, either. With a new
    fingerprint, nothing is ignored: previews and policies would otherwise see the old values.
    """
    known = deployed.outputs(tokens.CONTAINER, logical_name)
    if {"label": BUILT_FROM_LABEL, "value": built_from(inputs)} not in (known.get("labels") or ()):
        return []
    if blueprint.role not in {BROKER, CONTROLLER}:
        # Only if they are lost: a user's transform may change them, and the fingerprint does not show that.
        return ["ports"] if inputs.get("ports") and not known.get("ports") else []
    properties = inspect.signature(docker.ContainerArgs).parameters.keys() - _WATCHED_IN_NODES
    return sorted(map(sdk.camel_case, properties))


def limit_hooks(logical_name: str, blueprint: Blueprint) -> pulumi.ResourceHookBinding | None:
    """Returns a hook that gives the container its memory limit before the plugin updates it.

    The plugin saves a limit that Docker has refused as if it applied, and would never try again.
    """

    def apply(container_id: str, inputs: Mapping[str, Any]) -> None:
        limit, with_swap = (int(inputs.get(name) or 0) * _MIB for name in ("memory", "memorySwap"))
        with connected(blueprint.host.engine) as client:
            # Without the container, the plugin reports that it is gone.
            exists = client.containers(all=True, filters={"id": container_id})
            if limit and exists and client.inspect_container(container_id)["HostConfig"]["Memory"] != limit:
                client.update_container(container_id, mem_limit=limit, memswap_limit=max(with_swap, -1))

    async def before_update(args: pulumi.ResourceHookArgs) -> None:
        await asyncio.to_thread(apply, args.id, args.new_inputs or {})

    if not deployed.has(tokens.CONTAINER, logical_name):
        return None
    return pulumi.ResourceHookBinding(
        before_update=[pulumi.ResourceHook(f"{logical_name}-limit", before_update)]
    )
