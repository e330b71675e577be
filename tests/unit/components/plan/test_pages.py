"""Where the pages of a platform can be reached."""

import pytest

from messaging.components.plan import pages
from tests.unit.configured import TRUSTED_NETWORK


@pytest.mark.parametrize(("profile", "is_advised"), [("tls", True), ("none", False)])
def test_a_registry_on_another_machines_loopback_needs_a_tunnel(load, profile, is_advised):
    settings = load(
        hosts={"a": {"docker": "ssh://ops@10.0.0.1:2222"}},
        security={"profile": profile},
        overrides=TRUSTED_NETWORK,
    )

    tunnel = "ssh -N -L 8081:127.0.0.1:8081 ssh://ops@10.0.0.1:2222"
    assert (tunnel in pages.tunnel_advice(settings)) == is_advised
