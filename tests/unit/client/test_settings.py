"""Clients report all invalid settings at the start, and import only the packages that they need."""

import json
import subprocess
import sys

import pytest

from messaging.client import Consumer, Producer, SettingsError, settings
from messaging.security import certificates
from tests.support.closed_port import CLOSED_ADDRESS, CLOSED_URL
from tests.unit.client.conftest import ROOT


def test_creating_a_consumer_reports_all_invalid_settings_at_once():
    with pytest.raises(SettingsError) as raised:
        Consumer(
            [],
            "",
            print,
            kafka={"bootstrap.servers": "", "enable.auto.commit": False},
            registry={"url": "localhost:8081", "token": "x"},
            attempts=0,
            breaker=0,
        )

    text = str(raised.value)
    for part in ("topic", "group", "attempts", "breaker", "bootstrap", "auto.commit", "http://", "token"):
        assert part in text


def test_creating_a_producer_names_a_setting_that_librdkafka_rejects(schemas):
    address = schemas.url.removeprefix("http://")

    with pytest.raises(SettingsError) as raised:
        Producer({"bootstrap.servers": address, "lingr.ms": 5})

    assert "lingr.ms" in str(raised.value)


LOCAL = {"bootstrap.servers": "localhost:9092"}, {"url": "http://localhost:8081"}
SECURED = {
    "KAFKA_BOOTSTRAP_SERVERS": "kafka:9092",
    "KAFKA_SASL_USERNAME": "billing",
    "KAFKA_SSL_CA_PEM": "trusted",
    "SCHEMA_REGISTRY_URL": "https://registry",
    "SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO": "billing:secret",
}


@pytest.mark.parametrize(
    ("environment", "given", "wanted"),
    [
        ({}, (None, None), LOCAL),
        (
            {"KAFKA_BOOTSTRAP_SERVERS": ""},
            ({}, {}),
            ({"bootstrap.servers": "localhost:9092"}, {"url": "http://localhost:8081"}),
        ),
        (
            SECURED,
            ({"linger.ms": 0, "sasl.username": "mine"}, None),
            (
                {
                    "bootstrap.servers": "kafka:9092",
                    "sasl.username": "mine",
                    "ssl.ca.pem": "trusted",
                    "linger.ms": 0,
                },
                {
                    "url": "https://registry",
                    "basic.auth.user.info": "billing:secret",
                    "ssl.ca.pem": "trusted",
                },
            ),
        ),
        (
            SECURED,
            ({"bootstrap.servers": "other:9092"}, {"url": "https://other"}),
            ({"bootstrap.servers": "other:9092"}, {"url": "https://other"}),
        ),
        (
            SECURED | {"SCHEMA_REGISTRY_SSL_CA_PEM": "its own"},
            ({"bootstrap.servers": "other:9092"}, None),
            (
                {"bootstrap.servers": "other:9092"},
                {
                    "url": "https://registry",
                    "basic.auth.user.info": "billing:secret",
                    "ssl.ca.pem": "its own",
                },
            ),
        ),
        (
            {},
            ({"ssl.ca.location": "a.pem"}, {"url": "https://x", "ssl.ca.location": "b.pem"}),
            (
                {"bootstrap.servers": "localhost:9092", "ssl.ca.location": "a.pem"},
                {"url": "https://x", "ssl.ca.location": "b.pem"},
            ),
        ),
    ],
)
def test_missing_settings_come_from_the_environment_unless_the_address_is_given(
    monkeypatch, environment, given, wanted
):
    for name, value in environment.items():
        monkeypatch.setenv(name, value)

    kafka, registry = settings.complete(*given)
    kafka.pop("broker.address.family", None)  # follows the address, wherever that comes from

    assert (kafka, registry) == wanted


def test_the_registry_client_trusts_both_the_system_cas_and_a_given_ca(tmp_path, monkeypatch):
    private, public = (certificates.authority(name, days=2).certificate for name in ("private", "public"))
    (tmp_path / "system.pem").write_text(public)
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "system.pem"))
    (tmp_path / "private.pem").write_text(private)

    for given in ({"ssl.ca.pem": private}, {"ssl.ca.location": str(tmp_path / "private.pem")}):
        context = (
            settings.registry({"url": "https://registry", **given})._session.get_adapter("https://r")._context
        )
        trusted = {dict(part[0] for part in ca["subject"])["commonName"] for ca in context.get_ca_certs()}
        assert trusted >= {"private", "public"}


def test_creating_a_producer_imports_only_what_the_clients_package_requires():
    """The packages that these import are allowed, too."""
    addresses = {"bootstrap.servers": CLOSED_ADDRESS}, {"url": CLOSED_URL}
    code = (
        f"import json, sys, messaging.client as c; c.Producer(*{addresses}); "
        "print(json.dumps([*sys.modules]))"
    )

    process = subprocess.run(
        [sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, check=True
    )

    loaded = {name.partition(".")[0] for name in json.loads(process.stdout)} - sys.stdlib_module_names
    loaded.discard("sitecustomize")  # Debian's Python starts with it
    indirect = {"cramjam", "cython_runtime", "urllib3", "certifi", "idna", "charset_normalizer", "socks"}
    assert {name for name in loaded - indirect if not name.startswith("_")} == {
        *("messaging", "confluent_kafka", "requests", "webencodings")
    }


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("group.id", "old"),
        ("enable.partition.eof", False),
        ("on_delivery", print),
        ("delivery.report.only.error", True),
        ("transactional.id", "billing"),
        ("sasl.username", "billing"),
    ],
)
def test_creating_a_consumer_with_a_setting_without_effect_is_refused(name, value):
    with pytest.raises(SettingsError, match=name):
        Consumer("sensor-data", "new", print, kafka={name: value})


def test_creating_a_consumer_with_its_own_group_and_a_producers_settings_works():
    Consumer("sensor-data", "new", print, kafka={"group.id": "new", "acks": "1", "retries": 3})


@pytest.mark.parametrize(
    ("given", "family"),
    [
        ({"bootstrap.servers": "localhost:9092, LOCALHOST:9093"}, "v4"),
        ({"bootstrap.servers": "PLAINTEXT://localhost"}, "v4"),
        ({"bootstrap.servers": "localhost:9092", "broker.address.family": "any"}, "any"),
        ({"bootstrap.servers": "localhost:9092,[::1]:9093"}, None),
        ({"bootstrap.servers": "localhost.example.org:9092"}, None),
    ],
)
def test_brokers_on_localhost_are_reached_by_ipv4_unless_the_program_chooses(given, family):
    kafka, _ = settings.complete(given, {})

    assert kafka.get("broker.address.family") == family
