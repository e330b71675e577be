"""Runs many scenarios side by side, each with a broker of its own. Most of their time is waiting."""

import asyncio
import itertools
import time
from contextlib import AsyncExitStack
from dataclasses import dataclass

from tests.support.request_faults import clients, faults, limits
from tests.support.request_faults.bridge import Bridge
from tests.support.request_faults.clients import Broken
from tests.support.request_faults.cluster import Cluster
from tests.support.request_faults.faults import Scenario
from tests.support.request_faults.hosts import Host
from tests.support.request_faults.trial import Clock, Trial

_ROLES = {
    "producer": clients.Producer,
    "consumer": clients.Consumer,
    "concurrent": clients.ConcurrentConsumer,
    "bridge": Bridge,
}
CLIENTS = (
    *("python-producer", "python-consumer", "python-concurrent", "python-bridge"),
    *("node-producer", "node-consumer", "node-concurrent"),
)
_LIMITS = {"flood": limits.Flood, "default-flood": limits.DefaultFlood, "hung-handler": limits.HungHandler}
LIMITS = [
    Scenario(name, kind=kind)
    for name in CLIENTS
    for kind in _LIMITS
    if not name.endswith("bridge") and name.endswith("producer") == kind.endswith("flood")
]
SIDE_BY_SIDE = 80
_IN_A_PROCESS = 20
MOST_MIB = 400
"""The memory of a process with its clients."""


@dataclass
class Result:
    scenario: Scenario
    failure: str
    """Empty if the client has kept all promises."""
    strikes: int
    requests: faults.Requests
    seconds: float

    def __str__(self):
        outcome = self.failure or "passed"
        return f"{self.scenario.name}: {outcome} ({self.strikes} strikes, {self.seconds:.0f} s)"


def matrix(names, seed, log):
    """All scenarios of these clients, from the requests of a clean run of each."""
    clean = run([Scenario(name) for name in names], log)
    assert not (failed := [str(result) for result in clean if result.failure]), failed
    return [each for result in clean for each in faults.matrix(result.scenario.client, result.requests, seed)]


def run(scenarios, log, report=lambda _: None):
    """Returns a result for each scenario, and passes each to `report` as soon as it is known."""
    return asyncio.run(_run(scenarios, log, report))


def check(results, seed):
    """Fails with each broken promise, and the command that repeats a scenario."""
    failures = sorted(str(result) for result in results if result.failure)
    command = f"SEEDS={seed} .venv/bin/python -m {__package__} NAME"
    assert not failures, "\n".join(
        [f"{len(failures)} of {len(results)} failed. Repeat one: {command}", *failures]
    )
    unstruck = [result.scenario.name for result in results if result.scenario.fault and not result.strikes]
    assert len(unstruck) < len(results) / 5, f"too many faults found no request to strike: {unstruck}"


async def _run(scenarios, log, report):
    clock = Clock()
    results = []
    started = 0

    def has_room(batch):
        return started - len(results) <= (_IN_A_PROCESS if clock.is_late else SIDE_BY_SIDE - len(batch))

    async def try_out(host, brokers, scenario):
        results.append(result := await _try_out(clock, host, brokers, scenario))
        report(result)

    async def share_a_process(language, batch):
        # The brokers outlive the process: a client that does not stop must not reach its port's next owner.
        async with AsyncExitStack() as brokers, Host(language, log) as host, asyncio.TaskGroup() as trials:
            for scenario in batch:
                trials.create_task(try_out(host, brokers, scenario))

    ticking = asyncio.create_task(clock.run())
    async with asyncio.TaskGroup() as processes:
        for batch in _batches(scenarios):
            while not has_room(batch):  # noqa: ASYNC110 - the clock has no event
                await asyncio.sleep(0.5)
            started += len(batch)
            processes.create_task(share_a_process(_language(batch[0]), batch))
    ticking.cancel()
    return results


async def _try_out(clock, host, brokers, scenario):
    role = _ROLES[scenario.client.partition("-")[2]]
    failure, began = "", time.monotonic()
    cluster = await brokers.enter_async_context(Cluster(clock, role.request_seconds + 1.5))
    client = await brokers.enter_async_context(role(host, cluster, scenario.fault))
    trial = _LIMITS.get(scenario.kind, Trial)(clock, host, cluster, client, scenario.fault)
    try:
        await trial.run()
    except Broken as broken:
        failure = str(broken)
        cluster.fault = None
        client.stop()
    if scenario.fault and host.peak_mib > MOST_MIB:
        failure = failure or f"the process of this client and others has taken {host.peak_mib} MiB"
    return Result(scenario, failure, len(cluster.strikes), trial.requests, time.monotonic() - began)


def _batches(scenarios):
    """The scenarios of each process."""
    yield from ([scenario] for scenario in scenarios if scenario in LIMITS)
    others = sorted((scenario for scenario in scenarios if scenario not in LIMITS), key=_language)
    for _, own in itertools.groupby(others, _language):
        yield from itertools.batched(own, _IN_A_PROCESS, strict=False)


def _language(scenario):
    return scenario.client.partition("-")[0]
