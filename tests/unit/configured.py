"""Image pins and a site file for tests of settings, and a helper that returns a refusal's message."""

from typing import TYPE_CHECKING, Any

import pytest

from messaging.config.settings import SettingsError

if TYPE_CHECKING:
    from collections.abc import Callable

    from messaging.config.settings import Settings

    Configure = Callable[[dict[str, str]], None]
    Load = Callable[..., Settings]

PINS = "kafka: example/kafka:8.1.2\nschemaRegistry: example/registry:8.1.2\nkafkaUi: example/ui:v1.4.2\n"
PINS += "loadBalancer: example/haproxy:3.0\nprometheus: example/prometheus:v3\n"
PINS += "alertmanager: example/alertmanager:v0\nnodeExporter: example/node-exporter:v1\n"

SITE = """\
imageSource: local
images:
  kafka: site/kafka:4.1.2-abc
  schemaRegistry: site/registry:3.3.3-abc
  console: site/console:0.1.0-abc
  monitoring: site/monitoring:trixie-abc
  mosquitto: site/rabbitmq:4.0-abc
"""


def allowing(change: str) -> dict[str, dict[str, str]]:
    """The section `overrides` with one entry."""
    return {change: {"reason": "a VPN", "approvedBy": "Operations"}}


TRUSTED_NETWORK = allowing("no login on the network")


def refusal(load: Load, **values: Any) -> str:
    with pytest.raises(SettingsError) as refused:
        load(**values)
    return str(refused.value)
