"""Keeps one connection to each broker."""

from collections.abc import Callable
from functools import partial
from typing import Any

from messaging.kafka.protocol import Address, Node, NodeConnection, NodeError


class Connections:
    """Open connections. Threads may share them: one that is in use is not given to another thread."""

    def __init__(self, seconds: float, *, retries: Callable[[NodeError], bool] = lambda _: True) -> None:
        """A broker has `seconds` for each answer.

        Brokers close idle connections, and those whose login has expired. So after an error on a kept
        connection, a request is sent again on a new one, if `retries` accepts the error.
        """
        self._seconds = seconds
        self._retries = retries
        self._open: dict[Address, NodeConnection] = {}

    def close(self) -> None:
        """Close the connections."""
        while self._open:
            self._open.popitem()[1].close()

    def get(self, broker: Address) -> NodeConnection | None:
        """Return the connection on which a broker last answered."""
        return self._open.get(broker)

    def node(self, broker: Address) -> Node:
        """Return a broker for requests, each of which may reach it twice."""
        return Node(broker, partial(self._ask, broker))

    def _ask(self, broker: Address, request: Any, response: Any) -> Any:
        if kept := self._open.pop(broker, None):
            try:
                return self._ask_on(kept, broker, request, response)
            except NodeError as error:
                if not self._retries(error):
                    raise
        return self._ask_on(NodeConnection(broker, self._seconds), broker, request, response)

    def _ask_on(self, connection: NodeConnection, broker: Address, request: Any, response: Any) -> Any:
        try:
            answer = connection.ask(request, response)
        except NodeError:
            connection.close()
            raise
        if self._open.setdefault(broker, connection) is not connection:
            connection.close()
        return answer
