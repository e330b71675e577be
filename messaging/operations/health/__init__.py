"""Checks the health of a stack."""
