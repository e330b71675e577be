"""Distinguishes a lost volume from one whose data is still in its folder on a chosen disk."""

from collections.abc import Iterable
from contextlib import suppress

from messaging.docker.data_folders import Content
from messaging.docker.docker_engine import DockerEngineError
from messaging.stack.containers import StackContainers
from messaging.stack.state import DockerObject, StackState


def lost_volumes(
    containers: StackContainers, state: StackState, missing: Iterable[DockerObject]
) -> list[str]:
    """Returns the missing volumes whose data is not found in a folder either."""

    def has_data(volume: DockerObject) -> bool:
        folder = state.declared.folders.get(volume.name)
        engine = containers.engines.get(volume.host)
        # A replaced host has no image yet. Its data then counts as lost, which is the careful answer.
        with suppress(DockerEngineError):
            return bool(folder and engine and folder.inspect(engine.client).content is Content.DATA)
        return False

    return [item.name for item in missing if item.kind == "volume" and not has_data(item)]
