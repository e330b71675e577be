"""The advice in production's preview."""

import pytest

from messaging.components.plan.production_advice import warnings


@pytest.mark.parametrize(("alerts", "is_advised"), [((), True), (["watchdog"], True), (["critical"], False)])
def test_alerts_need_a_receiver_beside_the_watchdogs(load, alerts, is_advised):
    receivers = {name: {"kind": "webhook", "alerts": name} for name in alerts}
    secrets = dict.fromkeys(alerts, "https://hooks.invalid/secret")

    settings = load(environment="prod", monitoring={"receivers": receivers}, receiverSecrets=secrets)

    assert ("reach nobody" in "".join(warnings(settings))) == is_advised
