"""Lets a run continue while a Docker engine is down. The preflight check decides whether it is needed."""

import atexit
from contextlib import ExitStack

import pulumi

from messaging.components.dynamic.provider import has_stand_in
from messaging.components.runtime.sdk import is_mocked
from messaging.conventions import tokens
from messaging.docker import engine_ping
from messaging.docker.docker_engine import address_of

_PING_SECONDS = 15


def transformations(engine: str) -> list[pulumi.ResourceTransformation]:
    """Returns transformations that skip the docker plugin's ping, or none if the engine answers."""
    if is_mocked() or has_stand_in(engine) or not engine_ping.is_absent(engine, seconds=_PING_SECONDS):
        return []
    # Only a preview gets a stand-in: an update stores its providers, and a refresh needs the real address.
    # An update disables the ping by an input instead, which Pulumi's official plugin ignores.
    is_preview = pulumi.runtime.is_dry_run()
    inputs = {"host": _stand_in(engine)} if is_preview else {"disable_docker_daemon_check": "true"}

    def transform(args: pulumi.ResourceTransformationArgs) -> pulumi.ResourceTransformationResult | None:
        if args.type_ != tokens.DOCKER_PROVIDER:
            return None
        return pulumi.ResourceTransformationResult({**args.props, **inputs}, args.opts)

    return [transform]


def _stand_in(engine: str) -> str:
    """Returns an address that answers pings until the program ends."""
    serving = ExitStack()
    atexit.register(serving.close)
    address = serving.enter_context(engine_ping.stand_in())
    pulumi.log.info(
        f"no Docker engine answers at {address_of(engine)}. For this preview only, its provider gets the "
        f"placeholder address {address}"
    )
    return address
