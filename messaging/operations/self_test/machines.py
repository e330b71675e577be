"""Measures a broker's disk, network and clock from inside its container, with bash and coreutils.

Each script ends by itself within seconds, and its files have no name, so a killed command leaves nothing.
"""

import re
import statistics
import time
from collections.abc import Iterator, Sequence

import docker

from messaging.cluster import routes
from messaging.docker.commands import run_in
from messaging.docker.node_files import DATA_FOLDER
from messaging.errors import CommandError
from messaging.operations.health.hosts import InspectedContainer
from messaging.operations.self_test.results import BrokerResult, Latency, RoundTrip

STEP_MIB = 8
"""The throughput is written in synced steps of this size, so that no sync of Kafka's waits for more."""
MOST_MIB = 128
_LEAST_FREE_BYTES = 6 * 1024**3
"""With less room, the throughput test might wake the disk guard."""
_CONNECTIONS = 10
_CLOCK_READINGS = 3

_UNNAMED_FILES = f"""
export LC_ALL=C
name={DATA_FOLDER}/self-test-$$
exec 3<>"$name.out" 4<>"$name.in" && rm "$name.out" "$name.in" || exit
append() {{ dd if=/dev/fd/4 of=/dev/fd/3 bs=1M oflag=append conv=notrunc,fsync 2>&1 || exit; }}
"""
_SMALL_SYNCS = f"""{_UNNAMED_FILES}
head -c 1024 /dev/urandom >&4 || exit
for ((done = 0; done < 500 && SECONDS < 4; done++)); do append; done
"""
# Random bytes, because some file systems compress.
_LARGE_SYNCS = f"""{_UNNAMED_FILES}
dd if=/dev/urandom of=/dev/fd/4 bs=1M count={STEP_MIB} iflag=fullblock conv=fsync status=none || exit
for ((done = 0; done < {MOST_MIB // STEP_MIB} && SECONDS < 4; done++)); do append; done
"""
# The name is looked up once, so that only the handshake of TCP is timed.
_CONNECT_SECONDS = 6
_CONNECT = f"""
export LC_ALL=C TIMEFORMAT='connected in %3R s'
read -r address _ < <(getent ahostsv4 "$0")
for round in 1 2 3 4 5; do
  time for ((done = 0; done < {_CONNECTIONS}; done++)); do : 3<>"/dev/tcp/${{address:-$0}}/$1" || exit; done
  ((SECONDS < 2)) || break
done
"""
_COPIED = re.compile(r"copied, ([\d.e-]+) s")


def measure_broker(client: docker.APIClient, broker: InspectedContainer) -> BrokerResult:
    """Measures the disk of a running broker's data folder, and its clock."""
    has_room = broker.disk is not None and broker.disk[0] >= _LEAST_FREE_BYTES
    fsync = Latency.of_seconds(_write_times(client, broker.name, _SMALL_SYNCS))
    steps = _write_times(client, broker.name, _LARGE_SYNCS) if has_room else []
    return BrokerResult(
        name=broker.name,
        host=broker.host,
        fsync=fsync,
        bytes_per_second=round(len(steps) * STEP_MIB * 1024**2 / sum(steps)) if steps else None,
        clock=_clock(client, broker.name),
    )


def _write_times(client: docker.APIClient, broker: str, script: str) -> list[float]:
    """Returns the seconds of each write with its sync, as `dd` reports them."""
    code, text = run_in(client, broker, ["bash", "-c", script])
    times = [float(seconds) for seconds in _COPIED.findall(text)]
    if code or not times:
        errors = [line for line in text.splitlines() if line.startswith(("dd:", "bash:", "head:"))]
        raise CommandError(errors[0] if errors else f"its script has ended with {code}")
    return times


def _clock(client: docker.APIClient, broker: str) -> tuple[float, float]:
    bounds = []
    for _ in range(_CLOCK_READINGS):
        before = time.time()
        _, text = run_in(client, broker, ["date", "+%s.%N"])
        try:
            bounds.append((float(text) - time.time(), float(text) - before))
        except ValueError:
            raise CommandError(f"`date` has printed {text.strip()!r}") from None
    return max(least for least, _ in bounds), min(most for _, most in bounds)


def round_trips(
    client: docker.APIClient, source: str, brokers: Sequence[InspectedContainer]
) -> Iterator[RoundTrip]:
    """Measures the way from one broker to each other one, as its followers' requests go."""
    for route in routes.routes_between({broker.name: broker.container.settings for broker in brokers}):
        if route.is_for_followers and route.source == source:
            command = ["bash", "-c", _CONNECT, route.host, str(route.port)]
            code, text = run_in(client, source, command, seconds=_CONNECT_SECONDS)
            rounds = [] if code else [float(total) for total in re.findall(r"connected in ([\d.]+) s", text)]
            milliseconds = round(statistics.median(rounds) * 1000 / _CONNECTIONS, 1) if rounds else None
            yield RoundTrip(source=source, target=route.target, milliseconds=milliseconds)
