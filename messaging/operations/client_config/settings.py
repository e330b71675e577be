"""Works out the addresses and the login of an application."""

import fnmatch
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from messaging.config.hosts import is_loopback
from messaging.conventions import tokens
from messaging.conventions.client_settings import Setting
from messaging.conventions.naming import BROKER, GIVEN_EXPIRES
from messaging.errors import CommandError
from messaging.operations.client_config.formats import ClientConfig, Registry
from messaging.security import oauth_settings
from messaging.security.credentials import Credentials, TokenAccount
from messaging.security.own_users import OPERATOR
from messaging.stack import Stack, engines
from messaging.stack.connection import ClusterAccess
from messaging.stack.existing import registry_trust
from messaging.stack.project import mapping

_IN_NETWORK, _IN_NETWORK_SECURE = 9092, 9192
"""Ports at which a broker's container serves applications of the Docker network."""


def for_application(platform: ClusterAccess, stack: Stack | None, user: str) -> ClientConfig:
    """Return the settings with which an application connects as this user."""
    login = platform.login if isinstance(platform.login, Credentials) else None
    if login and isinstance(login.account, TokenAccount):
        raise CommandError("this login has no settings to print: an application gets its tokens by code")
    settings: dict[str, Setting] = {"bootstrap.servers": platform.brokers}
    if user:
        settings["client.id"] = _service_of(stack, user)
    if stack is None:
        settings |= login.settings() if login else {}
        return ClientConfig(settings=settings, registry=_named_registry(platform, settings))
    stack.require_file()
    if platform.is_existing:
        settings |= _placeholder_login(platform, user)
        has_user = stack.section("schemaRegistry").get("user")
        user_info = "YOUR-REGISTRY-USER:YOUR-REGISTRY-PASSWORD" if has_user else ""
        bearer = oauth_settings.inheriting(platform.bearer) if platform.bearer else {}
        registry = Registry(
            url=platform.registry, user_info=user_info, trust=registry_trust(stack), bearer=bearer
        )
    else:
        settings |= _login(stack, user)
        outputs = stack.outputs
        url = outputs.get("schemaRegistryUrls") or outputs.get("schemaRegistryUrl", platform.registry)
        registry = _own_registry(settings, str(url))
    groups = readable(acls_of(stack, user), "Group")
    names = (name for name in groups if not name.endswith("*"))
    # A service has the groups NAME and NAME-*. Its user may have another name.
    group = max(names, key=lambda name: (f"{name}-*" in groups, name == user), default="")
    others = tuple(name for name in groups if name not in {group, f"{group}-*"})
    return ClientConfig(settings=settings, registry=registry, group=group, other_groups=others)


def _service_of(stack: Stack | None, user: str) -> str:
    """Returns the service whose rights a user has."""
    users = mapping(stack.section("security").get("users")) if stack else {}
    return str(mapping(users.get(user)).get("as") or user)


def in_network(config: ClientConfig, platform: ClusterAccess, stack: Stack | None) -> ClientConfig:
    """Return the settings for a container. A cluster that others run has the same addresses everywhere."""
    if stack is None or platform.is_existing:
        return config
    outputs = stack.outputs
    if "network" not in outputs:
        raise CommandError(
            f"an earlier release has deployed the stack {stack.name}, and did not record the addresses for "
            f"containers. Run `pulumi up --stack {stack.name}` first"
        )
    return replace(
        config,
        settings={**config.settings, "bootstrap.servers": outputs["networkBootstrapServers"]},
        registry=replace(config.registry, url=outputs["networkSchemaRegistryUrl"]),
        network=outputs["network"],
    )


def acls_of(stack: Stack, user: str) -> list[Mapping[str, str]]:
    """Return a user's ACLs; empty if the cluster has no authorization."""
    acls = [resource["inputs"] for resource in stack.resources if resource["type"] == tokens.ACL]
    return [acl for acl in acls if acl["aclPrincipal"] == f"User:{user}"]


def readable(acls: Iterable[Mapping[str, str]], kind: str) -> list[str]:
    """Return the topics or groups that these ACLs allow to be read; a prefix ends with a star."""
    return sorted(
        acl["aclResourceName"] + ("*" if acl["resourcePatternTypeFilter"] == "Prefixed" else "")
        for acl in acls
        if (acl["aclResourceType"], acl["aclOperation"]) == (kind, "Read")
    )


def operator_commands(stack: Stack | None, user: str) -> list[str]:
    """Return the operator's commands for Kafka's tools; none for a service, or if there are no logins."""
    if stack is None or "logins" not in stack.outputs or user not in {"", OPERATOR}:
        return []
    where = f"--stack {stack.name}" + (f" --platform {stack.component}" if stack.component else "")
    return [
        f"messaging tool kafka-{name} {where} -- --list" for name in ("topics", "consumer-groups", "acls")
    ]


def _login(stack: Stack, user: str) -> dict[str, str]:
    """Return librdkafka's settings for a user of a stack's own brokers; empty without TLS."""
    if not stack.outputs.get("authorities"):
        return {}
    tls = {"security.protocol": "SSL", "ssl.ca.pem": str(stack.outputs["authorities"])}
    if "logins" not in stack.outputs:
        return tls
    logins = stack.secret_output("logins")
    if user not in logins:
        in_catalogue = "the catalogue in schemas/ says who may use a stream, in access"
        source = "name them in the platform's argument services" if stack.component else in_catalogue
        known = ", ".join(logins) or f"none: {source}"
        raise CommandError(f"the brokers require a login: choose a user with --user. There are: {known}")
    login = logins[user]
    if "password" not in login:
        return tls | {"ssl.certificate.pem": login["certificate"], "ssl.key.pem": login["key"]}
    sasl = {"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": user, "sasl.password": login["password"]}
    return tls | {"security.protocol": "SASL_SSL"} | sasl


def _placeholder_login(platform: ClusterAccess, user: str) -> dict[str, str]:
    """Return the stack's login to an existing cluster, with placeholders for the application's account."""
    login = platform.login.credentials().settings() if platform.login else {}
    placeholders = {
        "sasl.username": user or "YOUR-USER",
        "sasl.password": "YOUR-PASSWORD",
        "sasl.oauthbearer.client.id": user or "YOUR-CLIENT-ID",
        "sasl.oauthbearer.client.secret": "YOUR-CLIENT-SECRET",
        "ssl.certificate.pem": "YOUR-CERTIFICATE",
        "ssl.key.pem": "YOUR-KEY",
    }
    return {name: placeholders.get(name, str(value)) for name, value in login.items()}


def _own_registry(settings: Mapping[str, Setting], url: str) -> Registry:
    """Describe a stack's own registry. With TLS, it takes the same login as the brokers."""
    is_secured = url.startswith("https:")
    has_user = is_secured and "sasl.username" in settings
    user_info = f"{settings['sasl.username']}:{settings['sasl.password']}" if has_user else ""
    return Registry(url=url, user_info=user_info, is_like_brokers=is_secured)


def _named_registry(platform: ClusterAccess, settings: Mapping[str, Setting]) -> Registry:
    """Describe a registry that is named by its address."""
    trust = platform.registry_login.credentials().trust if platform.registry_login else ""
    return Registry(
        url=platform.registry,
        user_info=":".join(platform.registry_user or ()),
        trust="" if trust == settings.get("ssl.ca.pem") else trust,
        bearer=platform.bearer.settings() if platform.bearer else {},
    )


def has_given_certificate(stack: Stack | None) -> bool:
    """Whether the brokers present a certificate that the operator has configured."""
    return bool(stack and any(GIVEN_EXPIRES in (item.get("inputs") or {}) for item in stack.resources))


def tool_commands(
    platform: ClusterAccess, stack: Stack | None, config: ClientConfig, user: str
) -> Iterator[str]:
    """Yield commands with which Kafka's tools in a broker's container list topics and groups, and read."""
    objects = stack.state.objects if stack else ()
    container = next((item for item in objects if (item.kind, item.role) == ("container", BROKER)), None)
    if not (stack and container):
        raise CommandError(
            f"{platform.name} has no broker in a container here. `--for java` prints the settings for the "
            "tools' option --command-config"
        )
    broker = container.name
    engine = engines.addresses(stack, stack.resources)[container.host]
    docker = f"docker -H {engine} exec" if engine else "docker exec"
    run = f"{docker} {broker}"
    server = f"--bootstrap-server {broker}:{_IN_NETWORK}"
    acls = acls_of(stack, user)
    allowed = readable(acls, "Topic") if acls else ["*"]
    matches = (fnmatch.filter(platform.topics, name) if "*" in name else [name] for name in allowed)
    topic = next((name for names in matches for name in names), "")
    login = consumer = ""
    if "security.protocol" in config.settings:
        # The settings go through a pipe: no password becomes an argument or a file.
        as_user = f"--user {user} " if user else ""
        run = f"messaging client-config --for java {as_user}--stack {stack.name} | {docker} -i {broker}"
        server = f"--bootstrap-server {broker}:{_IN_NETWORK_SECURE}"
        if has_given_certificate(stack) and not is_loopback(platform.brokers.partition(":")[0]):
            server = f"--bootstrap-server {platform.brokers}"  # it need not be valid for containers' names
        login = " --command-config /dev/stdin"
        consumer = " --consumer.config /dev/stdin"
    if config.group:
        # Joining the application's own group would take its partitions and offsets.
        consumer += f" --group {config.group}-tools"
    yield f"{run} kafka-topics {server}{login} --list"
    yield f"{run} kafka-consumer-groups {server}{login} --list"
    if topic:
        limits = "--from-beginning --max-messages 5 --timeout-ms 20000"
        no_commits = "--consumer-property enable.auto.commit=false"
        yield f"{run} kafka-console-consumer {server}{consumer} --topic {topic} {limits} {no_commits}"
