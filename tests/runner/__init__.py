"""Runs the tiers of tests/shards.toml. It needs no packages: make asks it before the set-up."""

import messaging.machine  # noqa: F401 - refuses a Python that is too old, with advice
