"""The preflight's check of the nodes' data folders on one host."""

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from messaging.components.dynamic.identity import overridable_refusals
from messaging.components.dynamic.provider import notify_once
from messaging.components.plan.data_folders import Objection, Placement, objections
from messaging.components.plan.host_requirements import Claim, HostFacts
from messaging.conventions.naming import data_volume
from messaging.docker.data_folders import IMAGE_LABEL, NodeFolder, find_volume, folder_of
from messaging.docker.docker_engine import DockerEngineError, connected, has_image
from messaging.docker.stack_engine import StackEngine

if TYPE_CHECKING:
    from docker import APIClient


def faults(
    claim: Claim, held: Claim, facts: HostFacts, *, image: str, overrides: Mapping[str, str], previewing: bool
) -> list[str]:
    """Return why nodes cannot keep their data where the claim says. ``image`` is Kafka's."""
    nodes = [
        name
        for name in claim["containers"]
        if name in claim.get("folders", ())
        or name in held.get("folders", ())
        or IMAGE_LABEL in facts.labels.get(("volume", data_volume(name)), ())
    ]
    if not nodes:
        return []
    try:
        with connected(claim["dockerHost"]) as client:
            probe = "" if previewing and not has_image(client, image) else image
            # Nodes that share a disk have the same faults.
            distinct = dict.fromkeys(
                objection for node in nodes for objection in _of_node(client, node, claim, held, probe)
            )
    except DockerEngineError as error:
        return [str(error)]
    overridable = [(objection.override, objection.problem) for objection in distinct if objection.override]
    return [
        *overridable_refusals(overridable, overrides),
        *(objection.problem for objection in distinct if not objection.override),
    ]


def _of_node(client: APIClient, node: str, claim: Claim, held: Claim, image: str) -> Iterator[Objection]:
    owner = StackEngine.of(claim).owner
    actual = None
    source = ""
    if volume := find_volume(client, data_volume(node)):
        if not owner.owns(volume["Labels"]):
            return  # the check of names refuses it
        folder = folder_of(volume)
        actual = folder.path if folder else ""
        source = (volume.get("Options") or {}).get("device") or volume["Mountpoint"]
    place = Placement(
        node=node,
        wanted=claim.get("folders", {}).get(node, ""),
        deployed=held.get("folders", {}).get(node, "") if node in held.get("containers", ()) else None,
        actual=actual,
        source=source,
    )
    facts = None
    # Check a running node, too: it keeps using an unmounted disk, but would fail after a restart.
    if place.wanted and image:
        facts = NodeFolder(path=place.wanted, cluster_id=owner.cluster_id(), image=image).inspect(client)
    elif place.wanted:
        notify_once(
            f"cannot check {place.wanted} without Kafka's image. `pulumi up` checks it before any change"
        )
    yield from objections(place, facts, claim["freeDiskMib"])
