"""Talks to Docker engines."""
