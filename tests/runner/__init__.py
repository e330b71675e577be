"""Runs the tiers of tests/shards.toml. It imports only Python's own modules: workflows read the table too."""
