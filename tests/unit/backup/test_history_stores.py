"""The stores that keep what `recover --recent` has left behind, over several recoveries."""

import json
from dataclasses import asdict

from messaging.backup.store import Location, Notes, Point, Store
from messaging.conventions import history
from messaging.operations.recovery import extent
from messaging.stack.recovery import NAME, Recovery, RecoveryOptions


def recovered(folder, earlier, starts):
    """Returns the record of a recovery from a store whose service got the `earlier` one's history."""
    folder.mkdir()
    store = Store.open(Location(str(folder)))
    store.add_point(Point(1, 1000, notes={Notes.HISTORY: earlier.history if earlier else []}), None)
    stores = history.written(extent.history_stores(store, store.newest(), starts))
    names = {"stack": "prod", "location": str(folder), "to": "", "former_to": "", "machine": "m"}
    record = Recovery(**names, options=RecoveryOptions(), point=1, starts=starts, history=stores)
    return Recovery.of_outputs({NAME: json.dumps(asdict(record))})


def test_a_third_recovery_names_each_store_that_alone_has_older_messages(tmp_path):
    first = recovered(tmp_path / "a", None, [("orders", 0, 5), ("orders", 1, 7), ("clicks", 0, 1)])
    second = recovered(tmp_path / "b", first, [])
    third = recovered(tmp_path / "c", second, [("clicks", 0, 9)])

    assert [(each.store, each.topics) for each in history.read(third.history)] == [
        (str(tmp_path / "a"), ("clicks", "orders")),
        (str(tmp_path / "c"), ("clicks",)),
    ]
    assert not extent.earlier_history_advice(first)
    for later in (second, third):
        (advice,) = extent.earlier_history_advice(later)
        assert f"restore {tmp_path / 'a'} -t clicks:clicks-history --at @1970-01-01T00:00:01" in advice
