"""A stack's configuration: each key with its default and its validation."""
