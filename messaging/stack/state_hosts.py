"""The Docker hosts that a state knows, and on which of them its resources are. Pure."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

_DYNAMIC = "pulumi-python:dynamic/messaging:"
_CLAIM = f"{_DYNAMIC}Preflight"
_GUARD = f"{_DYNAMIC}EngineGuard"
_PROVIDER = "pulumi:providers:docker"


@dataclass(frozen=True, kw_only=True, slots=True)
class KnownHost:
    """A Docker host as the state has it."""

    name: str
    """Empty for the only host of a stack."""
    address: str
    """Of its Docker engine; empty for the one that the environment names."""
    engine: str
    """The engine's own id; empty if nobody has looked."""
    prepared_by: tuple[str, ...] = ()
    """URNs of what checked and prepared the machine: another one at its address needs all of it again."""


def hosts_in(resources: Iterable[Mapping[str, Any]]) -> dict[str, KnownHost]:
    """All hosts by name."""
    return {host.name: host for host in _by_component(resources).values()}


def by_provider(resources: Sequence[Mapping[str, Any]]) -> dict[str, str]:
    """The name of the host on which each docker provider works, by the provider's URN."""
    hosts = _by_component(resources)
    return {
        str(resource["urn"]): hosts[component].name
        for resource in resources
        if resource["type"] == _PROVIDER and (component := str(resource.get("parent"))) in hosts
    }


def host_of(resource: Mapping[str, Any], providers: Mapping[str, str]) -> str:
    """The name of a Docker resource's host, given those of the providers."""
    # A resource names its provider by URN and id.
    return providers.get(str(resource.get("provider")).rpartition("::")[0], "")


def files_on_volumes(resources: Iterable[Mapping[str, Any]]) -> dict[str, tuple[str, str]]:
    """Where resources have written files, by URN: the Docker engine's address, and the volume."""
    return {
        str(resource["urn"]): (str(inputs.get("dockerHost", "")), str(inputs["volume"]))
        for resource in resources
        if resource["type"].startswith(_DYNAMIC)
        and "files" in (inputs := resource.get("inputs") or {})
        and "volume" in inputs
    }


def _by_component(resources: Iterable[Mapping[str, Any]]) -> dict[str, KnownHost]:
    """Hosts by the URN of the component that has all that a host needs."""
    own = [
        resource
        for resource in resources
        if resource["type"].startswith(_DYNAMIC) and resource["type"] != _GUARD and not resource.get("delete")
    ]
    hosts = {}
    for resource in own:
        if resource["type"] == _CLAIM:
            claim, component = resource.get("inputs") or {}, resource.get("parent")
            hosts[str(component)] = KnownHost(
                name=str(claim.get("host", "")),
                address=str(claim.get("dockerHost", "")),
                engine=str(claim.get("engine") or ""),
                prepared_by=tuple(str(child["urn"]) for child in own if child.get("parent") == component),
            )
    return hosts
