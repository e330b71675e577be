"""Nothing is open to the network, and no backup crosses it unencrypted, unless an override says so."""

import pytest

from messaging.components import KafkaPlatform
from messaging.config.settings import SettingsError
from tests.unit.configured import TRUSTED_NETWORK, allowing, refusal

EVERYWHERE = {"listeners": {"bindAddress": "0.0.0.0"}}  # noqa: S104 - a setting under test
ON_HOSTS = {"hosts": {name: {"docker": f"ssh://ops@10.0.0.{n}"} for n, name in enumerate("abc", 1)}}
ON_ONE_HOST = {"hosts": {"a": {"docker": "ssh://ops@10.0.0.1"}}}
SCRAM = {"profile": "tls+scram"}


@pytest.mark.parametrize("environment", ["dev", "prod"])
@pytest.mark.parametrize("where", [EVERYWHERE, ON_HOSTS, ON_ONE_HOST])
@pytest.mark.parametrize("security", [{}, {"profile": "tls"}, SCRAM | {"transition": "switch"}])
def test_ports_on_the_network_need_a_login_or_an_override(load, environment, where, security):
    values = where | {"environment": environment, "security": security}

    assert "no login on the network" in refusal(load, **values)
    assert load(**values, overrides=TRUSTED_NETWORK)


@pytest.mark.parametrize("profile", ["tls+scram", "mtls"])
def test_a_profile_with_users_needs_no_override(load, profile):
    assert load(**EVERYWHERE, security={"profile": profile}).host.bind_address != "127.0.0.1"


def test_services_beside_an_existing_cluster_need_the_override(load):
    values = ON_ONE_HOST | {"kafka": {"brokers": "kafka.example.org:9092"}, "ui": {"product": "kafka-ui"}}

    assert "no login on the network" in refusal(load, **values)
    assert load(**values, overrides=TRUSTED_NETWORK)


def test_a_users_program_is_refused_too(engine, project):
    listeners = {"bind_address": "10.0.0.1"}

    with pytest.raises(SettingsError, match=r"listeners\.bind_address.*no login on the network"):
        engine.run(lambda: KafkaPlatform("shop", environment="dev", listeners=listeners))


def bucket(endpoint):
    return {
        "backup": {"to": "s3://acme/prod", "endpoint": endpoint, "accessKey": "key"},
        "backupSecret": "secret",
    }


@pytest.mark.parametrize("environment", ["dev", "prod"])
@pytest.mark.parametrize("machine", ["store.invalid", "127.store.invalid", "172.17.0.1"])
def test_a_store_without_tls_needs_an_override_that_names_it(load, environment, machine):
    values = bucket(f"http://{machine}:9000") | {"environment": environment}

    assert f"plain http to {machine}" in refusal(load, **values, overrides=allowing("plain http to another"))
    assert load(**values, overrides=allowing(f"plain http to {machine}")).backup


@pytest.mark.parametrize("endpoint", ["https://store.invalid", "http://host.docker.internal:9000"])
def test_a_store_with_tls_or_on_the_own_machine_needs_none(load, endpoint):
    assert load(**bucket(endpoint)).backup
