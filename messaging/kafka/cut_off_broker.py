"""Gets a consumer away from a broker that is cut off from its peers, but still answers clients.

librdkafka asks the broker that it has used last for metadata. So a consumer that fetches from one broker
alone never hears of new leaders from another one. An admin client does: it asks the broker that the last
answer has called the controller, and KRaft names a random one. The others do not list a fenced broker.

It asks about a topic. With `describe_cluster`, librdkafka aborts the process if the answer has no broker.
"""

import time
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from contextlib import suppress
from typing import Any

from confluent_kafka import KafkaException, TopicCollection, TopicPartition

from messaging.conventions.client_timeouts import REFRESH
from messaging.errors import MessagingError

_ANSWER_SECONDS = 5.0
_TRIES = 12
_TRY_SECONDS = 1.0
"""librdkafka looks for requests that have timed out once a second."""
_BRIEF_SECONDS = 0.02
_MOST_FAILURES = 3


class CutOffWatcher:
    """Compares the broker that informs an idle consumer with its topic's present brokers."""

    def __init__(self, create_admin: Callable[[], Any], kafka: Mapping[str, Any]) -> None:
        """Asks as often as the consumer with the settings `kafka` refreshes its metadata."""
        self._kafka = kafka
        self._create_admin = create_admin
        self._admin: Any = None
        self._question: Future[Any] | None = None
        self._failures = 0
        self._compared: Mapping[int, str] = {}
        self._quiet_since = time.monotonic()

    @property
    def is_due(self) -> bool:
        """Whether it is time to call `other_brokers`."""
        if self._question:
            return self._question.done()
        return 0 < int(self._kafka[REFRESH]) < (time.monotonic() - self._quiet_since) * 1000

    def postpone(self) -> None:
        """Notes that the consumer needs no help now, as when it has received messages."""
        self._question = None
        self._quiet_since = time.monotonic()

    def close(self) -> None:
        """Closes the admin client."""
        self._question = self._admin = None

    def other_brokers(self, consumer: Any, topic: str) -> str:
        """Returns bootstrap servers if only a new consumer can leave a cut-off broker; otherwise nothing.

        It blocks only after the topic's brokers have changed.
        """
        replicas = self._replicas(topic)
        brokers = {broker: address for broker, address in replicas.items() if address}
        if not brokers or brokers == self._compared:
            return ""
        try:
            is_informed = len(replicas) == 1 or _inform(consumer, topic, brokers)
        except KafkaException:
            return ""  # librdkafka itself leaves a broker that does not answer
        self._compared = brokers if is_informed else {}
        return "" if is_informed else ",".join(brokers.values())

    def _replicas(self, topic: str) -> dict[int, str]:
        """Returns the topic's brokers by id from the answer that has arrived, or else asks for them.

        A broker that has left the cluster has an empty address.
        """
        question = self._question
        self.postpone()
        try:
            if question is None:
                if self._admin is None:  # an idle client is falsy
                    self._admin = self._create_admin()
                self._admin.poll(0)
                topics = TopicCollection([topic])
                self._question = self._admin.describe_topics(topics, request_timeout=_ANSWER_SECONDS)[topic]
                return {}
            nodes = (node for partition in question.result().partitions for node in partition.replicas)
            brokers = {node.id: f"{node.host}:{node.port}" if node.host else "" for node in nodes}
        except (KafkaException, MessagingError):  # the consumer itself reports outages and refused logins
            brokers = {}
        self._failures = 0 if brokers else self._failures + 1
        if self._failures >= _MOST_FAILURES:  # it may have forgotten all brokers
            self._failures = 0
            self._admin = None
        return brokers


def _inform(consumer: Any, topic: str, brokers: Mapping[int, str]) -> bool:
    """Makes a consumer ask one of these brokers for a topic's leaders; returns whether it has.

    No call chooses the broker, but questions for offsets go to the leaders, and either effect helps. Another
    leader is then among the brokers used last. At the cut-off one, they time out behind the waiting fetch, so
    that librdkafka closes the connection and looks for any broker. Unlike a new consumer, this one then stays
    a member of its group: its new coordinator would wait for the old member's session to end.
    """
    listed = consumer.list_topics(topic, _ANSWER_SECONDS)
    by_leader = {partition.leader: number for number, partition in listed.topics[topic].partitions.items()}
    for _ in range(_TRIES):
        if listed.orig_broker_id in brokers:
            return True
        end = time.monotonic() + _TRY_SECONDS
        while by_leader and time.monotonic() < end:
            for number in by_leader.values():
                with suppress(KafkaException):
                    consumer.get_watermark_offsets(TopicPartition(topic, number), timeout=_BRIEF_SECONDS)
            time.sleep(_BRIEF_SECONDS)
        with suppress(KafkaException):
            listed = consumer.list_topics(topic, _ANSWER_SECONDS)
    return listed.orig_broker_id in brokers
