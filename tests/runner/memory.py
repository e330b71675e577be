"""Remembers the result of each proof beside its log, with the source that it was for."""

import json
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, replace
from pathlib import Path

from tests.runner.run import LOGS, PASSED, Result, seeds
from tests.runner.table import Shard, commit


def recall(shard: Shard, *, same_source: bool) -> Result | None:
    """A proof's earlier pass, if nothing that it guards has changed; with `same_source`, nothing at all."""
    with suppress(OSError, ValueError, TypeError):  # none, or not one that this runner wrote
        earlier = Result(**json.loads(_record(shard).read_text()))
        holds = earlier.verdict == PASSED and _is_repeatable(shard)
        holds = holds and earlier.fingerprint == shard.fingerprint()
        if holds and (not same_source or earlier.source == _source(shard)):
            return earlier
    return None


def recorded(shard: Shard, run: Callable[[], Result]) -> Result:
    """Runs a shard, and keeps its result."""
    record = _record(shard)
    record.unlink(missing_ok=True)  # an interrupted run has no result
    fingerprint = shard.fingerprint()
    source = _source(shard)
    began_at = commit()
    result = replace(run(), commit=began_at)
    # Tests copy the checkout as they go, so an edit meanwhile leaves open what was proved.
    if _is_repeatable(shard) and fingerprint == shard.fingerprint():
        result.fingerprint = fingerprint
        result.source = source if source == _source(shard) else ""
    record.with_suffix(".new").write_text(json.dumps(asdict(result)))
    record.with_suffix(".new").replace(record)
    return result


def _record(shard: Shard) -> Path:
    return LOGS / f"{shard.name}.json"


def _is_repeatable(shard: Shard) -> bool:
    return shard.tier == "proofs" and not seeds(shard)


def _source(shard: Shard) -> str:
    """The fingerprint that the shard would have if it guarded every file."""
    return replace(shard, guards=["."]).fingerprint()
