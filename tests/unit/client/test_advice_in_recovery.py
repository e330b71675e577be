"""What a client says of the rights, topics and schemas that a recovery withholds."""

from confluent_kafka import KafkaError

from messaging.client import refusals


def test_a_refusal_advises_the_catalogue_only_outside_a_recovery():
    group = refusals.of_consumer(KafkaError(KafkaError.GROUP_AUTHORIZATION_FAILED), [], {"group.id": "shop"})

    for text in (
        str(group),
        refusals.topic_refused("orders", "write to", {}),
        refusals.topics_missing(["orders"]),
        refusals.topics_missing(["orders.dlq"]),
        refusals.schema_missing("orders-value"),
    ):
        assert "a recovery or restore, change nothing" in text.partition(refusals.CATALOGUE)[0]
