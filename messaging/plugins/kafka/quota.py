"""Client quotas."""

from collections.abc import Mapping
from typing import Any

from messaging.kafka.protocol import NodeError, call, error_name, first_answer
from messaging.plugins.kafka.cluster import CONNECT_SECONDS, Entry
from messaging.plugins.provider.resource import ProviderError
from messaging.plugins.provider.values import Values

_DEFAULT = "entity-default"
"""Used in ids instead of a name, for a quota of all users or clients that have none of their own."""
_EXACT = 0
_UNNAMED = 1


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
        query = (kind, _EXACT if name else _UNNAMED, name)
        answer = self._ask(identifier, "DescribeClientQuotas", components=[query], strict=True)
        values = (value for entry in answer.entries or () for value in entry.values)
        limits = {value.key: f"{value.value:.15g}" for value in values}
        config = {key: limit for key, limit in limits.items() if key in known.get("config", limits)}
        entity = {"entityType": kind} | ({"entityName": name} if name else {})
        return known | entity | {"config": config} if config else None

    def request_deletion(self, identifier: str, outputs: Values) -> None:
        """Removes the limits of this quota."""
        self._alter(identifier, dict.fromkeys(outputs["config"]))

    def _alter(self, identifier: str, limits: Mapping[str, str | None]) -> None:
        """Sets limits; None removes one."""
        name, kind = _entity(identifier)
        operations = [(key, float(limit or 0), limit is None) for key, limit in limits.items()]
        entry = ([(kind, name)], operations)
        self._ask(identifier, "AlterClientQuotas", entries=[entry], validate_only=False)

    def _ask(self, identifier: str, request: str, **fields: Any) -> Any:
        """The answer of the first broker that responds: all accept these requests."""
        problem = f"cannot look up or change the quota {identifier}"
        brokers = self.system.addresses
        try:
            answer = first_answer(
                brokers, lambda broker: call(broker, request, version=1, timeout=CONNECT_SECONDS, **fields)
            )
        except NodeError as error:
            raise ProviderError(f"{problem}: {error}") from None
        for part in (answer, *(answer.entries or ())):
            if code := getattr(part, "error_code", 0):
                raise ProviderError(f"{problem}: {part.error_message or error_name(code)}")
        return answer


def _entity(identifier: str) -> tuple[str | None, str]:
    """Name and kind; no name for a default."""
    name, kind = identifier.rsplit("|", 1)
    return None if name == _DEFAULT else name, kind
