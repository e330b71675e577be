"""Finds Docker engines, and talks to them."""
