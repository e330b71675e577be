"""Reads the metrics of the stack's RabbitMQ, and judges whether it takes and keeps the messages of devices.

`rabbitmqctl` would start an Erlang machine for each question, which takes seconds.
"""

from collections.abc import Collection, Iterator, Mapping
from functools import partial
from typing import Any

from prometheus_client.parser import text_string_to_metric_families

from messaging.cluster.findings import Finding, Severity
from messaging.conventions import ports
from messaging.devices.rabbit_rules import QUEUE
from messaging.docker.commands import get_page
from messaging.errors import MessagingError
from messaging.operations.health.answers import Answers
from messaging.operations.health.questions import NoAnswer
from messaging.operations.health.services import unknown
from messaging.security.credentials import FOLDER
from messaging.stack import Stack, engines
from messaging.stack.state import DockerObject
from messaging.texts.text import counted

_MOST_SECONDS = 20
_URL = f"http://127.0.0.1:{ports.MQTT_METRICS}/metrics"
_LOGIN_FILE = f"{FOLDER}/services-header"
_QUEUE_LENGTH = "rabbitmq_detailed_queue_messages"
_ALARMS = {
    "memory": "rabbitmq_alarms_memory_used_watermark",
    "disk": "rabbitmq_alarms_free_disk_space_watermark",
}
_UNROUTABLE = "rabbitmq_global_messages_unroutable_"
_SETTLED_SECONDS = 60
"""A queue is in the metrics only some seconds after the broker's start."""
_REMEDIES = {
    "memory": "Let the bridge catch up, or raise messaging:mqtt.memory",
    "disk": "Free space on the disk of its volume; delete no file of RabbitMQ's",
}


def ask(stack: Stack, container: DockerObject) -> dict[str, Any]:
    """Returns the status of the broker in a container."""
    address = engines.addresses(stack, stack.resources).get(container.host, stack.docker_host)
    with engines.client_of(address) as client:
        read = partial(get_page, client, container.name, seconds=_MOST_SECONDS, login_file=_LOGIN_FILE)
        totals = read(_URL)
        queues = read(f"{_URL}/detailed?family=queue_coarse_metrics", only_lines=f"{_QUEUE_LENGTH}{{")
    return status_of(totals, queues)


def status_of(totals: str, queues: str) -> dict[str, Any]:
    """Reads the broker's two pages of metrics. `queued` is None if they lack the bridge's queue. Pure."""
    values = _sums(totals)
    if not values.keys() >= {"rabbitmq_connections", *_ALARMS.values()}:
        raise MessagingError("it serves no metrics")
    of_bridge = "\n".join(line for line in queues.splitlines() if f',queue="{QUEUE}"' in line)
    queued = _sums(of_bridge).get(_QUEUE_LENGTH)
    return {
        "connections": round(values["rabbitmq_connections"]),
        "queued": None if queued is None else round(queued),
        "alarms": [resource for resource, name in _ALARMS.items() if values[name]],
        "dropped": round(sum(value for name, value in values.items() if name.startswith(_UNROUTABLE))),
        "uptimeSeconds": round(values.get("rabbitmq_erlang_uptime_seconds", 0)),
    }


def summary(status: Mapping[str, Any] | NoAnswer) -> str:
    """Returns the broker's line of the health summary."""
    if isinstance(status, NoAnswer):
        return "mqtt: unknown"
    queued = "" if status["queued"] is None else f", {status['queued']:,} in the bridge's queue"
    return f"mqtt: {counted(status['connections'], 'connection')}{queued}"


def plain(status: Mapping[str, Any] | NoAnswer) -> dict[str, Any]:
    """Returns the status for JSON."""
    return {"answers": False} if isinstance(status, NoAnswer) else {"answers": True, **status}


def judge(
    status: Mapping[str, Any] | NoAnswer, name: str, _answers: Answers, at_fault: Collection[str]
) -> Iterator[Finding]:
    """Yields the faults of the broker, unless its container is known to be `at_fault`."""
    if name in at_fault:
        return
    if isinstance(status, NoAnswer):
        yield unknown("the MQTT broker", status.reason)
        return
    finding = partial(Finding, subject="MQTT broker", status=Severity.CRITICAL)
    for resource in status["alarms"]:
        cause = f"{name} has a {resource} alarm, and takes no messages from devices"
        yield finding(kind="mqtt-blocked", cause=cause, advice=_REMEDIES[resource])
    if status["queued"] is None and (status["dropped"] or status["uptimeSeconds"] > _SETTLED_SECONDS):
        yield finding(
            kind="mqtt-queue-missing",
            cause=f"{name} lacks the bridge's queue, so it drops what devices publish "
            f"({status['dropped']:,} so far)",
            advice=f"Run `docker restart {name}` on its host: it creates the queue when it starts",
        )


def _sums(metrics: str) -> dict[str, float]:
    """Returns the sum of each of RabbitMQ's own metrics over its labels."""
    lines = "\n".join(line for line in metrics.splitlines() if line.startswith("rabbitmq_"))
    sums: dict[str, float] = {}
    for family in text_string_to_metric_families(lines):
        for sample in family.samples:
            sums[sample.name] = sums.get(sample.name, 0) + sample.value
    return sums
