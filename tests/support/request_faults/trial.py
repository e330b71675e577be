"""Takes one client through one fault, and holds it to the stated times."""

import asyncio
import time
from collections import Counter

from tests.support.request_faults.clients import DELIVERY_SECONDS, Broken
from tests.support.request_faults.faults import Course, Moment

GO_ON_SECONDS = 30
"""After a fault's last strike, a client has caught up within this time."""
SILENT_SECONDS = 25
"""A client that has work does some within this time, or says that it cannot."""
STOP_SECONDS = 30
"""A stop takes at most this long, also while the fault lasts or a handler hangs."""
LASTING_SECONDS = DELIVERY_SECONDS + 2
_QUIET_SECONDS = 4
"""A fault ends if the client works for so long without a request to strike."""
_TICK_SECONDS = 0.1


class Clock:
    """Counts seconds, but not those in which a busy machine keeps the test waiting."""

    def __init__(self):
        self.now = 0.0
        self.is_late = False
        """Whether the machine is so busy that the clients' own timeouts may strike."""

    async def run(self):
        lateness = 0.0
        while True:
            before = time.monotonic()
            await asyncio.sleep(_TICK_SECONDS)
            seconds = time.monotonic() - before
            # The later a tick, the less it counts: a client may have lost its session meanwhile.
            self.now += min(seconds, 2 * _TICK_SECONDS**2 / seconds)
            lateness += (seconds - _TICK_SECONDS - lateness) / 10
            self.is_late = lateness > _TICK_SECONDS / 2


class Trial:
    def __init__(self, clock, host, cluster, client, fault):
        self.requests = {moment: Counter() for moment in Moment}
        """What the client has sent at each moment."""
        self._clock = clock
        self._host = host
        self._cluster = cluster
        self._client = client
        self._fault = fault
        self._events = 0
        self._heard_at = clock.now
        """When the client last worked, had no work, or said that it cannot."""
        self._disturbed_at = self._forgotten_at = clock.now

    async def run(self):
        """Raises `Broken`. Without a fault, it goes through all moments."""
        cluster, client, fault = self._cluster, self._client, self._fault
        for moment in Moment:
            if fault and moment not in (Moment.START, fault.moment, Moment.STOP):
                continue
            cluster.requests = self.requests[moment]
            self._disturbed_at = self._clock.now
            if fault and fault.moment == moment:
                cluster.arm(fault)
            match moment:
                case Moment.START:
                    client.start()
                case Moment.RESTART:
                    cluster.restart(forgets_members=client.is_member)
                case Moment.STOP:
                    await self.stop()
                    break
            await self._work(rounds=2 if moment == Moment.STEADY else 1)
        await client.check()
        if client.is_member and client.unfinished:
            client.start()  # the group's next consumer finishes what this one has left
            await self._recover()

    async def stop(self):
        self._client.stop()
        if not await self.wait(lambda: self._client.has_ended, STOP_SECONDS):
            raise Broken(f"it has not stopped after {STOP_SECONDS} s")
        self._client.complaint = ""
        self._client.check_reasons()

    async def wait(self, condition, seconds):
        """Returns whether the condition came true in time."""
        deadline = self._clock.now + seconds
        while not condition():
            if self._clock.now > deadline:
                return False
            await self._tick()
        return True

    async def _tick(self):
        await asyncio.sleep(_TICK_SECONDS)
        if self._host.exit_code is not None:
            raise Broken(f"the process of the clients has ended with {self._host.exit_code}")

    async def _recover(self):
        """Ends the fault for good. The client must then work and stop."""
        self._cluster.fault = self._fault = None
        self._disturbed_at = self._heard_at = self._clock.now
        await self._work(rounds=1)
        await self.stop()
        await self._client.check()

    async def _work(self, rounds):
        """Sends messages until the fault is over, and the client has then taken `rounds` of them well."""
        cluster, client = self._cluster, self._client
        while rounds:
            first, is_calm = client.sent, not (cluster.fault or cluster.is_forgetting)
            for _ in range(3):  # several requests are on their way at once
                await client.send(4)
                await asyncio.sleep(0.02)
            while client.unfinished or (is_calm and not await client.is_settled()):
                if not await self._watch():
                    return
            if is_calm and not client.has_refused(first):
                rounds -= 1
            elif not await self._watch(ticks=3):
                return

    async def _watch(self, ticks=1):
        """Waits a moment, ends the fault when it is due, and returns whether the work is to go on."""
        for _ in range(ticks):
            await self._tick()
        cluster, client, now = self._cluster, self._client, self._clock.now
        may_give_up = self._fault and self._fault.may_be_final and cluster.strikes
        if client.has_ended:
            if not (client.errors and may_give_up):
                raise Broken(f"it has ended: {client.errors[-1:] or 'without an error'}")
            return False
        client.check_reasons()
        is_heard = client.events > self._events or client.complaint or not client.unfinished
        self._events = client.events
        if is_heard:
            self._heard_at = now
        elif now > self._heard_at + SILENT_SECONDS:
            raise Broken(f"it has stood still for {SILENT_SECONDS} s without saying so")
        if fault := cluster.fault:
            if cluster.strikes and fault.course == Course.STOPPED:
                return False
            self._end_fault_if_due(is_heard)
        calm_since = max([self._disturbed_at, *cluster.strikes[-1:]])
        if now > calm_since + GO_ON_SECONDS:
            if may_give_up and (client.complaint or client.errors):
                return False
            raise Broken(f"it has not caught up after {GO_ON_SECONDS} s: {self._state()}")
        return True

    def _end_fault_if_due(self, is_heard):
        cluster, now = self._cluster, self._clock.now
        if cluster.strikes and is_heard and now > cluster.strikes[0] + LASTING_SECONDS:
            cluster.fault = None
        if cluster.is_forgetting:
            self._forgotten_at = now
        quiet_since = max(self._disturbed_at, self._forgotten_at, *cluster.strikes[-1:])
        if not self._client.unfinished and now > quiet_since + _QUIET_SECONDS:
            cluster.fault = None

    def _state(self):
        client = self._client
        if client.complaint:
            return client.complaint
        if client.unfinished:
            return f"{len(client.unfinished)} messages wait"
        return "it does not commit" if client.is_member else f"it refuses messages: {client.errors[-1:]}"
