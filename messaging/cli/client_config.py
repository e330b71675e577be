"""``messaging client-config``: the settings with which an application connects to a platform."""

import json
from collections.abc import Iterable, Iterator, Mapping
from typing import Annotated, Any, Literal

import typer

from messaging.cli import output
from messaging.cli.output import options
from messaging.errors import CommandError
from messaging.naming import BROKER
from messaging.operations.client_config import formats
from messaging.operations.client_config.formats import Connection, Registry, Setting
from messaging.security.credentials import Credentials, TokenAccount
from messaging.stack import project, pulumi_cli
from messaging.stack import state as states
from messaging.stack.project import Platform, mapping
from messaging.stack_files import short_name

_PRODUCER: Mapping[str, Mapping[str, Setting]] = {
    "dev": {"acks": "1", "retries": 3, "enable.idempotence": False},
    "prod": {
        "acks": "all",
        "retries": 2147483647,
        "enable.idempotence": True,
        "max.in.flight.requests.per.connection": 5,
        "compression.type": "snappy",
    },
}
"""By environment, in Kafka's words: on a laptop soon, in production surely."""
_ACL = "kafka:index/acl:Acl"
_IN_NETWORK, _IN_NETWORK_SECURE = 9092, 9192
"""Ports at which a broker's container serves applications of the Docker network."""

app = typer.Typer(add_completion=False)


@app.command("client-config")
def client_config(
    client: Annotated[
        Literal["env", "python", "java", "nodejs", "kcat", "kafka-tools"],
        typer.Option(
            "--for",
            help="The application's library, env for environment variables, or kafka-tools for commands "
            "that run Kafka's own tools in a broker's container.",
        ),
    ] = "python",
    user: Annotated[str, typer.Option(help="Who logs in, where the brokers ask; with password or key.")] = "",
) -> None:
    """Print a client's settings for a stack, ready to be pasted or saved.

    For the platform's own clients: eval "$(messaging client-config --for env)"
    """
    platform = project.platform_of(options.stack)
    connection = _connection(platform, user)
    if client == "kafka-tools":
        typer.echo("\n".join(_kafka_tools(platform, connection, user)))
        return
    printed = formats.FORMATS[client](connection)
    typer.echo(printed)
    if connection.group and client == "env":
        output.note(formats.groups(connection))
    if platform.is_existing and "YOUR-" in printed:
        output.note("who runs the cluster gives each application its own account: put it where YOUR- stands")


def _connection(platform: Platform, user: str) -> Connection:
    """How an application connects to a platform as this user."""
    login = platform.login if isinstance(platform.login, Credentials) else None
    if login and isinstance(login.account, TokenAccount):
        raise CommandError("this login has no settings to print: an application gets its tokens by code")
    if platform.is_foreign:
        settings = _producer(platform, "prod") | (login.librdkafka() if login else {})
        return Connection(settings=settings, registry=_named_registry(platform, settings))
    kind = str(project.configured(options.stack, "environment")[1] or short_name(options.stack))
    if kind not in _PRODUCER:
        known = ", ".join(_PRODUCER)
        raise CommandError(f"the stack {options.stack} has no messaging:environment. There are: {known}")
    settings = _producer(platform, kind)
    if platform.is_existing:
        settings |= _account_elsewhere(platform, user)
        registry = _registry_elsewhere(platform.registry)
    else:
        outputs = project.outputs_of(options.stack)
        settings |= _login(outputs, user)
        own = outputs.get("schemaRegistryUrls") or outputs.get("schemaRegistryUrl", platform.registry)
        registry = _registry(settings, str(own))
    return Connection(settings=settings, registry=registry, group=_readable(_rights(user), "Group"))


def _producer(platform: Platform, environment: str) -> dict[str, Setting]:
    return {"bootstrap.servers": platform.brokers, **_PRODUCER[environment]}


def _rights(user: str) -> list[Mapping[str, str]]:
    """What the platform allows a user, as rules of Kafka; none where everybody may do everything."""
    rules = [one["inputs"] for one in project.resources_of(options.stack) if one["type"] == _ACL]
    return [rule for rule in rules if rule["aclPrincipal"] == f"User:{user}"]


def _readable(rights: Iterable[Mapping[str, str]], kind: str) -> str:
    """The first topic or group that these rights let a user read; empty if there is none."""
    wanted = {"aclResourceType": kind, "aclOperation": "Read", "resourcePatternTypeFilter": "Literal"}
    return next((rule["aclResourceName"] for rule in rights if wanted.items() <= rule.items()), "")


def _kafka_tools(platform: Platform, connection: Connection, user: str) -> Iterator[str]:
    """Commands that run Kafka's own tools in a broker's container."""
    state = states.State() if platform.is_foreign else states.read(options.stack)
    container = next((one for one in state.objects if (one.kind, one.role) == ("container", BROKER)), None)
    if not container:
        raise CommandError(
            f"{platform.name} has no broker in a container here. `--for java` prints the settings for the "
            "tools' option --command-config"
        )
    broker, host = container.name, container.host
    engine = state.hosts[host].address if host else project.engine_of(options.stack)
    docker = f"docker -H {engine} exec" if engine else "docker exec"
    run, server = f"{docker} {broker}", f"--bootstrap-server {broker}:{_IN_NETWORK}"
    rights = _rights(user)
    topic = _readable(rights, "Topic") if rights else next(iter(platform.topics), "")
    login = consumer = ""
    if "security.protocol" in connection.settings:
        # The settings go through a pipe: no password becomes an argument or a file.
        own = f"--user {user} " if user else ""
        run = f"messaging client-config --for java {own}--stack {options.stack} | {docker} -i {broker}"
        server = f"--bootstrap-server {broker}:{_IN_NETWORK_SECURE}"
        login, consumer = " --command-config /dev/stdin", " --consumer.config /dev/stdin"
    if connection.group:
        # Not the application's own group, whose partitions and offsets this would take.
        consumer += f" --group {connection.group}-tools"
    yield f"{run} kafka-topics {server}{login} --list"
    yield f"{run} kafka-consumer-groups {server}{login} --list"
    if topic:
        limits = "--from-beginning --max-messages 5 --timeout-ms 20000"
        each_time = "--consumer-property enable.auto.commit=false"
        yield f"{run} kafka-console-consumer {server}{consumer} --topic {topic} {limits} {each_time}"


def _named_registry(platform: Platform, settings: Mapping[str, Setting]) -> Registry:
    """The one that was named by its address."""
    trust = platform.registry_login.credentials().trust if platform.registry_login else ""
    return Registry(
        url=platform.registry,
        user_info=":".join(platform.registry_user or ()),
        trust="" if trust == settings.get("ssl.ca.pem") else trust,
    )


def _account_elsewhere(platform: Platform, user: str) -> dict[str, str]:
    """How applications log in to a cluster of somebody else: like the platform, with an account of theirs."""
    login = platform.login.credentials().librdkafka() if platform.login else {}
    theirs = {
        "sasl.username": user or "YOUR-USER",
        "sasl.password": "YOUR-PASSWORD",
        "ssl.certificate.pem": "YOUR-CERTIFICATE",
        "ssl.key.pem": "YOUR-KEY",
    }
    return {name: theirs.get(name, str(value)) for name, value in login.items()}


def _registry_elsewhere(url: str) -> Registry:
    from messaging.stack.existing import registry_trust

    _, access = project.configured(options.stack, "schemaRegistry")
    user_info = "YOUR-REGISTRY-USER:YOUR-REGISTRY-PASSWORD" if mapping(access).get("user") else ""
    return Registry(url=url, user_info=user_info, trust=registry_trust(options.stack))


def _login(outputs: Mapping[str, Any], user: str) -> dict[str, str]:
    """What the brokers ask for, in librdkafka's words; nothing where they let everybody in."""
    if not outputs.get("authorities"):
        return {}
    found = {"security.protocol": "SSL", "ssl.ca.pem": str(outputs["authorities"])}
    if "logins" not in outputs:
        return found
    asked = ("stack", "output", "logins", "--show-secrets", "--json", "--stack", options.stack)
    logins = json.loads(pulumi_cli.ask(*asked))
    if user not in logins:
        known = ", ".join(logins) or "none: schemas/streams.yaml says who may use a stream, in access"
        raise CommandError(f"the brokers require a login: choose a user with --user. There are: {known}")
    own = logins[user]
    if "password" not in own:
        return found | {"ssl.certificate.pem": own["certificate"], "ssl.key.pem": own["key"]}
    sasl = {"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": user, "sasl.password": own["password"]}
    return found | {"security.protocol": "SASL_SSL"} | sasl


def _registry(settings: Mapping[str, Setting], url: str) -> Registry:
    """A stack's own: where it is encrypted, it asks like the brokers."""
    is_secured = url.startswith("https:")
    has_user = is_secured and "sasl.username" in settings
    user_info = f"{settings['sasl.username']}:{settings['sasl.password']}" if has_user else ""
    return Registry(url=url, user_info=user_info, is_like_brokers=is_secured)
