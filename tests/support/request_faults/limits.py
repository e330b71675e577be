"""Trials of limits that no single request reaches. Each has a process of its own, to measure its memory."""

from kafka.protocol.api_key import ApiKey

from tests.support.request_faults.clients import DELIVERY_SECONDS, Broken
from tests.support.request_faults.cluster import TOPIC
from tests.support.request_faults.faults import Course, Fault, Mishap, Moment
from tests.support.request_faults.trial import SILENT_SECONDS, Trial

_HUNG_BROKER = Fault(ApiKey.Produce, Mishap.HANG, Moment.STEADY, Course.STOPPED)


class Flood(Trial):
    """A producer with a queue of 1 MiB is fed while its broker hangs. Each message times out on time."""

    settings = (("queue.buffering.max.kbytes", 1024),)
    rate = 500
    size = 10_000
    seconds = 5
    most_mib = 150
    """By how much the process may grow."""

    async def run(self):
        self._client.start(dict(self.settings))
        await self._work(rounds=1)
        await self.wait(lambda: self._host.peak_mib, SILENT_SECONDS)
        most = self._host.peak_mib + self.most_mib
        self._cluster.arm(_HUNG_BROKER)
        self._client.flood(self.rate * self.seconds, self.size, self.rate)
        await self.wait(lambda: self._client.is_flood_sent or self._host.peak_mib > most, 3 * self.seconds)
        if self._host.peak_mib > most:
            raise Broken(f"it has grown by more than {self.most_mib} MiB while its broker hung")
        await self._await_answers()
        await self._recover()

    async def _await_answers(self):
        if not await self.wait(lambda: self._client.is_flood_answered, DELIVERY_SECONDS + SILENT_SECONDS):
            raise Broken(f"messages have no answer {SILENT_SECONDS} s after their delivery timeout")


class DefaultFlood(Flood):
    """A producer with its default queue and delivery timeout is offered five times as many as fit."""

    settings = (("delivery.timeout.ms", 300_000),)
    rate = 5000
    size = 500
    seconds = 100
    most_mib = 600

    async def _await_answers(self):
        self._cluster.fault = None
        self._cluster.restart(forgets_members=False)
        if not await self.wait(lambda: self._client.is_flood_answered, self.seconds):
            raise Broken(f"messages have no answer {self.seconds} s after the broker's return")


class HungHandler(Trial):
    """A consumer whose handler never returns says so, stops, and leaves the message to the next one."""

    async def run(self):
        client = self._client
        client.start(hangs_at=1)
        await client.send(12)
        if not await self.wait(lambda: client.events and TOPIC in client.complaint, SILENT_SECONDS):
            raise Broken(f"it has stood still for {SILENT_SECONDS} s without saying so")
        await self.stop()
        await client.check()
        client.start()
        await self._recover()
