"""Reads Kafka clusters and Schema Registries for people; nothing here changes anything."""
