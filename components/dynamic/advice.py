"""Builds `docker` commands for a provider's messages, so that they can be pasted."""

import shlex


def docker(engine: str) -> str:
    """Return the start of a `docker` command for a Docker engine. Empty means the environment's engine."""
    return f"docker --host {shlex.quote(engine)}" if engine else "docker"
