"""Adds a cluster's existing topics to the catalogue."""
