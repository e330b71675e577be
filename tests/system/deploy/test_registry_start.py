"""The built registry ends a start that fails, so that Docker starts it again."""

import uuid

from tests.support import harness

FIFTH_OF_A_PROCESSOR = 200_000_000
OPTIONS = (
    # Kafka then answers like a broker that has not heard of the registry's new topics yet.
    "-Dapicurio.kafkasql.topic.auto-create=false",
    # This job runs as early as it does on a busy host.
    "-Dapicurio.logconfigjob.delayed=0s",
)


def test_a_slow_registry_ends_if_kafka_does_not_know_its_topics(platform):
    deployed = platform.container("schema-registry-dev")
    variables = dict(variable.split("=", 1) for variable in deployed.attrs["Config"]["Env"])
    variables["SCHEMA_REGISTRY_KAFKASTORE_TOPIC"] = "unknown"
    variables["SCHEMA_REGISTRY_OPTS"] = " ".join(OPTIONS)
    (network,) = deployed.attrs["NetworkSettings"]["Networks"]
    registry = harness.client().containers.run(
        deployed.image,
        name=platform.name(uuid.uuid4().hex[:6]),
        environment=variables,
        network=network,
        nano_cpus=FIFTH_OF_A_PROCESSOR,
        detach=True,
    )
    try:
        harness.wait_for(lambda: b"UnknownTopicOrPartition" in registry.logs(), "Kafka's error", 180, pause=1)

        assert registry.wait(timeout=60)["StatusCode"] == 1
    finally:
        registry.remove(force=True, v=True)
