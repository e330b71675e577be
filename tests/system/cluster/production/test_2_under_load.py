"""Production loses no acknowledged message when its parts are changed, killed or lost.

A producer and a consumer run throughout. A planned change must also never stop two brokers at a time,
or take a partition below min.insync.replicas.
"""

import threading
from typing import TYPE_CHECKING, Self

import pytest
import requests
from confluent_kafka.admin import AdminClient

from messaging.cluster.leadership import misplaced_leaders
from messaging.kafka import cluster as kafka
from messaging.kafka import configs
from tests.support import harness
from tests.support.cluster import (
    BROKERS,
    QUIET,
    REGISTRIES,
    UP_SECONDS,
    alarmed,
    assert_never_under_min,
    assert_nothing_lost,
    assert_unnoticed,
    bootstrap,
    broker,
    configuration_in_use,
    entry,
    ids,
    killed,
    says_healthy,
    set_kafka,
)
from tests.support.traffic import Traffic

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from tests.support.harness import Workspace


@pytest.fixture(scope="module")
def traffic(shared_production: Workspace) -> Iterator[Traffic]:
    with Traffic(shared_production, bootstrap(shared_production), list(BROKERS)) as running:
        yield running


@pytest.fixture(autouse=True)
def healthy_cluster(shared_production: Workspace) -> None:
    """Waits for a healthy cluster before each test."""
    health = ("messaging", "health", "--stack", "prod")
    harness.wait_for(lambda: shared_production.command(*health), "a healthy cluster", 300, pause=1)


def test_changing_a_static_setting_restarts_all_brokers_without_disturbing_clients(
    shared_production: Workspace, traffic: Traffic
) -> None:
    before = ids(shared_production)
    set_kafka(shared_production, "queued.max.requests", 600)

    with traffic.stretch() as stretch:
        run = shared_production.up(timeout=UP_SECONDS)

    assert "canary during the rolling restart" in run.text
    assert "but lost" not in run.text

    assert_unnoticed(stretch, nodes=3)
    assert not set(ids(shared_production)) & set(before)
    partitions = kafka.read_view(broker(shared_production, 3)).partitions
    assert misplaced_leaders(partitions, {1, 2}) == [], "those that came back before lead what is theirs"
    assert alarmed(shared_production) <= {"DeadLetters", "DiskNearlyFull"}, "a planned roll wakes nobody"
    shared_production.pulumi("preview", "--expect-no-changes")


def test_changing_a_dynamic_setting_restarts_no_broker(
    shared_production: Workspace, traffic: Traffic
) -> None:
    before = ids(shared_production)
    wanted = {"log.roll.ms": "86400000", "message.max.bytes": "2000000"}
    for name, value in wanted.items():
        set_kafka(shared_production, name, int(value))

    with traffic.stretch() as stretch:
        shared_production.up("--skip-preview", timeout=UP_SECONDS)

    assert_unnoticed(stretch, nodes=0)
    assert ids(shared_production) == before
    for number in (1, 2, 3):
        live = kafka.configuration(
            broker(shared_production, number), configs.BROKER, [str(number)], keys=list(wanted)
        )
        assert live[str(number)] == wanted


def test_a_rolling_restart_that_is_killed_midway_is_finished_by_the_next_up(
    shared_production: Workspace, traffic: Traffic
) -> None:
    before = ids(shared_production)
    set_kafka(shared_production, "queued.max.requests", 700)

    def first_is_replaced() -> bool:
        return (
            ids(shared_production)[0] != before[0]
            and shared_production.container("kafka-1").status == "running"
        )

    with traffic.stretch() as stretch:
        run = shared_production.start("pulumi", "up", "--yes", "--skip-preview", "--stack", "prod")
        with killed(run, first_is_replaced, "the first broker replaced"):
            assert ids(shared_production)[2] == before[2], "it was killed in the middle"
            shared_production.finish_killed_up("--skip-preview", timeout=UP_SECONDS)

    assert_unnoticed(stretch, nodes=3)
    assert not set(ids(shared_production)) & set(before)
    shared_production.pulumi("preview", "--expect-no-changes")


def test_killing_the_active_controller_loses_nothing(shared_production: Workspace, traffic: Traffic) -> None:
    active = f"kafka-{kafka.quorum(broker(shared_production, 1)).leader_id}"
    with traffic.stretch() as stretch:
        shared_production.container(active).kill("SIGKILL")
        sick = shared_production.command("messaging", "health", "--stack", "prod", check=False)
        # Docker treats a manual kill like a manual stop, and does not restart the container.
        shared_production.container(active).start()

    assert_nothing_lost(stretch)
    assert stretch.most_down == 1, stretch
    assert sick.code == 3, f"an election is no outage: {sick.text}"


def test_a_broken_setting_stops_only_the_first_broker_and_can_be_reverted(
    shared_production: Workspace, traffic: Traffic
) -> None:
    before = ids(shared_production)
    file = shared_production.root / "Pulumi.prod.yaml"
    original = file.read_text()
    shared_production.change_settings("cluster", {"readyTimeout": "60s"})
    # A missing class, in a setting that Kafka loads at startup but not when it validates its configuration.
    set_kafka(shared_production, "kafka.metrics.reporters", "com.example.Nowhere")
    with traffic.stretch() as stretch:
        broken = shared_production.up("--skip-preview", check=False, timeout=UP_SECONDS)
        touched = ids(shared_production)
        file.write_text(original)
        shared_production.up("--skip-preview", timeout=UP_SECONDS)

    assert broken.code != 0, broken.text
    assert touched[0] != before[0]
    assert touched[1:] == before[1:], "nothing behind the broken one"
    assert ids(shared_production)[1:] == before[1:]
    assert_nothing_lost(stretch)
    assert stretch.most_down == 1, stretch
    assert_never_under_min(stretch)


def test_a_broker_that_lost_its_volume_is_rebuilt_from_its_peers(
    shared_production: Workspace, traffic: Traffic
) -> None:
    before = ids(shared_production)
    with traffic.stretch() as stretch:
        shared_production.container("kafka-2").remove(force=True, v=True)
        harness.client().volumes.get(shared_production.name("kafka-2-data")).remove()
        sick = shared_production.command("messaging", "health", "--stack", "prod", check=False)
        shared_production.command("messaging", "repair", "--stack", "prod", timeout=UP_SECONDS)

    assert_nothing_lost(stretch)
    assert sick.code == 3, sick.text
    assert shared_production.name("kafka-2") in sick.out
    assert ids(shared_production)[::2] == before[::2], "nothing else was touched"


class RepeatedRequest:
    """Repeats a request in a thread until the block ends, and records the failures."""

    def __init__(self, ask: Callable[[], object]) -> None:
        self._ask = ask
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self.answers = 0
        self.failures: list[str] = []

    def __enter__(self) -> Self:
        self._thread.start()
        self.go_on()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._thread.join(60)

    def go_on(self) -> None:
        """Waits for more answers."""
        before = self.answers
        harness.wait_for(lambda: self.answers >= before + 20, "answers")

    def _run(self) -> None:
        while not self._stop.is_set():
            try:
                self._ask()
                self.answers += 1
            except Exception as error:  # noqa: BLE001 - whatever goes wrong is what is looked for
                self.failures.append(repr(error))
            self._stop.wait(0.05)


@pytest.mark.parametrize("lost", REGISTRIES)
def test_killing_either_registry_fails_no_read_and_schemas_can_still_be_registered(
    shared_production: Workspace, lost: str
) -> None:
    subjects = f"http://localhost:{shared_production.port(8081)}/subjects"
    schema = {"schema": '{"type": "record", "name": "Lost", "fields": []}'}

    with RepeatedRequest(
        lambda: requests.get(f"{subjects}/sensor-data-value/versions/1", timeout=30).json()["schema"]
    ) as asking:
        shared_production.container(lost).kill()
        asking.go_on()
        harness.wait_for(
            lambda: requests.post(f"{subjects}/{lost}/versions", json=schema, timeout=10).ok,
            "a new schema",
            30,
        )
        shared_production.command("messaging", "repair", "--stack", "prod")

    assert asking.failures == []
    harness.wait_for(lambda: says_healthy(shared_production, lost), "Docker's next health check", 15)


def test_the_load_balancer_reloads_a_new_configuration_without_a_restart(
    shared_production: Workspace,
) -> None:
    def run() -> tuple[str, str]:
        container = shared_production.container("kafka-lb")
        return container.id, container.attrs["State"]["StartedAt"]

    before = run()
    used = configuration_in_use(shared_production)
    client = {"bootstrap.servers": entry(shared_production), "socket.timeout.ms": 10_000} | QUIET
    shared_production.change_settings("loadBalancer", {"drain": "17s"})

    with RepeatedRequest(lambda: AdminClient(client).list_topics(timeout=10)) as asking:
        shared_production.up()
        asking.go_on()

    assert asking.failures == []
    assert configuration_in_use(shared_production) != used
    assert run() == before


def test_stopping_and_starting_all_brokers_is_graceful_and_loses_nothing(
    shared_production: Workspace, traffic: Traffic
) -> None:
    with traffic.stretch(settle=180) as stretch:
        shared_production.command("messaging", "stop", "--stack", "prod", timeout=UP_SECONDS)
        exit_codes = [shared_production.container(name).attrs["State"]["ExitCode"] for name in BROKERS]
        shared_production.command("messaging", "start", "--stack", "prod", timeout=UP_SECONDS)

    assert exit_codes == [143] * 3, (
        "each was let go by the others, and none was killed when its time was over"
    )
    assert_nothing_lost(stretch, outage=True)
