"""The section ``kafka``: logins to an existing cluster, and the keys that conflict with it."""

from typing import TYPE_CHECKING, Any

import pytest

from messaging.security.credentials import Credentials, PasswordAccount, of_registry
from tests.unit.configured import SITE, refusal

if TYPE_CHECKING:
    from pathlib import Path

    from tests.unit.configured import Load

BROKERS = {"brokers": "b-1.example.org:9096,b-2.example.org:9096"}
USER = {"login": "scram-sha-512", "user": "platform"}
CONSOLE = {"product": "console"}
REGISTRY = {"schemaRegistry": {"url": "https://registry.example.org"}}
CERTIFICATE = "-----BEGIN CERTIFICATE-----\nabc\n-----END CERTIFICATE-----\n"


def test_a_user_with_a_password_logs_in_over_tls(load: Load) -> None:
    cluster = load(kafka=BROKERS | USER, kafkaPassword="word", **REGISTRY).existing

    assert cluster
    assert cluster.credentials
    assert cluster.credentials.is_encrypted
    expected = PasswordAccount(mechanism="SCRAM-SHA-512", user="platform", password="word")
    assert cluster.credentials.account == expected


def test_plaintext_cluster_without_a_login_has_no_credentials(load: Load) -> None:
    cluster = load(kafka=BROKERS | {"encrypted": False}, **REGISTRY).existing

    assert cluster
    assert cluster.credentials is None


def test_existing_cluster_needs_no_images(load: Load) -> None:
    assert load(site="imageSource: local\n", kafka=BROKERS, **REGISTRY).existing


@pytest.mark.parametrize(
    ("values", "key"),
    [
        ({"kafka": {"user": "platform"}}, "kafka.user"),
        ({"kafkaPassword": "word"}, "kafkaPassword"),
        ({"kafka": BROKERS | USER, **REGISTRY}, "kafkaPassword"),
        ({"kafka": BROKERS | {"user": "platform"}, **REGISTRY}, "kafka.user"),
        ({"kafka": {"brokers": "b-1.example.org"}, **REGISTRY}, "kafka.brokers"),
        ({"kafka": BROKERS | {"authority": "missing.pem"}, **REGISTRY}, "kafka.authority"),
        ({"kafka": BROKERS, "cluster": {"heap": "1g", "memory": "2g"}, **REGISTRY}, "cluster.heap"),
        ({"kafka": BROKERS, "security": {"profile": "tls"}, **REGISTRY}, "security.profile"),
        ({"kafka": BROKERS, "docker": {"freeDisk": "9g"}, **REGISTRY}, "docker.freeDisk"),
        ({"kafka": BROKERS | {"rights": True}, **REGISTRY}, "kafka.rights"),
        ({"kafka": BROKERS, "monitoring": {"enabled": True}, **REGISTRY}, "monitoring.enabled"),
        ({"kafka": BROKERS, "ui": {"memory": "128m"}, **REGISTRY}, "ui.memory"),
        ({"kafka": BROKERS, "ui": CONSOLE, "monitoring": {"lag": "9m"}, **REGISTRY}, "monitoring.lag"),
        (
            {
                "kafka": BROKERS,
                "ui": CONSOLE,
                "listeners": {"advertisedHost": "kafka.example.org"},
                **REGISTRY,
            },
            "listeners.advertisedHost",
        ),
        ({"kafka": BROKERS, "rollFirst": "kafka-1", **REGISTRY}, "rollFirst"),
    ],
)
def test_invalid_setting_is_reported_with_its_key(load: Load, values: dict[str, Any], key: str) -> None:
    assert f"\n  - messaging:{key} " in refusal(load, **values)


@pytest.mark.parametrize("brokers", ["PLAINTEXT://a:1,SASL_SSL://b:2", "a:1, b:2", " a:1 ,b:2,"])
def test_bootstrap_servers_lose_their_protocols_and_spaces(load: Load, brokers: str) -> None:
    cluster = load(kafka={"brokers": brokers}, **REGISTRY).existing

    assert cluster
    assert cluster.brokers == "a:1,b:2"


@pytest.mark.parametrize("brokers", ["a:1 b:2", "a", ["a:1"], None, 9092])
def test_a_wrong_address_is_the_only_fault(load: Load, brokers: Any) -> None:
    message = refusal(load, kafka=USER | {"brokers": brokers}, kafkaPassword="word", **REGISTRY)

    assert message.count("\n  - ") == 1
    assert "\n  - messaging:kafka.brokers is " in message


def test_all_settings_of_own_brokers_are_refused_at_once(load: Load) -> None:
    own = {"cluster": {"brokers": 3, "replicationFactor": 3}, "loadBalancer": {"mode": "proxy"}}

    message = refusal(load, environment="prod", kafka=BROKERS, rollFirst="kafka-1", **own, **REGISTRY)

    for key in ("cluster.brokers", "loadBalancer.mode", "rollFirst"):
        assert f"messaging:{key} " in message
    assert "replicationFactor " not in message, "topics have copies in any cluster"


def test_a_registry_may_have_an_authority_of_its_own(load: Load, tmp_path: Path) -> None:
    (tmp_path / "ca.pem").write_text(CERTIFICATE)

    access = load(
        schemaRegistry={"url": "https://registry.example.org", "authority": "ca.pem"}
    ).registry_access

    assert access
    assert of_registry(access.to_inputs()) == Credentials(trust=CERTIFICATE, trusts_system=True)


@pytest.mark.parametrize("environment", ["dev", "prod"])
def test_web_page_and_monitoring_run_only_if_enabled(load: Load, environment: str) -> None:
    kafka = {"kafka": BROKERS, **REGISTRY}

    nothing = load(SITE, environment=environment, **kafka)
    site = f"{SITE}  loadBalancer: site/haproxy:3.0-abc\n"  # for the proxy of Prometheus
    asked = load(site, environment=environment, ui=CONSOLE, monitoring={"enabled": True}, **kafka)

    assert (nothing.ui_product, nothing.monitoring) == ("", None)
    assert (asked.ui_product, asked.images.ui) == ("console", "site/console:0.1.0-abc")
    assert asked.monitoring


def test_kafka_ui_is_refused_if_the_registry_has_its_own_authority(load: Load, tmp_path: Path) -> None:
    (tmp_path / "ca.pem").write_text(CERTIFICATE)
    registry = {"url": "https://registry.example.org", "authority": "ca.pem"}

    assert "ui.product" in refusal(load, kafka=BROKERS, ui={"product": "kafka-ui"}, schemaRegistry=registry)


OAUTH = BROKERS | {"login": "oauth", "user": "platform", "tokenUrl": "https://id.example.org/token"}
BY_TOKEN = {"url": "https://registry.example.org", "login": "oauth"}


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"kafka": BROKERS | USER | {"login": "oauth"}}, "kafka.tokenUrl is missing"),
        ({"kafka": OAUTH | {"tokenUrl": "http://id.example.org"}}, "would send the secret unencrypted"),
        ({"kafka": OAUTH | {"extensions": {"pool_id": "a"}}}, "letters only"),
        ({"kafka": OAUTH | {"rights": True}}, "needs kafka.principals.platform"),
        ({"kafka": OAUTH | USER}, "is only for kafka.login oauth"),
        ({"kafka": BROKERS | USER, "schemaRegistry": BY_TOKEN}, "needs kafka.login oauth"),
        ({"schemaRegistry": BY_TOKEN, "ui": {"product": "kafka-ui"}}, "cannot use schemaRegistry.login"),
        ({"kafka": OAUTH | {"audience": "a"}, "ui": {"product": "kafka-ui"}}, "cannot use kafka.audience"),
        ({"monitoring": {"enabled": True}}, "set ui.product to console"),
    ],
)
def test_invalid_oauth_settings_are_refused(load: Load, values: dict[str, Any], message: str) -> None:
    assert message in refusal(load, **{"kafka": OAUTH, "kafkaPassword": "word"} | values)


def test_registry_with_its_own_audience_inherits_kafkas_secret_and_scope(load: Load) -> None:
    kafka = OAUTH | {"scope": "streams", "audience": "kafka"}
    settings = load(kafka=kafka, kafkaPassword="word", schemaRegistry=BY_TOKEN | {"audience": "schemas"})

    grant = settings.registry_access.bearer.grant
    assert (grant.secret, grant.scope, grant.audience) == ("word", "streams", "schemas")
