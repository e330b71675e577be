"""The continuous backup in a stack: its settings, its container, and what its service reads."""

import json
from dataclasses import replace

import pulumi
import pytest
from pulumi.runtime import rpc

from messaging.backup.store import Location
from messaging.components import KafkaPlatform, Stream
from messaging.components.plan import platform, service_settings
from messaging.components.plan.blueprint import arguments
from messaging.config.backup_settings import BackupSettings, StoreAccess
from messaging.config.hosts import Host
from messaging.config.security import DONE
from messaging.config.settings import load
from messaging.security import own_users
from messaging.services.backup import settings as backup_settings
from messaging.streams.model import Catalogue
from tests.support.default_settings import IMAGES, PRODUCTION_IMAGES
from tests.support.harness import ROOT

SECRET = "a-secret-that-nobody-sees"
BUCKET = {"to": "s3://acme-kafka/prod/", "endpoint": "https://s3.example.org", "accessKey": "backup-key"}
EXISTING = {"brokers": "b-1.example.org:9096", "login": "scram-sha-512", "user": "platform"}
HOSTS = {"a": {"docker": "ssh://10.0.0.1"}, "b": {"docker": "ssh://10.0.0.2"}}
FOLDER = BackupSettings(
    store=StoreAccess(to="/srv/backup"),
    every_seconds=60,
    keep_seconds=3600,
    behind_seconds=600,
    memory_mib=384,
)


def config(backup, more):
    values = {"environment": "dev", "images": IMAGES | PRODUCTION_IMAGES, "backup": backup} | more
    return {key: text if isinstance(text, str) else json.dumps(text) for key, text in values.items()}


@pytest.fixture
def run(configure, engine):
    def run(backup, **more):
        configure(config(backup, more))
        engine.run_project()
        return engine

    return run


@pytest.fixture
def read_by_service(tmp_path):
    def read(container):
        inputs = revealed(container.inputs)
        variable, _, path = inputs["envs"][0].partition("=")
        (text,) = (upload["content"] for upload in inputs["uploads"] if upload["file"] == path)
        (tmp_path / "settings").write_text(text)
        return backup_settings.read({variable: str(tmp_path / "settings")})

    return read


def revealed(value):
    value = rpc.unwrap_rpc_secret(value)
    if isinstance(value, dict):
        return {key: revealed(item) for key, item in value.items()}
    return [revealed(item) for item in value] if isinstance(value, list) else value


def outside_secrets(value):
    if rpc.is_rpc_secret(value):
        return ""
    items = value.values() if isinstance(value, dict) else value if isinstance(value, list) else None
    return str(value) if items is None else " ".join(map(outside_secrets, items))


def test_backup_service_reads_the_stacks_settings_and_its_key_stays_secret(run, read_by_service):
    engine = run(BUCKET | {"every": "5m", "keep": "2d"}, backupSecret=f"{SECRET}\n")

    settings = read_by_service(engine.named("backup-container"))

    assert Location(**settings.store) == Location(
        "s3://acme-kafka/prod", "https://s3.example.org", access_key="backup-key", secret=SECRET
    )
    assert (settings.every, settings.keep, settings.behind) == (300, 2 * 86_400, 900)
    assert settings.access.brokers.startswith("kafka-dev:")
    assert settings.access.registry == "http://schema-registry-dev:8081"
    assert [item.name for item in engine.registered if SECRET in outside_secrets(item.inputs)] == []


def test_backup_of_an_existing_cluster_gets_the_stacks_logins(run, read_by_service):
    registry = {"url": "https://registry.example.org", "user": "reader"}
    secrets = {"kafkaPassword": "kafka-word", "schemaRegistryPassword": "registry-word"}
    engine = run({"to": "/srv/backup"}, kafka=EXISTING, schemaRegistry=registry, **secrets)

    (container,) = engine.of_type("container:Container")
    access = read_by_service(container).access

    assert (access.brokers, access.login.account.password) == (EXISTING["brokers"], "kafka-word")
    assert (access.registry, access.registry_user) == (registry["url"], ("reader", "registry-word"))
    assert revealed(container.inputs)["volumes"] == [
        {"hostPath": "/srv/backup", "containerPath": "/srv/backup"}
    ]


def test_backup_takes_keys_as_outputs_and_includes_streams_that_begin_with_an_underscore(
    engine, read_by_service
):
    images = {"source": "local", "kafka": "i/k:1", "schema_registry": "i/r:1", "console": "i/c:1"}

    def program():
        backup = {"to": pulumi.Output.from_input("s3://acme"), "access_key": pulumi.Output.secret("key")}
        args = {"environment": "dev", "images": images | {"services": "i/s:1"}, "backup": backup}
        kafka = KafkaPlatform("shop", args | {"backup_secret": pulumi.Output.secret(SECRET)})
        for name in ("_audit", "orders"):
            Stream(f"stream-{name}", {"platform": kafka, "name": name, "owner": "shop", "purpose": "Events."})

    engine.run(program)

    settings = read_by_service(engine.named("shop-backup-container"))
    assert settings.store == {"to": "s3://acme", "access_key": "key", "secret": SECRET}
    assert "_audit" in settings.declared
    assert "orders" not in settings.declared


@pytest.mark.parametrize(
    ("backup", "more", "keys"),
    [
        ({"every": "1m"}, {}, ["backup.to"]),
        *(
            ({"to": to}, {}, ["backup.to"])
            for to in ("backup", "~/b", "/", "/a:b", "/a/../b", "gs://b", "s3://")
        ),
        ({"to": "s3://acme"}, {}, ["backup.accessKey", "backupSecret"]),
        (BUCKET, {"backupSecret!": SECRET}, ["backupSecret is not encrypted"]),
        (BUCKET | {"endpoint": "s3.example.org"}, {"backupSecret": SECRET}, ["backup.endpoint"]),
        (BUCKET | {"authority": "absent.pem"}, {"backupSecret": SECRET}, ["backup.authority"]),
        ({"to": "/b", "region": "eu", "every": "4s", "host": "b"}, {}, ["region", "every", "backup.host"]),
        ({"to": "/b", "host": "b"}, {"hosts": HOSTS}, ["backup.host is b, but only a"]),
        ({"to": "/b", "every": "1h", "keep": "1h", "behind": "10m"}, {}, ["backup.keep", "backup.behind"]),
    ],
)
@pytest.mark.usefixtures("engine")
def test_invalid_backup_settings_are_refused_with_every_faulty_key(configure, backup, more, keys):
    configure(config(backup, more))

    with pytest.raises(pulumi.RunError) as raised:
        load(ROOT)

    assert [key for key in keys if key not in str(raised.value)] == []
    assert SECRET not in str(raised.value)


@pytest.mark.parametrize("profile", ["none", "tls", "tls+scram", "mtls"])
def test_enabling_the_backup_changes_only_its_container_the_ui_and_prometheus(prod, profile):
    if profile != "none":
        prod = replace(prod, security=replace(prod.security, profile=profile, step=DONE))
    without, with_backup = (
        {
            blueprint.name: arguments(blueprint, prod.owner)
            for blueprint in platform.plan(replace(prod, backup=backup), Catalogue(streams=())).containers
        }
        for backup in (None, FOLDER)
    )

    changed = {name for name in with_backup if with_backup[name] != without.get(name)}

    assert changed == {"kafka-backup", "kafka-ui", "prometheus"}


def test_backup_user_is_read_only_and_leaves_the_service_name_backup_free(prod):
    security = replace(prod.security, profile="tls+scram", step=DONE)
    planned = platform.plan(replace(prod, backup=FOLDER, security=security), Catalogue(streams=()))
    service = planned.services["backup"]
    (container,) = service.containers

    assert {rule.user for rule in service.rules} == {container.user}
    assert {rule.operation for rule in service.rules} == {"Read", "Describe", "DescribeConfigs"}
    assert json.loads(container.secret_files[service_settings.FILE])["kafka"]["security.protocol"] == "SSL"
    assert own_users.reserved(container.user)
    assert not own_users.reserved("backup")


@pytest.mark.parametrize(("chosen", "expected"), [("", "a"), ("c", "c")])
def test_backup_stays_on_its_host_when_the_web_page_is_on_another(prod, chosen, expected):
    a, b, c = (
        Host(name=name, engine=f"ssh://{name}", address=f"10.0.0.{number}", suffix=f"-{name}" * (number > 1))
        for number, name in enumerate("abc", start=1)
    )
    spread = replace(prod, host=a, other_hosts=(b, c), hosts_step=DONE, page_host=b)

    planned = platform.plan(replace(spread, backup=replace(FOLDER, host=chosen)), Catalogue(streams=()))

    assert [container.host.name for container in planned.containers_of("backup")] == [expected]
    routed = [name for name, config in planned.haproxy_configs.items() if "kafka-backup:8080" in config.text]
    assert routed == [lb.name for lb in planned.containers_of("load-balancer") if lb.host.name == expected]
