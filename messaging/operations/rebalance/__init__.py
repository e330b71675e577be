"""Moves replicas between brokers."""
