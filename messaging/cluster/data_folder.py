"""Describes a node's data folder from a listing of it, and finds the damaged files. Pure."""

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from messaging.cluster import demotion, stored_files
from messaging.cluster.stored_files import METADATA_FOLDER, PARTITION_FOLDER, TOPIC_ID_FILE

REBUILD_FILE = "messaging-rebuild.json"
"""In the data folder of a broker that rebuilds replicas: the brokers that each partition should have."""
HELD_FILE = "messaging-held"
"""The start script names the segment there at which it has stopped Kafka's recovery."""
CLOCK_FILE = "messaging-clock"
"""The start script measures a jump of the clock against the time in it."""
_JUMP_FILE = f"{CLOCK_FILE}-jump"
_SMALL_FILES = " ".join(
    (
        *(
            f"[{name[0]}]{name[1:]}"
            for name in (*stored_files.OFFSET_FILES, stored_files.IDENTITY_FILE, HELD_FILE, _JUMP_FILE)
        ),
        *(f"*/{name}" for name in (stored_files.EPOCHS_FILE, TOPIC_ID_FILE, stored_files.VOTE_FILE)),
    )
)
_INDEX_BYTES = 2 * 1024 * 1024
"""How much of all indexes a listing reads. Those of a large broker are read only at their beginning."""
_MOST_OF_ONE = 120
# The sizes come last, so that no index entry points behind the end of its log.
LISTING = rf"""
shopt -s nullglob
show() {{ printf '%s\0' "${{@:2}}" | xargs -0 bash -c 'echo; head -v -c "$0" -- "$@"' "$1" 2>/dev/null; }}
indexes=()
for index in */*.index */*.timeindex */*.txnindex; do
  [ ! -s "${{index%.*}}.log" ] || indexes+=("$index")
done
share=$(({_INDEX_BYTES // stored_files.WHOLE_ENTRIES} / (${{#indexes[@]}} + 1) + 1))
show $(((share < {_MOST_OF_ONE} ? share : {_MOST_OF_ONE}) * {stored_files.WHOLE_ENTRIES})) "${{indexes[@]}}"
show 16M {_SMALL_FILES}
printf '\n==> sizes <==\n'
find . -maxdepth 2 -type f \( -name '*.log' -o -name '*.json' -o -name {TOPIC_ID_FILE} \) -printf '%s %P\n'
true
"""
"""The script that lists a data folder."""
_HEADER = re.compile(rb"\n==> ([\w./-]+) <==\n")
_SEGMENT = re.compile(r"([^/]+)/(\d{20})\.log")
_STRAY = re.compile(r"(.+)\.[0-9a-f]+-stray")
_HELD = re.compile(rb"([\w.-]+)/(\d{20})\.log (\d+)\n")


@dataclass(frozen=True, kw_only=True, slots=True)
class HeldSegment:
    """A segment that Kafka cannot recover without deleting messages."""

    partition: str
    base: int
    cut_bytes: int
    """How much Kafka would cut from its end; 0 if it would empty the segment after an error."""

    @property
    def path(self) -> str:
        """Its path in the data folder."""
        return f"{self.partition}/{self.base:020}.log"


@dataclass(frozen=True, kw_only=True, slots=True)
class DataFolder:
    """What is wrong or unusual in a node's data folder. Paths begin inside it."""

    unreadable: tuple[str, ...] = ()
    """The small files with which Kafka cannot start."""
    damaged_indexes: tuple[str, ...] = ()
    index_trials: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    """Other offset indexes, the newest first, each with the offsets at which a read would show damage."""
    stray_bytes: Mapping[str, int] = field(default_factory=dict)
    """The size of the messages in folders that Kafka has set aside, by partition."""
    held: HeldSegment | None = None
    clock_jump: int = 0
    """The seconds by which the clock has jumped ahead, if retention has stopped for that."""
    topic_bytes: Counter[str] = field(default_factory=Counter, compare=False)
    is_demoted: bool = False
    is_rebuilding: bool = False


def read(listing: bytes) -> DataFolder:
    """Reads the output of :data:`LISTING`."""
    _, *parts = _HEADER.split(listing)
    contents = {name.decode(): content for name, content in zip(parts[::2], parts[1::2], strict=True)}
    lines = (line.partition(" ") for line in contents.pop("sizes", b"").decode(errors="replace").splitlines())
    held = held_segment(contents.pop(HELD_FILE, b""))
    jump = contents.pop(_JUMP_FILE, b"").strip()
    sizes = {path: int(size) for size, _, path in lines if size.isdigit()}
    segments: dict[str, dict[int, int]] = defaultdict(dict)
    strays: dict[str, int] = defaultdict(int)
    for path, size in sizes.items():
        if segment := _SEGMENT.fullmatch(path):
            if PARTITION_FOLDER.fullmatch(segment[1]):
                segments[segment[1]][int(segment[2])] = size
            elif size and (stray := _STRAY.fullmatch(segment[1])):
                strays[stray[1]] += size
    unnamed = (
        f"{folder}/{TOPIC_ID_FILE}"
        for folder, logs in segments.items()
        if any(logs.values()) and folder != METADATA_FOLDER and f"{folder}/{TOPIC_ID_FILE}" not in sizes
    )
    damaged, trials = _indexes(contents, segments)
    topic_bytes: Counter[str] = Counter()
    for folder, logs in segments.items():
        topic_bytes[folder.rpartition("-")[0]] += sum(logs.values())
    return DataFolder(
        unreadable=tuple(sorted((*_unreadable(contents), *unnamed))),
        damaged_indexes=tuple(damaged),
        index_trials=trials,
        stray_bytes=dict(sorted(strays.items())),
        held=held,
        clock_jump=int(jump) if jump.isdigit() else 0,
        topic_bytes=topic_bytes,
        is_demoted=demotion.RECORD_FILE in sizes,
        is_rebuilding=REBUILD_FILE in sizes,
    )


def held_segment(content: bytes) -> HeldSegment | None:
    """Reads :data:`HELD_FILE`."""
    match = _HELD.fullmatch(content)
    return match and HeldSegment(partition=match[1].decode(), base=int(match[2]), cut_bytes=int(match[3]))


def _unreadable(contents: Mapping[str, bytes]) -> Iterator[str]:
    for path, content in contents.items():
        folder, _, name = path.rpartition("/")
        is_in_use = not folder or PARTITION_FOLDER.fullmatch(folder)
        if is_in_use and not name.endswith("index") and not stored_files.is_readable(name, content):
            yield path


def _indexes(
    contents: Mapping[str, bytes], segments: Mapping[str, Mapping[int, int]]
) -> tuple[list[str], dict[str, tuple[int, ...]]]:
    """Returns the indexes that are damaged for sure, and the offsets at which to try the others."""
    damaged = []
    trials = []
    for folder, logs in segments.items():
        for age, base in enumerate(sorted(logs, reverse=True)):
            stem = f"{folder}/{base:020}"
            index = contents.get(f"{stem}.index", b"")
            odd = stored_files.odd_offsets(index, logs[base])
            if odd and age:
                damaged.append(f"{stem}.index")
            elif folder != METADATA_FOLDER and (entries := stored_files.offset_entries(index)):
                offsets = (entries[(len(entries) - 1) // 2][0], *odd)
                trials.append((not odd, age, f"{stem}.index", tuple(base + offset for offset in offsets)))
            if not stored_files.is_sound_time_index(
                contents.get(f"{stem}.timeindex", b""), is_newest=not age
            ):
                damaged.append(f"{stem}.timeindex")
            if not stored_files.is_sound_transaction_index(contents.get(f"{stem}.txnindex", b"")):
                damaged.append(f"{stem}.txnindex")
    return sorted(damaged), {path: offsets for *_, path, offsets in sorted(trials)}
