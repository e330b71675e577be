"""How long producers and a consumer wait on production at a steady rate, if each fsync takes longer.

Two baselines of plain librdkafka take turns with the clients: a lone message on the same topic, which is the
limit, and the same load on a topic that is never synced. Needs root, gcc, node, the images and 12 GiB of
memory. It makes a copy of the project with its own names and ports and removes it again.
"""

import argparse
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic
from rich.console import Console

from benchmarks.earlier import build_earlier_clients
from benchmarks.figures import Figures
from benchmarks.latency_turn import Case, Writer, measure
from benchmarks.roll_comparison import even_out, restart_by_hand
from messaging.kafka import cluster, configs
from tests.support import cluster as production
from tests.support import harness
from tests.support.course import build_node_client
from tests.support.faults import slow_sync
from tests.support.harness import Workspace

CASES = (
    *(Case(fsync_ms, partitions) for fsync_ms in (1, 3, 8) for partitions in (6, 60)),
    Case(8, 60, producers=10),
    Case(3, 6, producers=1, rate=50),
    Case(0, 6, producers=1, rate=0),
    Case(3, 6, producers=1, rate=0),
)
RESTART_CASE = Case(3, 6)
LONE, NEVER_SYNCED = "lone message", "never synced"
THREAD_POOLS = ("num.replica.fetchers", "num.io.threads")
KAFKAS_POOLS = dict(zip(THREAD_POOLS, (1, 8), strict=True))
"""Kafka's defaults, which production had before it was tuned for slow disks."""
_PYTHON = (sys.executable, "-c", Path(__file__).with_name("steady_writer.py").read_text())
"""With -c, it imports the client of the folder in which it runs."""
_NODE = ("node", str(Path(__file__).with_name("steady_writer.js")))
_LONE_RATE = 10


class Bench:
    """A running production whose syncs can be slowed, and the figures that were measured on it."""

    def __init__(self, workspace: Workspace, seconds: float) -> None:
        self._workspace = workspace
        self._brokers = [workspace.container(name) for name in production.BROKERS]
        self._kafka = {"bootstrap.servers": production.bootstrap(workspace), "log_level": 0}
        self._wait = partial(time.sleep, seconds)
        self.figures = Figures()

    def turn(self, side: str, writer: Writer, case: Case, *, restarts: bool = False) -> None:
        """Measures one side once, for some seconds or through a rolling restart."""
        load = replace(case, producers=1, rate=_LONE_RATE) if side == LONE else case
        during = partial(restart_by_hand, self._workspace) if restarts else self._wait
        figures = self.run(writer, load, during, is_synced=side != NEVER_SYNCED)
        title = f"{case}, rolling restart" if restarts else str(case)
        for name, value in figures.items():
            self.figures.note(f"{title}: {name}", value, side)
        sys.stderr.write(f"{title}, {side}: {', '.join(f'{name} {figures[name]:.1f}' for name in figures)}\n")

    def run(
        self, writer: Writer, case: Case, during: Callable[[], object], *, is_synced: bool = True
    ) -> dict[str, float]:
        """Returns the figures of one load, which begins with each partition on its preferred leader."""
        topic = self._topic(case.partitions, is_synced=is_synced)
        harness.wait_for(partial(even_out, self._workspace), "even leaders", 300, pause=1)
        for broker in self._brokers:
            slow_sync.delay(broker, case.fsync_ms)
        return measure(writer, case, self._kafka, topic, self._brokers, during)

    def pools(self) -> dict[str, int]:
        """Returns the sizes of the brokers' thread pools."""
        address = production.broker(self._workspace, 1)
        settings = cluster.configuration(address, configs.BROKER, ["1"], keys=[*THREAD_POOLS])["1"]
        return {name: int(settings[name]) for name in THREAD_POOLS}

    def resize_pools(self, wanted: Mapping[str, int]) -> None:
        """Resizes them while the brokers run. Kafka lets a pool double or halve in one step."""
        while (sizes := self.pools()) != wanted:
            step = {name: min(max(wanted[name], -(-size // 2)), size * 2) for name, size in sizes.items()}
            for number in (1, 2, 3):
                changes = {str(number): {name: str(size) for name, size in step.items()}}
                cluster.configure(production.broker(self._workspace, number), configs.BROKER, changes)
            harness.wait_for(partial(self._has_pools, step), "the thread pools")

    def _has_pools(self, sizes: Mapping[str, int]) -> bool:
        return self.pools() == sizes

    def _topic(self, partitions: int, *, is_synced: bool) -> str:
        name = f"latency-{partitions}" + ("" if is_synced else "-never-synced")
        admin = AdminClient(self._kafka)
        if name not in admin.list_topics(timeout=30).topics:
            settings = {} if is_synced else {"flush.messages": str(2**63 - 1)}
            admin.create_topics([NewTopic(name, partitions, 3, config=settings)])[name].result(60)
            harness.wait_for(lambda: name in admin.list_topics(timeout=30).topics, "the topic")
        return name


def clients_in(folder: Path, suffix: str = "") -> dict[str, Writer]:
    """Returns the writers that use the two clients of a checkout."""
    return {f"Python{suffix}": Writer(_PYTHON, folder), f"Node.js{suffix}": Writer(_NODE, folder)}


def without_pacing(clients: Mapping[str, Writer]) -> dict[str, Writer]:
    """Returns the same writers with a setting that rules pacing out, at its default value."""
    return {f"{side} without pacing": replace(each, kafka={"linger.ms": 5}) for side, each in clients.items()}


def one_round(bench: Bench, cases: Sequence[Case], earlier: Mapping[str, Writer]) -> None:
    """Measures each case with each side. The earlier clients get Kafka's own thread pools."""
    plain = Writer(_PYTHON, harness.ROOT, is_plain=True)
    pools = bench.pools()
    clients = clients_in(harness.ROOT)
    for case in cases:
        baselines = {LONE: plain, NEVER_SYNCED: plain} if case.rate else {}
        for side, writer in (baselines | clients | without_pacing(clients)).items():
            bench.turn(side, writer, case)
        if earlier:
            bench.resize_pools(KAFKAS_POOLS)
            for side, writer in earlier.items():
                bench.turn(side, writer, case)
            bench.resize_pools(pools)


@contextmanager
def production_with_slow_syncs(folder: Path) -> Iterator[Workspace]:
    """A production of its own, whose brokers `slow_sync.delay` can slow down."""
    environment = {"PULUMI_CONFIG_PASSPHRASE": "of a benchmark"}
    name = f"b{int(time.time()) % 100000}"
    with harness.new_workspace(folder, name, stack="prod", environment=environment) as workspace:
        _deploy(workspace)
        yield workspace


def _deploy(workspace: Workspace) -> None:
    workspace.configure("docker.freeDisk", "2g")
    workspace.change_settings("monitoring", {"enabled": False})
    production.keep_one_stream(workspace)
    workspace.up("--skip-preview", timeout=production.UP_SECONDS)
    for name in production.BROKERS:
        slow_sync.prepare(workspace.container(name))
    restart_by_hand(workspace)


def main() -> None:
    """Measures as many rounds as asked for and prints the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="how often each figure is measured")
    parser.add_argument("--seconds", type=float, default=6, help="how long each turn is measured")
    parser.add_argument("--warm-up", type=float, default=300, help="seconds of load before the first round")
    parser.add_argument("--against", metavar="COMMIT", help="also its clients, with Kafka's thread pools")
    parser.add_argument("--only", action="append", help="only cases that begin so, such as '3 ms, 60'")
    parser.add_argument(
        "--restarts", action="store_true", help="then all clients in rolling restarts, with today's pools"
    )
    options = parser.parse_args()
    cases = [case for case in CASES if str(case).startswith(tuple(options.only or [""]))]
    build_node_client()
    with tempfile.TemporaryDirectory() as folder:
        earlier = {}
        if options.against:
            build_earlier_clients(options.against, Path(folder, "earlier"))
            earlier = clients_in(Path(folder, "earlier"), f" of {options.against}")
        with production_with_slow_syncs(Path(folder)) as workspace:
            bench = Bench(workspace, options.seconds)
            clients = clients_in(harness.ROOT)
            bench.run(clients["Python"], Case(0, 60), partial(time.sleep, options.warm_up))
            for _ in range(options.rounds):
                one_round(bench, cases, earlier)
            for side, writer in (clients | earlier).items() if options.restarts else ():
                bench.turn(side, writer, RESTART_CASE, restarts=True)
    Console(width=250).print(bench.figures.table())


if __name__ == "__main__":
    main()
