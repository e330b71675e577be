"""KeptVolumes: removes the volumes that outlive their brokers, when the whole cluster is destroyed.

Pulumi deletes a resource by the options in the old state, where it cannot tell a broker that leaves from a
cluster that is destroyed. So the volumes of brokers that may leave are always retained, and this resource,
which is protected in their place, deletes them.
"""

from typing import Any

from messaging.components.dynamic.provider import DynamicResource, EmptyProvider, notify, without_traceback
from messaging.conventions.naming import data_volume
from messaging.conventions.ports import MOST_BROKERS
from messaging.docker.data_folders import remove_volume
from messaging.docker.docker_engine import NoAnswerError, connected


class KeptVolumesProvider(EmptyProvider):
    """Does its work on delete."""

    id_format = "volumes"
    ignored_inputs = ("engines",)

    @without_traceback
    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Remove the volumes of present and former brokers that carry the stack's labels."""
        if not _props["removes"]:
            return
        labels = [f"{name}={value}" for name, value in _props["labels"].items()]
        brokers = range(int(_props["firstBroker"]), MOST_BROKERS + 1)
        names = {data_volume(f"{_props['prefix']}{broker}") for broker in brokers}
        for engine in _props["engines"]:
            try:
                with connected(engine) as client:
                    for volume in client.volumes(filters={"label": labels})["Volumes"] or ():
                        if volume["Name"] in names:
                            remove_volume(client, volume)
            except NoAnswerError as error:
                notify(f"{error}. Brokers' volumes stay there until `messaging reclaim --volumes`")


class KeptVolumes(DynamicResource, provider=KeptVolumesProvider):
    """The volumes of brokers from ``firstBroker`` on, whose names are ``prefix`` and their number."""
