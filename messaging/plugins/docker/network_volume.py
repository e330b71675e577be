"""Networks and volumes, which are created with a name and labels, and never changed."""

from abc import abstractmethod
from typing import Any

from messaging.docker.helpers import remove_abandoned
from messaging.plugins.docker.connection import DockerResource, find_leftover, from_docker, to_docker
from messaging.plugins.provider.resource import Call
from messaging.plugins.provider.values import Values

_IPAM = {"subnet": "Subnet", "ipRange": "IPRange", "gateway": "Gateway", "auxAddress": "AuxiliaryAddresses"}


class _Named(DockerResource):
    @abstractmethod
    def request_creation(self, name: str, inputs: Values) -> Any:
        """Creates the network or volume in Docker and returns its description."""

    def create(self, inputs: Values, call: Call) -> tuple[str, Values]:  # noqa: ARG002 - nothing to wait for
        """Creates the resource, or takes over one that an earlier run or an earlier stack of this name left.

        Docker itself would return any volume of that name, with its data.
        """
        name = inputs["name"]
        details = find_leftover(self.system, self.kind, inputs)
        if details is None:
            with self.system.translate_errors(f"cannot create {self.kind} {name}"):
                details = self.request_creation(name, inputs)
        return str(details.get("Id", name)), self.describe(details, inputs)


class Network(_Named):
    """The resource ``docker:index/network:Network``."""

    kind = "network"

    def request_creation(self, name: str, inputs: Values) -> Any:
        """Creates it."""
        api = self.system.api
        driver = inputs.get("driver")
        labels = to_docker(inputs)
        network = api.create_network(name, driver, check_duplicate=True, labels=labels)
        return api.inspect_network(network["Id"])

    def describe(self, details: dict[str, Any], known: Values) -> Values:
        """Describes it as the official provider does."""
        return {
            "name": details["Name"],
            "driver": details["Driver"],
            "scope": details["Scope"],
            "internal": details["Internal"],
            "options": details["Options"] or {},
            "ipamDriver": details["IPAM"]["Driver"],
            "ipamConfigs": [
                {ours: config[key] for ours, key in _IPAM.items() if config.get(key)}
                for config in details["IPAM"]["Config"] or ()
            ],
            **({"ipv6": True} if details["EnableIPv6"] else {}),
            **from_docker(details, known),
        }


class Volume(_Named):
    """The resource ``docker:index/volume:Volume``."""

    kind = "volume"

    def request_creation(self, name: str, inputs: Values) -> Any:
        """Creates it."""
        return self.system.api.create_volume(
            name, driver_opts=inputs.get("driverOpts"), labels=to_docker(inputs)
        )

    def delete(self, identifier: str, outputs: Values, call: Call) -> None:
        """Removes it, also if a killed run has left a helper container on it."""
        with self.system.translate_errors(f"cannot remove volume {identifier}"):
            remove_abandoned(self.system.api, volume=identifier)
        super().delete(identifier, outputs, call)

    def describe(self, details: dict[str, Any], known: Values) -> Values:
        """Describes it as the official provider does."""
        outputs = {"name": details["Name"], "driver": details["Driver"], "mountpoint": details["Mountpoint"]}
        # Options that were not declared stay out, or a refresh would replace a volume that was bound by hand.
        if known.get("driverOpts"):
            outputs["driverOpts"] = details["Options"] or {}
        return outputs | from_docker(details, known)
