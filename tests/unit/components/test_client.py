"""Tests the ACLs, variables and files that a Client gives an application."""

import confluent_kafka
import pulumi
import pulumi_docker as docker
import pytest
from pulumi.runtime import rpc

from messaging.components import Client, KafkaPlatform, Stream

PROTOCOLS = {"none": "PLAINTEXT", "tls": "SSL", "tls+scram": "SASL_SSL", "mtls": "SSL"}

pytestmark = pytest.mark.usefixtures("configure")


def declare(profile="tls+scram", **args):
    secured = {"security": {"profile": profile}} if profile else {}
    kafka = KafkaPlatform("shop", {"environment": "dev", "services": ["app"]} | secured | args)
    queues = {"queues": "general"}
    orders = {
        "platform": kafka,
        "owner": "shop",
        "purpose": "Orders.",
        "value": '"long"',
        "dead_letters": queues,
    }
    return kafka, Stream("orders", orders)


def application(engine, profile, *, takes_uploads):
    def program():
        kafka, orders = declare(profile)
        app = Client("app", {"platform": kafka, "produce": [orders]})
        files = app.uploads if takes_uploads else None
        docker.Container("application", image="app:1", envs=app.envs, uploads=files)

    engine.run(program)
    inputs = engine.mocks.inputs("Container")["application"]
    files = {upload["file"]: upload["content"] for upload in inputs.get("uploads", ())}
    return dict(entry.split("=", 1) for entry in inputs["envs"]), files


def granted(engine, user="app"):
    acls = engine.mocks.inputs("Acl").values()
    return {
        (acl["aclOperation"], acl["aclResourceName"]) for acl in acls if acl["aclPrincipal"] == f"User:{user}"
    }


@pytest.mark.parametrize("profile", PROTOCOLS)
def test_without_uploads_the_variables_are_complete_settings_of_librdkafka(engine, profile):
    variables, _ = application(engine, profile, takes_uploads=False)

    settings = {
        name[6:].lower().replace("_", "."): value
        for name, value in variables.items()
        if name.startswith("KAFKA_")
    }
    assert settings.pop("bootstrap.servers") == f"shop-kafka-dev:{9092 if profile == 'none' else 9192}"
    assert settings["security.protocol"] == PROTOCOLS[profile]
    assert ("sasl.password" in settings, "ssl.key.pem" in settings) == (
        profile == "tls+scram",
        profile == "mtls",
    )
    assert settings["client.id"] == "app"
    confluent_kafka.Producer(settings)
    assert rpc.is_rpc_secret(engine.named("application").inputs["envs"])


@pytest.mark.parametrize(
    ("profile", "variable"), [("tls+scram", "KAFKA_SASL_PASSWORD_FILE"), ("mtls", "KAFKA_SSL_KEY_LOCATION")]
)
def test_with_uploads_the_variables_only_name_the_files(engine, profile, variable):
    variables, files = application(engine, profile, takes_uploads=True)

    assert {value for value in variables.values() if value.startswith("/")} == files.keys()
    assert files[variables[variable]]
    assert not {*files.values()} & {*variables.values()}
    assert rpc.is_rpc_secret(engine.named("application").inputs["uploads"])


def test_an_application_waits_for_rights_login_topics_and_schemas_but_for_no_container(engine):
    application(engine, "tls+scram", takes_uploads=True)

    needed = engine.named("application").depends_on()
    assert needed >= {"shop-app-write-topic-orders", "shop-app-credential", "shop-orders-value-subject"}
    assert not needed & engine.mocks.inputs("Container").keys()


@pytest.mark.parametrize(
    ("security", "users"),
    [
        ({"profile": "tls+scram", "users": {"app-2": {"as": "app"}}}, ["app", "app-2"]),
        ({"profile": "mtls"}, ["app"]),
        ({"profile": "tls"}, []),
    ],
)
def test_a_quota_limits_the_client_id_and_each_user_of_its_service(engine, security, users):
    def program():
        kafka, _ = declare(None, security=security)
        quotas = {"app": {"produce": "1m"}, "no-service": {"produce": "1m"}}
        Stream("raw", {"platform": kafka, "owner": "shop", "purpose": "Bytes.", "quotas": quotas})

    engine.run(program)

    quotas = engine.mocks.inputs("Quota")
    assert sorted((quota["entityType"], quota["entityName"]) for quota in quotas.values()) == [
        ("client-id", "app"),
        ("client-id", "no-service"),
        *(("user", user) for user in users),
    ]
    assert all(quota["config"] == {"producer_byte_rate": "1048576"} for quota in quotas.values())
    assert quotas["shop-raw-app-quota"]["entityType"] == "client-id", "released stacks have this name"


def test_consumer_of_two_streams_and_a_user_acting_as_it_get_the_same_acls(engine):
    def program():
        kafka, orders = declare(None, security={"profile": "tls+scram", "users": {"app-2": {"as": "app"}}})
        raw = Stream("raw", {"platform": kafka, "owner": "shop", "purpose": "Bytes."})
        Client("app", {"platform": kafka, "consume": [orders, raw]})

    engine.run(program)

    reads = {("Read", name) for name in ("orders", "raw", "app", "app-")}
    assert granted(engine) == granted(engine, "app-2") == reads | {("Write", "orders.dlq")}
    acls = [sorted(acl.inputs.items()) for acl in engine.of_type(":Acl")]
    assert {acls.count(acl) for acl in acls} == {1}, "each ACL is declared once"
    assert engine.named("shop-app-read-group-app").parent == "app"


def test_in_an_existing_cluster_the_application_never_gets_the_platforms_login(engine):
    def program():
        cluster = {
            "brokers": "kafka.example.org:9096",
            "login": "scram-sha-512",
            "user": "us",
            "rights": True,
        }
        registry = {"url": "https://registry.example.org"}
        kafka, orders = declare(None, kafka=cluster, kafka_password="ours alone", schema_registry=registry)
        for name in ("app", "other"):
            envs = Client(name, {"platform": kafka, "produce": [orders]}).envs
        docker.Container("application", image="app:1", envs=envs)

    engine.run(program)

    envs = engine.mocks.inputs("Container")["application"]["envs"]
    assert "KAFKA_SASL_MECHANISM=SCRAM-SHA-512" in envs
    assert "ours alone" not in "".join(envs)
    assert "shop-the-platform-all-topic-orders" in engine.named("shop-other-write-topic-orders").depends_on()


@pytest.mark.parametrize(
    ("args", "words"),
    [
        ({"name": "stranger"}, "Add it to services of KafkaPlatform 'shop', which has: app"),
        ({"name": "app"}, "is app already"),
        ({"consume": [7]}, "consume must be a list of Streams"),
        ({"consume": ["*"]}, "inspect"),
        ({"inspect": True}, "one of metadata, messages"),
        ({"consumes": []}, "Did you mean consume?"),
    ],
)
def test_client_with_invalid_arguments_is_refused_with_the_reason(engine, args, words):
    def program():
        kafka, _ = declare()
        Client("app", {"platform": kafka})
        Client("second", {"platform": kafka} | args)

    with pytest.raises(pulumi.RunError, match="Client 'second'") as raised:
        engine.run(program)

    assert words in str(raised.value)


def test_declaring_a_client_with_oauth_gives_it_the_endpoint_but_not_the_platforms_client(engine):
    def program():
        cluster = {
            "brokers": "kafka.example.org:9096",
            "login": "oauth",
            "user": "ours",
            "token_url": "https://id.example.org/token",
            "extensions": {"logicalCluster": "lkc-1"},
        }
        registry = {"url": "https://registry.example.org", "login": "oauth", "logical_cluster": "lsrc-1"}
        secret = pulumi.Output.secret("ours alone")
        kafka, orders = declare(None, kafka=cluster, kafka_password=secret, schema_registry=registry)
        envs = Client("app", {"platform": kafka, "produce": [orders]}).envs
        docker.Container("application", image="app:1", envs=envs)

    engine.run(program)

    envs = engine.mocks.inputs("Container")["application"]["envs"]
    assert {
        "KAFKA_SASL_OAUTHBEARER_TOKEN_ENDPOINT_URL=https://id.example.org/token",
        "KAFKA_SASL_OAUTHBEARER_EXTENSIONS=logicalCluster=lkc-1",
        "SCHEMA_REGISTRY_BEARER_AUTH_CREDENTIALS_SOURCE=SASL_OAUTHBEARER_INHERIT",
    } <= {*envs}
    assert "ours" not in "".join(envs)
