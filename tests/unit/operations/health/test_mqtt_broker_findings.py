"""How `health` judges the metrics of the stack's MQTT broker."""

import pytest

from messaging.devices.rabbit_rules import QUEUE
from messaging.errors import MessagingError
from messaging.operations.health import mqtt_broker

BRIDGES = f'rabbitmq_detailed_queue_messages{{vhost="/",queue="{QUEUE}"}} 1200\n'
DEVICES = f'rabbitmq_detailed_queue_messages{{vhost="/",queue="{QUEUE}qos1"}} 7\n'


def status(queues=BRIDGES + DEVICES, memory=0, disk=0, dropped=0, uptime=100):
    totals = f"""# TYPE rabbitmq_connections gauge
rabbitmq_connections 3
rabbitmq_alarms_memory_used_watermark {memory}
rabbitmq_alarms_free_disk_space_watermark {disk}
rabbitmq_erlang_uptime_seconds {uptime}
rabbitmq_global_messages_unroutable_dropped_total{{protocol="mqtt50"}} {dropped}
rabbitmq_global_messages_unroutable_dropped_total{{protocol="mqtt311"}} 0
"""
    return mqtt_broker.status_of(totals, queues)


@pytest.mark.parametrize(
    ("metrics", "kinds"),
    [
        ({}, []),
        ({"memory": 1}, ["mqtt-blocked"]),
        ({"disk": 1}, ["mqtt-blocked"]),
        ({"queues": DEVICES}, ["mqtt-queue-missing"]),
        ({"queues": "", "uptime": 5}, []),
        ({"queues": "", "uptime": 5, "dropped": 1}, ["mqtt-queue-missing"]),
    ],
)
def test_alarms_and_a_missing_queue_are_faults(metrics, kinds):
    assert [finding.kind for finding in mqtt_broker.judge(status(**metrics), "rabbitmq", None, ())] == kinds


def test_the_backlog_counts_only_the_bridges_queue():
    assert (status()["queued"], status()["connections"]) == (1200, 3)


def test_a_page_without_metrics_is_no_answer():
    with pytest.raises(MessagingError):
        mqtt_broker.status_of("", "")
