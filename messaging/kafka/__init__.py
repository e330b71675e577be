"""Kafka's requests, the model of a cluster, and record batches."""
