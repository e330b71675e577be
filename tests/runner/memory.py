"""Remembers the result of each proof beside its log, with the source that it was for."""

import json
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import asdict, replace
from pathlib import Path

from tests.runner import versions
from tests.runner.run import LOGS, NOT_RUN, PASSED, Result, seeds
from tests.runner.table import Shard, commit


def recall(shard: Shard, *, same_source: bool = False) -> Result | None:
    """A proof's earlier pass, if its subject has not changed; with `same_source`, if nothing at all has."""
    earlier = _last(shard)
    if not earlier or earlier.verdict != PASSED or not _is_repeatable(shard):
        return None
    holds = earlier.fingerprint == shard.fingerprint()
    return earlier if holds and (not same_source or earlier.source == _source(shard)) else None


def is_due(shard: Shard) -> bool:
    """Whether it lacks a pass on its present subject. Without any result, the last release counts as one."""
    if _last(shard):
        return not recall(shard)
    *_, last_release = versions.released().values()
    return shard.is_changed(last_release)


def oldest(shards: Sequence[Shard], minutes: float) -> list[Shard]:
    """The shards that ran longest ago, or never, as far as they fit into these minutes."""
    chosen: list[Shard] = []
    for shard in sorted(shards, key=lambda shard: (_last(shard) or Result(NOT_RUN)).began_at):
        if shard.minutes <= minutes:
            chosen.append(shard)
            minutes -= shard.minutes
    return chosen


def recorded(shard: Shard, run: Callable[[], Result]) -> Result:
    """Runs a shard, and keeps its result."""
    begun = Result(NOT_RUN, commit=commit(), began_at=time.time())
    _keep(shard, begun)  # what an interrupted run leaves
    fingerprint = shard.fingerprint()
    source = _source(shard)
    result = replace(run(), commit=begun.commit, began_at=begun.began_at)
    # Tests copy the checkout as they go, so an edit meanwhile leaves open what was proved.
    if _is_repeatable(shard) and fingerprint == shard.fingerprint():
        result.fingerprint = fingerprint
        result.source = source if source == _source(shard) else ""
    _keep(shard, result)
    return result


def _last(shard: Shard) -> Result | None:
    with suppress(OSError, ValueError, TypeError):  # none, or not one that this runner wrote
        return Result(**json.loads(_record(shard).read_text()))
    return None


def _keep(shard: Shard, result: Result) -> None:
    LOGS.mkdir(parents=True, exist_ok=True)
    written = _record(shard).with_suffix(".new")
    written.write_text(json.dumps(asdict(result)))
    written.replace(_record(shard))


def _record(shard: Shard) -> Path:
    return LOGS / f"{shard.name}.json"


def _is_repeatable(shard: Shard) -> bool:
    return shard.tier == "proofs" and not seeds(shard)


def _source(shard: Shard) -> str:
    """The fingerprint that the shard would have if it guarded every file."""
    return replace(shard, guards=["."]).fingerprint()
