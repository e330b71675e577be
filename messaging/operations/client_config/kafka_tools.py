"""Builds commands that run Kafka's own tools in a broker's container."""

from collections.abc import Iterator

from messaging.errors import CommandError
from messaging.naming import BROKER
from messaging.operations.client_config.formats import ClientConfig
from messaging.operations.client_config.settings import acls_of, readable
from messaging.stack import Stack
from messaging.stack.connection import Platform

_IN_NETWORK, _IN_NETWORK_SECURE = 9092, 9192
"""Ports at which a broker's container serves applications of the Docker network."""


def commands(platform: Platform, stack: Stack | None, config: ClientConfig, user: str) -> Iterator[str]:
    """Yield commands that list topics, list consumer groups and read a topic."""
    objects = stack.state.objects if stack else ()
    container = next((item for item in objects if (item.kind, item.role) == ("container", BROKER)), None)
    if not (stack and container):
        raise CommandError(
            f"{platform.name} has no broker in a container here. `--for java` prints the settings for the "
            "tools' option --command-config"
        )
    broker, host = container.name, container.host
    engine = stack.state.hosts[host].address if host else stack.docker_host
    docker = f"docker -H {engine} exec" if engine else "docker exec"
    run, server = f"{docker} {broker}", f"--bootstrap-server {broker}:{_IN_NETWORK}"
    acls = acls_of(stack, user)
    topic = readable(acls, "Topic") if acls else next(iter(platform.topics), "")
    login = consumer = ""
    if "security.protocol" in config.settings:
        # The settings go through a pipe: no password becomes an argument or a file.
        as_user = f"--user {user} " if user else ""
        run = f"messaging client-config --for java {as_user}--stack {stack.name} | {docker} -i {broker}"
        server = f"--bootstrap-server {broker}:{_IN_NETWORK_SECURE}"
        login, consumer = " --command-config /dev/stdin", " --consumer.config /dev/stdin"
    if config.group:
        # Joining the application's own group would take its partitions and offsets.
        consumer += f" --group {config.group}-tools"
    yield f"{run} kafka-topics {server}{login} --list"
    yield f"{run} kafka-consumer-groups {server}{login} --list"
    if topic:
        limits = "--from-beginning --max-messages 5 --timeout-ms 20000"
        no_commits = "--consumer-property enable.auto.commit=false"
        yield f"{run} kafka-console-consumer {server}{consumer} --topic {topic} {limits} {no_commits}"
