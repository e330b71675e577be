"""The requests for the settings of topics, brokers and groups."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from messaging.kafka.protocol import Node, Reply
from messaging.kafka.raw import call, reply

TOPIC, BROKER, GROUP = 2, 4, 32
"""Kafka's kinds of resources."""
OF_TOPIC, OF_ONE_BROKER, OF_ALL_BROKERS, OF_GROUP = 1, 2, 3, 8
"""Kafka's sources of a dynamic setting."""
_SET = 0
_DELETE = 1


class Setting(NamedTuple):
    """A value, and where it comes from."""

    name: str
    value: str | None
    """None if it is not set, or hidden."""
    source: int
    synonyms: tuple["Setting", ...] = ()
    """The values of all sources, by priority."""


def describe(
    node: Node, kind: int, names: Iterable[str], keys: list[str] | None = None, *, with_synonyms: bool = False
) -> dict[str, Reply[list[Setting]]]:
    """Return these settings of each resource; all settings for None."""
    resources = [(kind, name, keys) for name in names]
    fields = {"resources": resources, "include_synonyms": with_synonyms, "include_documentation": False}
    return {
        result.resource_name: reply(
            result,
            [
                Setting(
                    entry.name,
                    entry.value,
                    entry.config_source,
                    tuple(Setting(other.name, other.value, other.source) for other in entry.synonyms or ()),
                )
                for entry in result.configs or ()
            ],
        )
        for result in call(node, "DescribeConfigs", **fields, version=4).results
    }


def alter(
    node: Node,
    kind: int,
    changes: Mapping[str, Mapping[str, str | None]],
    *,
    dry_run: bool = False,
    version: int = 1,
) -> dict[str, Reply[None]]:
    """Change settings of each resource, without touching others; None removes a setting."""
    resources = [
        (kind, name, [(key, _DELETE if value is None else _SET, value) for key, value in values.items()])
        for name, values in sorted(changes.items())
    ]
    answer = call(
        node, "IncrementalAlterConfigs", resources=resources, validate_only=dry_run, version=version
    )
    return {result.resource_name: reply(result, None) for result in answer.responses}
