"""The way of a message from `send` to librdkafka, and of its report back.

A message usually goes straight to librdkafka. It waits in the `poller` only while Kafka throttles the
producer (`allowance`), after a refused batch (`refused_batches`), or if Kafka may refuse it (`screen`).
"""
