"""Dead letter queues: which stream they belong to, how full they are, and what their headers mean."""

import re
from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline, attempt
from messaging.kafka.model import TopicMetadata
from messaging.streams import dead_letters
from messaging.streams.dead_letters import DeadLetterClass, queue_name

# Class of error -> suffix of the queue's name.
SUFFIXES = {str(kind) or "general": queue_name("", kind) for kind in DeadLetterClass}
stream_of = dead_letters.stream_of


def queue_names(stream: str) -> dict[str, str]:
    """Return the names of a stream's four queues, by class of error."""
    return {error_class: stream + suffix for error_class, suffix in SUFFIXES.items()}


def queues_of(stream: str, topics: Mapping[str, TopicMetadata]) -> list[TopicMetadata]:
    """Return the queues of `stream` that exist."""
    return [topics[queue] for queue in queue_names(stream).values() if queue in topics]


def without_queues(topics: Iterable[TopicMetadata]) -> list[TopicMetadata]:
    """Return the topics without dead letter queues of streams among them."""
    names = {topic.name: topic for topic in topics}
    owners = {name: stream_of(name) for name in names}
    return [topic for name, topic in names.items() if not ((owner := owners[name]) and owner[0] in names)]


def summarize(cluster: KafkaReader, deadline: Deadline) -> dict[str, Any]:
    """Every stream with a queue, with counts and latest arrivals; `problem` says why some are missing."""
    topics = cluster.metadata(deadline).topics
    owners = {owner[0] for topic in topics if (owner := stream_of(topic))}
    names = sorted(name for name in owners if stream_of(name) is None)  # a queue is no stream
    queues = [queue for name in names for queue in queues_of(name, topics)]
    partitions = [partition for queue in queues for partition in queue.online_partitions]
    marks, no_counts = attempt(lambda: cluster.watermarks(partitions, deadline))
    counts: Counter[str] = Counter()
    for (queue, _), mark in (marks or {}).items():
        counts[queue] += mark.count
    filled = [partition for partition in partitions if counts[partition[0]]]
    arrivals, no_newest = attempt(lambda: cluster.newest(filled, deadline))
    newest: dict[str, int] = {}
    for (queue, _), moment in (arrivals or {}).items():
        newest[queue] = max(moment, newest.get(queue, 0))
    return {
        "streams": [
            {
                "stream": name,
                "exists": name in topics,
                "messages": sum(counts[queue] for queue in queue_names(name).values()),
                "queues": [
                    {
                        "name": queue,
                        "error_class": error_class,
                        "exists": queue in topics,
                        "messages": counts.get(queue),
                        "newest": newest.get(queue),
                    }
                    for error_class, queue in queue_names(name).items()
                ],
            }
            for name in names
        ],
        "messages": counts.total(),
        "problem": no_counts or no_newest,
    }


def letters(messages: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return messages of a queue with the values of their headers; the last header of a name counts."""
    texts = ("error_class", "error_message", "error_traceback", "source_topic", "attempt", "group", "service")
    numbers = ("source_partition", "source_offset", "source_timestamp")
    letters = []
    for message in messages["messages"]:
        headers = {header["name"]: header["value"].text for header in message["headers"]}
        facts = {name: headers.get(f"dlq.{name.replace('_', '.')}") for name in texts + numbers}
        is_cut = message["more_headers"] > 0 or any(
            header["value"].truncated for header in message["headers"] if header["name"].startswith("dlq.")
        )
        letters.append(
            {"message": message, "truncated": is_cut}
            | facts
            | {name: number(facts[name]) for name in numbers}
        )
    return letters


def number(text: str | None) -> int | None:
    """Return a header's number; None if it has none."""
    return int(text) if text and re.fullmatch(r"\d{1,19}", text, re.ASCII) else None
