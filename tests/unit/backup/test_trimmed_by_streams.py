"""Kafka Streams trims its repartition topics all the time. That is no gap of the backup."""

from types import SimpleNamespace

import pytest

from messaging.backup.rounds import progress
from messaging.backup.store import Gap


@pytest.mark.parametrize(
    ("topic", "group", "offset", "is_gap"),
    [
        ("counter-words-repartition", "counter", 9, False),
        ("counter-words-repartition", "counter", 8, True),
        ("counter-words-repartition", "onlooker", 9, True),
        ("counter-words-changelog", "counter", 9, True),
    ],
)
def test_only_what_the_topics_application_has_processed_may_be_missing(topic, group, offset, is_gap):
    cluster = SimpleNamespace(committed=lambda names, _: {name: {(topic, 0): offset} for name in names})

    gaps = progress.without_processed(SimpleNamespace(cluster=cluster), [Gap(topic, 0, 3, 9)], [group])

    assert bool(gaps) is is_gap
