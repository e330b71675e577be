"""Whether Kafka starts with some settings: the image that will run says so, in a container of its own.

Kafka compares settings with each other and with its own defaults, which differ from line to line. So it is
asked itself, before a running broker is touched. Its container has no network and no data, and goes at once.
"""

import difflib
import re
from collections.abc import Collection, Mapping

from messaging.config.broker_settings import refusal
from messaging.docker_engine import EngineError, connected, has_image, pull_if_missing
from messaging.errors import MessagingError

ANSWER_SECONDS = 60
_MEMORY = "512m"
_SCRIPT = r"""
export KAFKA_HEAP_OPTS=-Xmx128m KAFKA_JVM_PERFORMANCE_OPTS='-XX:+UseSerialGC -XX:TieredStopAtLevel=1'
[ -n "$KAFKA_ADVERTISED_LISTENERS" ] || unset KAFKA_ADVERTISED_LISTENERS
[ -z "$LIST_NAMES" ] || kafka-run-class kafka.server.KafkaConfig > /tmp/names 2> /dev/null &
( . /etc/confluent/docker/configure && kafka-storage info --config /etc/kafka/kafka.properties ) 2>&1
wait
[ -z "$LIST_NAMES" ] || sed -n 's/.* id="brokerconfigs_\([^"]*\)".*/setting \1/p' /tmp/names
"""
_FAULT = re.compile(r'^Exception in thread "main" [\w.$]+: (?:requirement failed: )?(.+)', re.MULTILINE)
_READ = re.compile(r"^Found ", re.MULTILINE)
"""What Kafka says of its folders, which it looks at when it has read all settings."""
_LISTED = re.compile(r"^setting (\S+)", re.MULTILINE)
_SLIP = 0.955
"""So alike are a name and a slip of the pen in it; two settings of Kafka are never."""


class InconclusiveError(MessagingError):
    """An image does not say whether Kafka starts; the message has what it says instead."""


def faults(
    engine: str, image: str, environment: Mapping[str, str], changed: Collection[str], *, pull: bool
) -> list[str]:
    """Why Kafka would not start, and which names it does not know, each as a sentence without its full stop.

    ``changed`` are the variables that a person may just have written; ``pull`` waits for an image that is not
    on the host.
    """
    names = [name for name in map(_setting, sorted(changed)) if name and not refusal(name)]
    said = _answer(engine, image, {**environment, "LIST_NAMES": "yes" if names else ""}, pull=pull)
    if fault := _FAULT.search(said):
        return [f"Kafka does not start with messaging:cluster.settings: {fault[1].strip().removesuffix('.')}"]
    if not _READ.search(said):
        raise InconclusiveError(
            f"{image} did not report whether Kafka starts: {said.strip()[-200:] or 'no output'}"
        )
    return slips(names, _LISTED.findall(said))


def slips(names: Collection[str], known: Collection[str]) -> list[str]:
    """The names that are almost one of Kafka's. Others that it does not list may be a plugin's."""
    return [
        f"messaging:cluster.settings.{name} is no setting of Kafka. Did you mean {meant[0]}?"
        for name in names
        if name not in known and (meant := difflib.get_close_matches(name, known, n=1, cutoff=_SLIP))
    ]


def _setting(variable: str) -> str:
    return variable.removeprefix("KAFKA_").replace("_", ".").lower() if variable.startswith("KAFKA_") else ""


def _answer(engine: str, image: str, environment: Mapping[str, str], *, pull: bool) -> str:
    with connected(engine) as client:
        if pull:
            pull_if_missing(client, image)
        elif not has_image(client, image):
            raise EngineError(f"the image {image} is not on the Docker host yet")
        made = client.create_container(
            image=image,
            entrypoint=["bash", "-c", _SCRIPT],
            command=[],
            environment=dict(environment),
            # The one name that is known without a network; Kafka looks for its own.
            hostname="localhost",
            host_config=client.create_host_config(network_mode="none", mem_limit=_MEMORY),
        )
        try:
            client.start(made)
            client.wait(made, timeout=ANSWER_SECONDS)
            return str(client.logs(made).decode(errors="replace"))
        finally:
            client.remove_container(made, force=True, v=True)
