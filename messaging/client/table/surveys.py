"""Asks which partitions a topic has, and where their logs begin and end.

It has a connection of its own: on the reader's, each answer would wait behind the running fetch.
"""

import time
from collections.abc import Mapping
from concurrent import futures
from typing import Any, NamedTuple

from confluent_kafka import IsolationLevel, KafkaError, KafkaException, TopicCollection, TopicPartition
from confluent_kafka.admin import AdminClient, OffsetSpec

from messaging.client import refusals, settings
from messaging.client.errors import SettingsError, Unavailable
from messaging.client.login import LoginWatcher

_ANSWER_SECONDS = 5.0
_POLL_SECONDS = 0.1


class Survey(NamedTuple):
    """A topic's logs, by partition."""

    asked_at: float
    """Each record that was acknowledged before this time of `time.monotonic` lies before `ends`."""
    topic_id: str
    starts: dict[int, int]
    ends: dict[int, int]
    """High watermarks. The last stable offsets would leave out what follows an open transaction."""
    leaders: str
    """Their addresses, as `bootstrap.servers`."""


class Surveyor:
    """Takes one survey at a time."""

    def __init__(self, topic: str, kafka: Mapping[str, Any]) -> None:
        """Raises a SettingsError if librdkafka rejects a setting."""
        self._topic = topic
        self._kafka = kafka
        self._connect()

    def _connect(self) -> None:
        self._login = LoginWatcher(settings.admin(self._kafka))
        self._admin = settings.create_client(AdminClient, self._login.settings())

    def survey(self) -> Survey:
        """Raises a SettingsError if the topic, the right or the login is missing, and else Unavailable."""
        try:
            return self._ask()
        except KafkaException as failure:
            error = self._login.refusal or self._explained(failure.args[0])
        self._connect()  # it may have forgotten all brokers
        raise error

    def _ask(self) -> Survey:
        asked_at = time.monotonic()
        self._admin.poll(0)
        asked = self._admin.describe_topics(TopicCollection([self._topic]), request_timeout=_ANSWER_SECONDS)
        topic = self._answer(asked[self._topic])
        numbers = [partition.id for partition in topic.partitions]
        starts = self._offsets(numbers, OffsetSpec.earliest())
        ends = self._offsets(numbers, OffsetSpec.latest())
        leaders = {f"{each.leader.host}:{each.leader.port}" for each in topic.partitions if each.leader}
        return Survey(asked_at, str(topic.topic_id), starts, ends, ",".join(sorted(leaders)))

    def _offsets(self, numbers: list[int], which: Any) -> dict[int, int]:
        answers = self._admin.list_offsets(
            {TopicPartition(self._topic, number): which for number in numbers},
            isolation_level=IsolationLevel.READ_UNCOMMITTED,
            request_timeout=_ANSWER_SECONDS,
        )
        offsets = {place.partition: int(self._answer(answer).offset) for place, answer in answers.items()}
        if min(offsets.values(), default=-1) < 0:
            raise KafkaException(KafkaError(KafkaError.LEADER_NOT_AVAILABLE))
        return offsets

    def _answer(self, answer: futures.Future[Any]) -> Any:
        while not futures.wait([answer], _POLL_SECONDS).done:
            self._admin.poll(0)  # runs the callbacks of the login
            if self._login.refusal:
                raise self._login.refusal
        return answer.result()

    def _explained(self, error: Any) -> Exception:
        if error.code() in (KafkaError.UNKNOWN_TOPIC_OR_PART, KafkaError.TOPIC_EXCEPTION):
            return refusals.RefusedClient(error, refusals.topics_missing([self._topic]))
        if error.code() == KafkaError.TOPIC_AUTHORIZATION_FAILED:
            return SettingsError(refusals.topic_refused(self._topic, "read", self._kafka))
        where = self._kafka["bootstrap.servers"]
        return Unavailable(f"Kafka at {where} does not say where the topic ends ({error.str()})")
