"""Writes a queue's dead letters to their stream, each once. Arguments: BROKERS QUEUE STREAM MESSAGES."""

import sys
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition


def main(brokers: str, queue: str, stream: str, count: str) -> None:
    """One transaction holds some messages, without the headers of their failure, and the queue's offset."""
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": queue, "enable.auto.commit": False})
    consumer.assign([TopicPartition(queue, 0, 0)])
    producer = Producer({"bootstrap.servers": brokers, "transactional.id": queue})
    producer.init_transactions(60)
    left = int(count)
    while left:
        letters: list[Any] = consumer.consume(min(left, 5000), 0.1)
        if not letters:
            continue
        left -= len(letters)
        producer.begin_transaction()
        for letter in letters:
            headers = dict(letter.headers())
            kept = [(name, value) for name, value in headers.items() if not name.startswith("dlq.")]
            partition = int(headers["dlq.source.partition"])
            producer.produce(stream, letter.value(), letter.key(), partition, headers=kept)
        offsets = [TopicPartition(queue, 0, letters[-1].offset() + 1)]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), 60)
        producer.commit_transaction(60)
    consumer.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
