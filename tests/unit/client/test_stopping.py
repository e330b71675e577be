"""The request to stop a consumer."""

import threading

from messaging.client.stopping import Stop


def test_a_second_signal_within_the_first_does_not_deadlock(monkeypatch):
    stop = Stop(7)
    notify_all = threading.Condition.notify_all

    def interrupted(condition):
        monkeypatch.undo()
        stop.request()  # the event's lock is held here
        notify_all(condition)

    def first_signal():
        monkeypatch.setattr(threading.Condition, "notify_all", interrupted)
        stop.request()

    thread = threading.Thread(target=first_signal, daemon=True)
    thread.start()
    thread.join(10)

    assert not thread.is_alive()
    assert stop.requested.is_set()
