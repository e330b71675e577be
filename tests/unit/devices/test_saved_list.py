"""A restore to an earlier point takes the list of devices as it was saved last."""

import pytest

from messaging.backup.restore import points
from messaging.backup.store import Location, Point, Span, Store
from messaging.conventions.naming import DEVICES_TOPIC
from tests.support.stores import batch


def restored_ends(folder, lists):
    """Saves a point for each topic id in `lists`, each with one more record, and restores the first."""
    store = Store.open(Location(str(folder)))
    saved = []
    for number, topic_id in enumerate(lists, start=1):
        spans = [Span("readings", 0, "r", 1, 0, number, complete_at=number)]
        if topic_id:
            since = lists.index(topic_id) + 1
            spans.append(Span(DEVICES_TOPIC, 0, topic_id, since, 0, number, complete_at=number))
        previous = saved[-1] if saved else None
        for span in spans:
            store.add_piece(span.folder, 0, number, number, batch(0, [b"x"] * number))
        documents = {"topics": store.add_document([{"name": span.topic} for span in spans], previous)}
        point = Point(number, number, spans, documents=documents)
        saved.append(store.add_point(point, previous))
    source = points.source(store, saved[0])
    return {topic["name"]: source.log((topic["name"], 0)).end for topic in source.topics}


@pytest.mark.parametrize(
    ("lists", "end"),
    [(["a"], 1), (["a", "a", "a"], 3), (["", "a", "a"], 3), (["a", "a", ""], 2), (["a", "a", "", "b"], 2)],
    ids=["newest", "earlier", "before-logins", "deleted", "created-again"],
)
def test_only_the_list_of_devices_is_newer_than_the_point(tmp_path, lists, end):
    assert restored_ends(tmp_path, lists) == {"readings": 1, DEVICES_TOPIC: end}
