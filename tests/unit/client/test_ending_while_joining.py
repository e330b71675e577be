"""A Node.js consumer ends in good order, at whichever moment of joining its group."""

import json
import subprocess

import pytest
from confluent_kafka import KafkaError

from tests.fakes.client_brokers import Broker
from tests.support import harness

pytestmark = harness.needs("node", "npm")
PROGRAM = harness.ROOT / "tests" / "applications" / "short_lived.js"
JOIN_GROUP = 11
CONSUMERS = 60


@pytest.mark.parametrize("strategy", ["cooperative-sticky", "range"])
def test_a_consumer_that_gets_partitions_while_it_ends_neither_crashes_nor_hangs(strategy):
    broker = Broker()
    broker.create("readings")
    # As when its ACL arrives: a refusal ends the consumer, while librdkafka's next attempt succeeds.
    broker.refuse(JOIN_GROUP, *[KafkaError.GROUP_AUTHORIZATION_FAILED, 0, 0] * CONSUMERS)
    kafka = json.dumps(broker.kafka | {"partition.assignment.strategy": strategy})

    run = subprocess.run(
        ["node", PROGRAM, kafka, str(CONSUMERS)], capture_output=True, text=True, timeout=60, check=False
    )

    assert (run.returncode, run.stdout.count("ended")) == (0, CONSUMERS), run.stderr[-3000:]
