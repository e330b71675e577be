"""A platform in one file: topics, quotas, schemas, committed offsets, and records as Kafka stores them."""
