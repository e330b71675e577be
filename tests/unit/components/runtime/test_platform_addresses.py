"""Which bootstrap servers count as an existing cluster's."""

from types import SimpleNamespace

import pytest

from messaging.components.runtime import platform_addresses
from messaging.components.runtime.platform_addresses import OtherBrokers, parse


@pytest.mark.parametrize(
    ("servers", "belongs"),
    [
        ("SASL_SSL://Shop.example.:9092", True),
        ("unknown, broker-2.example:9093", True),
        ("192.0.2.1:9092", True),
        ("neighbour.example:9092", False),
        ("shop.example:9094", False),
    ],
)
def test_advertised_brokers_belong_to_a_cluster_but_not_other_names_of_its_ip(monkeypatch, servers, belongs):
    metadata = SimpleNamespace(brokers=[SimpleNamespace(host="broker-2.example", port=9093)])
    monkeypatch.setattr(platform_addresses, "stand_ins", set())
    monkeypatch.setattr(platform_addresses, "first_accessible", lambda known, **_: known[0])
    monkeypatch.setattr(platform_addresses.metadata, "read", lambda *_, **__: metadata)
    monkeypatch.setattr("socket.getaddrinfo", lambda *_, **__: [(0, 0, 0, "", ("192.0.2.1", 0))])

    assert OtherBrokers("shop.example:9092", None).has(parse(servers)) == belongs
