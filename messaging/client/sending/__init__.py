"""The way of a message from `send` to librdkafka, and of its report back.

A message usually goes straight to librdkafka. It waits in the `poller` only while Kafka throttles the
producer (`allowance`), after a refused batch (`refused_batches`), or if Kafka may refuse it (`screen`).
"""

import logging
import re

from messaging.client.repeats import Repeats

_EXPECTED = re.compile(r"gap-less guarantee|gapless\.guarantee is experimental")
"""librdkafka logs its stop at a refused batch as a fatal error, though this producer continues."""

logging.getLogger("messaging.client.kafka").addFilter(lambda line: not _EXPECTED.search(line.getMessage()))
logging.getLogger("messaging.client.kafka").addFilter(Repeats())
