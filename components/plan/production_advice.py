"""Finds settings that production allows, but that its operators would regret."""

from collections.abc import Iterator

from messaging.config.keys import WATCHDOG
from messaging.config.settings import Settings
from messaging.texts.phrases import phrase, stack_key


def warnings(settings: Settings) -> Iterator[str]:
    """Yields the advice for a production stack."""
    if not settings.deployment.durable:
        return
    if settings.monitoring and all(receiver.alerts == WATCHDOG for receiver in settings.monitoring.receivers):
        yield phrase(
            "alerts reach nobody: ",
            stack_key("monitoring.receivers"),
            " names no receiver for them. Add one: see docs/monitoring.md#notifications",
        )
