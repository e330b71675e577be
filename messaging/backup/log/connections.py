"""Keeps one connection to each broker."""

from typing import Any

from messaging.kafka.protocol import Address, NodeConnection, NodeError, SlowError


class Connections:
    """Open connections. Threads may share them if they ask different brokers."""

    def __init__(self, seconds: float, *, retries_slow: bool = True) -> None:
        """A broker has `seconds` for each answer, and with `retries_slow` as many on a new connection."""
        self._seconds = seconds
        self._retries_slow = retries_slow
        self._open: dict[Address, NodeConnection] = {}

    def close(self) -> None:
        """Close the connections."""
        while self._open:
            self._open.popitem()[1].close()

    def get(self, broker: Address) -> NodeConnection | None:
        """Return the connection on which a broker last answered."""
        return self._open.get(broker)

    def ask(self, broker: Address, request: Any, response: Any) -> Any:
        """Return a broker's response. The request may reach it twice."""
        if kept := self._open.pop(broker, None):
            try:
                answer = kept.ask(request, response)
            except NodeError as error:  # brokers close idle connections, and those whose login has expired
                kept.close()
                if isinstance(error, SlowError) and not self._retries_slow:
                    raise
            else:
                self._open[broker] = kept
                return answer
        connection = NodeConnection(broker, self._seconds)
        try:
            answer = connection.ask(request, response)
        except NodeError:
            connection.close()
            raise
        self._open[broker] = connection
        return answer
