"""Places an order every five seconds. Addresses and login come from the container's environment."""
# ruff: noqa: INP001, T201 - a script that talks to people

import signal
import threading
import uuid

from messaging.client import Producer

stopped = threading.Event()
# In another thread: the signal may interrupt `stopped.wait` while that holds the event's lock.
signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=stopped.set, daemon=True).start())

with Producer() as producer:
    while not stopped.is_set():
        order = {"id": str(uuid.uuid4()), "amount": 19.9}
        producer.send("orders", order).result()
        print(f"placed order {order['id']}")
        stopped.wait(5)
