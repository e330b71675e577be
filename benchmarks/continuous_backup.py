"""What the continuous backup costs and keeps up with, and how fast it is restored.

The service runs as a process of this machine (Linux), beside a platform that is made for the run and removed
again. The producer is kafka-producer-perf-test with the manual's settings, without compression.
"""

import argparse
import re
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from confluent_kafka.admin import AdminClient, NewTopic
from rich.console import Console

from benchmarks.figures import Figures
from benchmarks.production import RECOMMENDED, RECORD_BYTES
from tests.support import backends, harness
from tests.support.backup_service import BackupService, in_bucket

EVERY_SECONDS = 5
STEADY_RATE = 20_000
WITHOUT = "without the backup"
WITH = "with the backup"
_RESULT = re.compile(r"(?P<rate>[\d.]+) records/sec .*?, (?P<p99>\d+) ms 99th")


class Run:
    """One platform, one store and their figures."""

    def __init__(self, workspace: harness.Workspace, folder: Path, store: dict[str, str]) -> None:
        """Does not start the service yet."""
        self.workspace = workspace
        self.store = store
        self.figures = Figures()
        self.servers = f"localhost:{workspace.port(9092)}"
        self.admin = AdminClient({"bootstrap.servers": self.servers})
        kafka = {
            "bootstrap.servers": self.servers,
            "schema.registry.url": f"http://localhost:{workspace.port(8081)}",
        }
        self.service = BackupService(folder, kafka, store, everySeconds=EVERY_SECONDS)

    def backlog_and_restore(self, records: int) -> None:
        """Writes a backlog, backs it up, and restores it."""
        self._create(["warm-up", "backlog", "load"], partitions=6)
        self._produce("warm-up", records // 2)
        self._delete("warm-up")
        rate, _ = self._produce("backlog", records)
        self.figures.note("full speed: records/s", rate, WITHOUT)
        with self.service as service:
            harness.wait_for(lambda: service.metric("records_total") >= records, "the first point", 240)
            seconds = time.time() - service.status()["startedAt"] / 1000
            self.figures.note("a backlog: records/s", records / seconds, WITH)
            self.figures.note("a backlog: peak memory, MiB", service.peak_mib(), WITH)
        self._delete("backlog")
        keys = {
            "AWS_ENDPOINT_URL": self.store.get("endpoint", ""),
            "AWS_ACCESS_KEY_ID": self.store.get("accessKey", ""),
            "AWS_SECRET_ACCESS_KEY": self.store.get("secret", ""),
        }
        began = time.perf_counter()
        self.workspace.command(
            "messaging", "restore", self.store["to"], "-t", "backlog", "--execute", environment=keys
        )
        name = "the same bytes, by the producer and by a restore: records/s"
        self.figures.note(name, rate, WITHOUT)
        self.figures.note(name, records / (time.perf_counter() - began), WITH)
        self._delete("backlog")

    def full_speed(self, records: int) -> None:
        """Measures whether the service keeps up with a producer that is not throttled."""
        with self.service as service:
            service.catch_up()
            rate, _ = self._produce("load", records)
            age = time.time() - service.metric("complete_timestamp_seconds")
            self.figures.note("full speed: records/s", rate, WITH)
            self.figures.note("full speed: age of the backup at the end, s", age, WITH)
            service.catch_up()
            self.figures.note("full speed: peak memory, MiB", service.peak_mib(), WITH)

    def steady(self, seconds: int) -> None:
        """Measures a throttled producer, without and with the service."""
        name = f"{STEADY_RATE:,} a second"

        def produce(side: str) -> None:
            rate, p99 = self._produce("load", STEADY_RATE * seconds, STEADY_RATE)
            self.figures.note(f"{name}: records/s", rate, side)
            self.figures.note(f"{name}: p99, ms", p99, side)

        produce(WITHOUT)
        with self.service as service:
            # After a start, the service verifies the whole store. It does so only once a day.
            harness.wait_for(self._is_idle, "the end of the store's upkeep", 240)
            used = service.metric("process_cpu_seconds_total")
            produce(WITH)
            service.catch_up()
            used = service.metric("process_cpu_seconds_total") - used
        self.figures.note(f"{name}: the service's share of one core, %", 100 * used / seconds, WITH)

    def quiet(self, topics: int) -> None:
        """Measures rounds in which nothing is new."""
        self._create([f"quiet-{number}" for number in range(topics)], partitions=3)
        with self.service as service:
            service.catch_up()
            for _ in range(3):
                service.catch_up()
                self.figures.note(
                    f"a round with {topics} quiet topics, s", service.metric("round_seconds"), WITH
                )

    def _is_idle(self) -> bool:
        """Whether the service uses less than a tenth of a core until its next point."""
        used, began = self.service.metric("process_cpu_seconds_total"), time.monotonic()
        self.service.catch_up()
        used = self.service.metric("process_cpu_seconds_total") - used
        return bool(used < (time.monotonic() - began) / 10)

    def _create(self, names: list[str], partitions: int) -> None:
        topics = [NewTopic(name, partitions, 1, config={"compression.type": "producer"}) for name in names]
        for future in self.admin.create_topics(topics, request_timeout=120).values():
            future.result()

    def _delete(self, name: str) -> None:
        self.admin.delete_topics([name])[name].result()
        harness.wait_for(lambda: name not in self.admin.list_topics(timeout=30).topics, "the deletion")

    def _produce(self, topic: str, records: int, rate: int = -1) -> tuple[float, float]:
        """Returns records a second, and the p99 latency in milliseconds."""
        printed = harness.run_once(
            self.workspace.container("kafka-dev").attrs["Config"]["Image"],
            [
                "kafka-producer-perf-test", "--topic", topic, "--num-records", str(records),
                "--record-size", str(RECORD_BYTES), "--throughput", str(rate),
                "--producer-props", f"bootstrap.servers={self.servers}", *RECOMMENDED,
            ],
            name=self.workspace.name("producer"), network_mode="host",
        )  # fmt: skip
        rate_text, p99 = _RESULT.findall(printed)[-1]
        return float(rate_text), float(p99)


def main() -> int:
    """Measures once and prints the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--records", type=int, default=2_000_000, help="records that are sent at full speed")
    parser.add_argument("--seconds", type=int, default=15, help="how long the throttled producer runs")
    parser.add_argument("--topics", type=int, default=350, help="quiet topics, of three partitions each")
    parser.add_argument("--s3", action="store_true", help="back up to SeaweedFS instead of a folder")
    options = parser.parse_args()
    with ExitStack() as opened:
        folder = Path(opened.enter_context(tempfile.TemporaryDirectory()))
        (folder / "store").mkdir()
        store = {"to": str(folder / "store")}
        if options.s3:
            store = in_bucket(opened.enter_context(backends.s3()), "backup")
        workspace = harness.new_workspace(folder)
        opened.callback(workspace.remove)
        workspace.configure("cluster.heap", "1g")
        workspace.configure("cluster.memory", "2g")
        workspace.up("--skip-preview")
        run = Run(workspace, folder, store)
        try:
            run.backlog_and_restore(options.records)
            run.full_speed(options.records)
            run.steady(options.seconds)
            run.quiet(options.topics)
        finally:
            Console(width=140).print(run.figures.table())
    return 0


if __name__ == "__main__":
    sys.exit(main())
