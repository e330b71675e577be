"""Client quotas."""

from collections.abc import Callable, Mapping

from messaging.kafka import quotas
from messaging.kafka.protocol import Node, NodeError, Reply, first_answer
from messaging.plugins.kafka.cluster import CONNECT_SECONDS, Entry
from messaging.plugins.provider.resource import ProviderError
from messaging.plugins.provider.values import Values

_DEFAULT = "entity-default"
"""Used in ids instead of a name, for a quota of all users or clients that have none of their own."""


class Quota(Entry):
    """The resource ``kafka:index/quota:Quota``.

    confluent-kafka does not have the requests for quotas.
    """

    def identify(self, inputs: Values) -> str:
        """The user or client that it applies to."""
        return f"{inputs.get('entityName') or _DEFAULT}|{inputs['entityType']}"

    def request_change(self, olds: Values, news: Values) -> None:  # noqa: ARG002 - every change replaces it
        """Sets the limits."""
        self._alter(self.identify(news), news["config"])

    def read(self, identifier: str, known: Values) -> Values | None:
        """Reads the limits of this quota; limits that others set are ignored."""
        name, kind = _entity(identifier)
        query = (kind, quotas.EXACT if name else quotas.DEFAULT, name)
        present = self._ask(identifier, lambda node: quotas.describe(node, query, version=1))
        limits = {key: f"{limit:.15g}" for quota in present for key, limit in quota.limits.items()}
        config = {key: limit for key, limit in limits.items() if key in known.get("config", limits)}
        entity = {"entityType": kind} | ({"entityName": name} if name else {})
        return known | entity | {"config": config} if config else None

    def request_deletion(self, identifier: str, outputs: Values) -> None:
        """Removes the limits of this quota."""
        self._alter(identifier, dict.fromkeys(outputs["config"]))

    def _alter(self, identifier: str, limits: Mapping[str, str | None]) -> None:
        """Sets limits; None removes one."""
        name, kind = _entity(identifier)
        numbers = {key: None if limit is None else float(limit or 0) for key, limit in limits.items()}
        self._ask(identifier, lambda node: quotas.alter(node, [({kind: name}, numbers)], version=1))

    def _ask[Value](self, identifier: str, request: Callable[[Node], Reply[Value]]) -> Value:
        """The answer of the first broker that responds: all accept these requests."""
        problem = f"cannot look up or change the quota {identifier}"
        brokers = self.system.addresses
        try:
            answer = first_answer(brokers, lambda broker: request(Node.at(broker, CONNECT_SECONDS)))
        except NodeError as error:
            raise ProviderError(f"{problem}: {error}") from None
        if answer.code:
            raise ProviderError(f"{problem}: {answer.reason}")
        return answer.value


def _entity(identifier: str) -> tuple[str | None, str]:
    """Name and kind; no name for a default."""
    name, kind = identifier.rsplit("|", 1)
    return None if name == _DEFAULT else name, kind
