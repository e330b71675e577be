"""Kafka's requests, the model of a cluster, and record batches. Only this package uses kafka-python.

* ``protocol`` connects to one node, and ``connections`` keeps connections open. Both give a ``Node``, so the
  caller chooses the timeout and what is repeated.
* ``metadata``, ``configs``, ``topics``, ``logs``, ``groups``, ``quotas`` and ``access`` have one function for
  each request. It takes a ``Node``, and returns plain values with Kafka's error codes.
* ``cluster`` has what operators ask of one address; it raises an error for a refusal.
* ``batch_header`` describes a stored batch for ``batches``, ``damage`` and ``segments``.

Only ``batches``, ``damage`` and ``partitioning`` load kafka-python before the first request.
"""
