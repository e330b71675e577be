"""Checks whether Kafka starts with given settings, in a temporary container of the new image.

Kafka validates settings against each other and against defaults that differ between releases, so only Kafka
itself can tell. The container has no network and no data.
"""

import difflib
import re
from collections.abc import Collection, Mapping

from messaging.components.dynamic.provider import warn_once
from messaging.config.broker_settings import refusal
from messaging.docker.commands import TIMED_OUT, run_in
from messaging.docker.docker_engine import DockerEngineError, connected, has_image, pull_if_missing
from messaging.docker.helpers import helper_container
from messaging.errors import MessagingError
from messaging.texts.phrases import phrase, stack_key

ANSWER_SECONDS = 60
_MEMORY = "512m"
_SCRIPT = r"""
export KAFKA_HEAP_OPTS=-Xmx128m KAFKA_JVM_PERFORMANCE_OPTS='-XX:+UseSerialGC -XX:TieredStopAtLevel=1'
[ -n "$KAFKA_ADVERTISED_LISTENERS" ] || unset KAFKA_ADVERTISED_LISTENERS
[ -z "$LIST_NAMES" ] || kafka-run-class kafka.server.KafkaConfig > /tmp/names 2> /dev/null &
( . /etc/confluent/docker/configure && kafka-storage info --config /etc/kafka/kafka.properties ) 2>&1
wait
[ -z "$LIST_NAMES" ] || cat /tmp/names
"""
_FAULT = re.compile(r'^Exception in thread "main" [\w.$]+: (?:requirement failed: )?(.+)', re.MULTILINE)
_READ = re.compile(r"^Found ", re.MULTILINE)
"""Kafka prints this about its folders after it has accepted all settings."""
_LISTED = re.compile(r' id="brokerconfigs_([^"]+)"')
_TYPO_SIMILARITY = 0.955
"""A typo is at least this similar to the right name; two real settings never are."""
_GUESS_SIMILARITY = 0.8


class InconclusiveError(MessagingError):
    """An image did not report whether Kafka starts; the message has its output."""


def faults(
    engine: str, image: str, environment: Mapping[str, str], changed: Collection[str], *, pull: bool
) -> list[str]:
    """Return why Kafka would not start, and which setting names are misspelled. Warn of unknown names.

    ``changed`` are the variables that differ from the deployed ones. With ``pull``, a missing image is
    pulled.
    """
    names = [name for name in map(_setting, sorted(changed)) if name and not refusal(name)]
    output = _run(engine, image, {**environment, "LIST_NAMES": "yes" if names else ""}, pull=pull)
    if fault := _FAULT.search(output):
        return [
            phrase(
                "Kafka does not start with ",
                stack_key("cluster.settings"),
                f": {fault[1].strip().removesuffix('.')}",
            )
        ]
    if not _READ.search(output):
        raise InconclusiveError(
            f"{image} did not report whether Kafka starts: {output.strip()[-200:] or 'no output'}"
        )
    known = _LISTED.findall(output)
    for warning in unknown_names(names, known):
        warn_once(warning)
    return typos(names, known)


def unknown_names(names: Collection[str], known: Collection[str]) -> list[str]:
    """Return a warning for each name that Kafka does not list and is not a typo; none without a list."""
    allowed = [name for name in known if not refusal(name)]
    warnings = []
    for name in names:
        if known and name not in known and not typos([name], known):
            matches = difflib.get_close_matches(name, allowed, n=1, cutoff=_GUESS_SIMILARITY)
            warnings.append(
                phrase(
                    stack_key("cluster.settings", name),
                    " is not in Kafka's list of settings, and Kafka ignores names that it does not know. ",
                    f"Did you mean {matches[0]}? " if matches else "",
                    "Unless a plugin reads it, remove it now: each change of it restarts every node",
                )
            )
    return warnings


def typos(names: Collection[str], known: Collection[str]) -> list[str]:
    """Report names that are close to one of Kafka's. Other unknown names may belong to a plugin."""
    return [
        phrase(stack_key("cluster.settings", name), f" is not a Kafka setting. Did you mean {matches[0]}?")
        for name in names
        if name not in known
        and (matches := difflib.get_close_matches(name, known, n=1, cutoff=_TYPO_SIMILARITY))
    ]


def _setting(variable: str) -> str:
    return variable.removeprefix("KAFKA_").replace("_", ".").lower() if variable.startswith("KAFKA_") else ""


def _run(engine: str, image: str, environment: Mapping[str, str], *, pull: bool) -> str:
    with connected(engine) as client:
        if pull:
            pull_if_missing(client, image)
        elif not has_image(client, image):
            raise DockerEngineError(f"the image {image} is not on the Docker host yet")
        with helper_container(
            client,
            image,
            "start-check",
            host={"mem_limit": _MEMORY},
            seconds=2 * ANSWER_SECONDS,
            environment=dict(environment),
            # Kafka resolves its own host name, and only this name resolves without a network.
            hostname="localhost",
        ) as helper:
            code, output = run_in(client, helper, ["bash", "-c", _SCRIPT], seconds=ANSWER_SECONDS)
    if code == TIMED_OUT:
        raise DockerEngineError(f"{image} did not report within {ANSWER_SECONDS} s whether Kafka starts")
    return output
