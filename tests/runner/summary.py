"""What the runner prints before, during and after a run. Pure."""

from collections.abc import Sequence

from tests.runner.run import FAILED, LOGS, PASSED, Result
from tests.runner.table import ROOT, Shard

MOST_MINUTES = 25
"""The most that a proof should take."""
MOST_LINES = 10
"""The most that is shown of a shard's failures, and of its skips."""
HEAD = f"{'shard':<15} {'result':<8} {'tests':>6} {'minutes':>8} {'skips':>6}  log"


def forecast(shards: Sequence[Shard], remembered: int) -> str:
    """How many shards will run, and the sum of their minutes in the table."""
    names = ", ".join(shard.name for shard in shards) if len(shards) < 9 else f"{len(shards)} shards"
    text = f"running {names}: {_duration(shards)} in all on 2 processors" if shards else "nothing to run"
    return text + (f"; {remembered} passed earlier" if remembered else "")


def row(shard: Shard, result: Result, *, is_earlier: bool = False) -> str:
    """A shard's line in the table of results."""
    minutes = result.seconds / 60
    counts = f"{result.passed + len(result.failures):>6} {minutes:>8.1f} {len(result.skips):>6}"
    line = f"{shard.name:<15} {result.verdict:<8} {counts}  {(LOGS / f'{shard.name}.log').relative_to(ROOT)}"
    if is_earlier:
        return f"{line}  (passed earlier, at {result.commit})"
    if shard.tier == "proofs" and minutes > MOST_MINUTES:
        return f"{line}  (over {MOST_MINUTES} minutes: split it)"
    if result.verdict == PASSED and minutes > 1.5 * shard.minutes + 0.5:
        return f"{line}  (tests/shards.toml expects {shard.minutes:g} minutes)"
    return line


def findings(shard: Shard, result: Result) -> str:
    """A line for each of a shard's first failures and skips."""
    text = ""
    for word, lines in ((FAILED, result.failures), ("skipped", result.skips)):
        more = f"{len(lines) - MOST_LINES + 1} more; see its log"
        shown = lines if len(lines) <= MOST_LINES else [*lines[: MOST_LINES - 1], more]
        text += "".join(f"{word} in {shard.name}: {line}\n" for line in shown)
    return text


def total(results: Sequence[Result]) -> str:
    """The counts of all tests."""
    passed = sum(result.passed for result in results)
    failed = sum(len(result.failures) for result in results)
    skipped = sum(len(result.skips) for result in results)
    return f"{passed} passed, {failed} failed, {skipped} skipped"


def additions(shards: Sequence[Shard]) -> str:
    """What `make test-all` runs besides `make test`."""
    parts = "".join(f"\n  {shard.name:<13} {shard.about}" for shard in shards)
    return f"\n`make test-all` adds these, which take {_duration(shards)} in all, two at a time:{parts}"


def _duration(shards: Sequence[Shard]) -> str:
    minutes = max(1, round(sum(shard.minutes for shard in shards)))
    hours = f"{minutes // 60} h {minutes % 60} min"
    return "about " + (hours if minutes >= 60 else f"{minutes} minutes" if minutes > 1 else "a minute")
