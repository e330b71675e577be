"""Builds the settings with which an application connects."""
