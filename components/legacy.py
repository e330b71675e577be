"""Code that only the state of an earlier release needs. Each function names the last such release.

A function may go only when upgrades from that release are no longer supported. One-line defaults for old
states stay where they are used, and so does code in dynamic providers, whose module paths are in the state.
"""

import json
import os
from dataclasses import replace
from typing import TYPE_CHECKING

import pulumi

from messaging.components.container import retained_volume
from messaging.components.dynamic.identity import TO_RETAIN
from messaging.components.plan import bridge, service_settings
from messaging.components.runtime import deployed
from messaging.conventions import tokens
from messaging.conventions.naming import RECOVERING

if TYPE_CHECKING:
    from collections.abc import Mapping

    import pulumi_docker as docker

    from messaging.components.dynamic.identity import ClusterIdentity
    from messaging.config.settings import Settings


def with_bridge_routes(settings: Settings) -> Settings:
    """Adds to the settings the routes of a bridge of 0.5.0 or older, which had no volume to save them on.

    Later settings files keep these routes, because dropping them would replace the container again. So a
    stack that was upgraded from such a release still needs this function.
    """
    if not settings.mqtt:
        return settings
    file = deployed.uploaded_file(bridge.container_name(settings), service_settings.FILE)
    values = json.loads(file or "{}")
    routes = values.get("unsavedRoutes" if "stateFolder" in values else "routes", ())
    return replace(settings, mqtt=replace(settings.mqtt, unsaved_routes=tuple(routes)))


def retain_former_volumes(
    name: str,
    settings: Settings,
    identity: ClusterIdentity,
    *,
    cluster: pulumi.Resource,
    provider: docker.Provider | None,
) -> None:
    """Declares, for one more update, the volumes of leaving brokers that 0.3.0 or older created.

    That changes their options in the state, from protected to retained. The next update drops them.
    """

    def declare(volumes: Mapping[str, str] | None) -> None:
        for broker, volume in (volumes or {}).items():
            options = pulumi.ResourceOptions(parent=cluster)
            node = pulumi.ComponentResource(tokens.KAFKA_NODE, f"{name}-{broker}", None, options)
            retained_volume(f"{name}-{broker}-data", volume, settings.owner, parent=node, provider=provider)

    getattr(identity, TO_RETAIN).apply(declare)


def may_have_wide_acl(service: str, settings: Settings, prefix: str) -> bool:
    """Returns whether 0.10.6 or older may have given a service the wide ACL on transactional ids.

    Those releases kept no record of it, and gave it to each producer with a login. A recovery with new
    secrets cannot rule that out.
    """
    return (
        bool(os.environ.get(RECOVERING))
        or deployed.has(tokens.PASSWORD, f"{prefix}{service}-password")
        or deployed.has(tokens.CERTIFICATE, f"{prefix}{service}-user-certificate")
        # A password from the settings has no resource of its own.
        or deployed.has(tokens.CREDENTIAL, f"{prefix}{service}-credential")
        or (service in settings.security.users and deployed.has(tokens.AUTHORITY, f"{prefix}own-authority"))
    )
