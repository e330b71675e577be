"""The project's plugins match Pulumi's own in their inputs, and in which inputs force a replacement."""

from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
import yaml

from messaging.plugins.docker.package import DockerPackage
from messaging.plugins.kafka.package import KafkaPackage

if TYPE_CHECKING:
    from messaging.plugins.provider.schema import Property

OFFICIAL = yaml.safe_load((Path(__file__).parents[2] / "data" / "official-plugins.yaml").read_text())
REPLACED_HERE_ALONE = {"healthcheck", "tmpfs"}
"""The official plugin changes these in its state alone. So the program asks for the replacement."""


def recorded(given: Property) -> Any:
    """Returns a property in the form of official-plugins.yaml."""
    inner = given.get("items", given)
    if "properties" in inner:
        members = {name: recorded(member) for name, member in inner["properties"].items()}
        return [members] if "items" in given else members
    return "list" if given["type"] == "set" else given["type"]


@pytest.mark.parametrize("package", [DockerPackage(), KafkaPackage()], ids=["docker", "kafka"])
def test_every_property_matches_the_official_plugin_in_type_and_replacement(package: Any) -> None:
    tables = {token: type_["properties"] for token, type_ in package.schema["resources"].items()}
    tables[f"pulumi:providers:{package.schema['package']}"] = package.schema["provider"]
    for token, properties in tables.items():
        described = {
            f"{name}!" if given.get("replace") and name not in REPLACED_HERE_ALONE else name: recorded(given)
            for name, given in properties.items()
        }
        assert described.items() <= OFFICIAL[token].items(), token
