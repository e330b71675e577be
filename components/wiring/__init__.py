"""Declares all parts of a platform in their order, for the stack's own program and for `KafkaPlatform`."""

import pulumi

from messaging.components import deployed_changes, deployed_comparison, judges, legacy, recovery
from messaging.components.plan import pages, production_advice
from messaging.components.runtime import passphrase, program_end
from messaging.components.wiring import existing, own_cluster
from messaging.components.wiring.parts import WHOLE_STACK, Parts, Scope
from messaging.config.image_settings import release_warning
from messaging.config.settings import Settings
from messaging.conventions import tokens
from messaging.streams.model import Catalogue
from messaging.texts.phrases import for_platform


def declare(settings: Settings, catalogue: Catalogue, scope: Scope = WHOLE_STACK) -> Parts:
    """Declares a platform with its own cluster, or on the existing one that the settings name."""
    passphrase.close_state()
    passphrase.refuse_empty()
    settings = settings_for_run(settings)
    _track(settings, catalogue, scope)
    _warn_of_settings(settings, scope)
    if settings.existing:
        parts = existing.declare(settings, settings.existing, catalogue, scope)
    else:
        parts = own_cluster.declare(settings, catalogue, scope)
    _warn_of_losses(parts, catalogue, scope)
    return parts


def settings_for_run(settings: Settings) -> Settings:
    """Returns the configured settings, adjusted to a recovery or a repair and to what the state has."""
    settings = recovery.applied_to(settings)
    settings = deployed_comparison.with_brokers(settings)
    settings = deployed_comparison.with_broker_ports(settings)
    settings = legacy.with_bridge_routes(settings)
    return deployed_changes.without_adoptions_in_repair(settings)


def _track(settings: Settings, catalogue: Catalogue, scope: Scope) -> None:
    """Registers the platform with the tracker that recognises renamed and moved resources."""
    elsewhere = settings.existing
    judges.current().moves.add_platform(
        scope.parent.pulumi_resource_name if scope.parent else "",
        scope.prefix,
        tokens.EXISTING_CLUSTER if elsewhere else tokens.KAFKA_CLUSTER,
        cluster_id=elsewhere.cluster_id if elsewhere else settings.owner.cluster_id(),
        servers=elsewhere.brokers if elsewhere else "",
        streams=lambda: [*catalogue.entries, *scope.streams.values()],
        deleted=catalogue.deleted,
        overrides=settings.overrides,
        elsewhere=catalogue.elsewhere,
    )


def _warn_of_settings(settings: Settings, scope: Scope) -> None:
    """Warns of settings that are allowed, but risky."""
    recovery.warn_of_state(settings)
    if warning := release_warning(settings.images, settings.owner.stack, are_arguments=scope.is_user_program):
        pulumi.log.warn(warning)
    if tunnel := pages.tunnel_advice(settings):
        pulumi.log.warn(tunnel)
    if pulumi.runtime.is_dry_run():
        for advice in production_advice.warnings(settings):
            pulumi.log.warn(for_platform(advice) if scope.is_user_program else advice)


def _warn_of_losses(parts: Parts, catalogue: Catalogue, scope: Scope) -> None:
    """Warns if this update deletes metrics or offsets, or drops messages that wait for the bridge."""
    deployed_comparison.warn_of_containers(parts.plan, scope.prefix)
    if final_streams := scope.final_streams(catalogue):
        program_end.at_end(lambda: deployed_comparison.warn_of_routes(parts.settings, final_streams()))
    else:
        deployed_comparison.warn_of_routes(parts.settings, catalogue.entries)
