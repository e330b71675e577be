"""Settings with which a client gives up a broker that hangs, and turns to the new leader.

The cluster replaces such a broker within seconds, but a client notices that only when its request times out:
by default after 60 s in librdkafka, and after 30 s in Java. The names are librdkafka's.
"""

from collections.abc import Mapping

REQUEST = "socket.timeout.ms"
TIMEOUTS: Mapping[str, int] = {REQUEST: 5000, "socket.connection.setup.timeout.ms": 5000}
"""One message may hit two timeouts in a row. A producer must be idempotent, or its retries duplicate it."""
FETCH_BYTES = 1024 * 1024
"""A consumer's `fetch.max.bytes`. On a slow network, the default of 50 MiB would time out again and again."""
REFRESH = "topic.metadata.refresh.interval.ms"
REFRESH_MS = 2000
"""How often a consumer asks for the leaders and the number of partitions; by default, every 5 minutes.

A broker that is cut off from its peers goes on answering, so no request fails. It may get the question, too:
the interval allows for several tries.
"""
METADATA: Mapping[str, int] = {REFRESH: REFRESH_MS, "metadata.max.age.ms": 900_000}
"""The second is librdkafka's default. It would shrink to three intervals, which a short outage outlasts."""
