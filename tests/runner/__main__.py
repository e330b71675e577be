"""`python -m tests.runner COMMAND`: what `make test`, `test-all`, `proofs`, `soak` and the gate run."""

import argparse
import json
import subprocess
import sys
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from tests.runner import memory, summary
from tests.runner.run import PASSED, Result, run, seeds
from tests.runner.table import SHARDS, Shard, git

TIERS = {"test": ["test"], "ci": ["ci"], "test-all": ["test", "ci"], "proofs": ["proofs"], "soak": ["soak"]}
"""The tiers that each command runs."""
say = partial(print, flush=True)


def merge_base(base: str) -> str:
    """The commit at which HEAD left another one; empty if git cannot tell."""
    try:
        return git("merge-base", "--end-of-options", base, "HEAD").strip()
    except subprocess.CalledProcessError:
        return ""


def choose(parser: argparse.ArgumentParser, options: argparse.Namespace) -> list[Shard]:
    """The shards that the options ask for."""
    if options.command == "gate":
        gated = [shard for shard in SHARDS if shard.gate]
        base = merge_base(options.changed or "origin/main") or merge_base(options.changed or "main")
        is_known = base and base != merge_base("HEAD")
        return [shard for shard in gated if not is_known or shard.is_changed(base)]
    chosen = [shard for shard in SHARDS if shard.tier in TIERS[options.command]]
    if only := options.only.replace(",", " ").split():
        named = {shard.name: shard for shard in SHARDS}  # of any tier
        if unknown := [name for name in only if name not in named]:
            known = " ".join(shard.name for shard in chosen)
            parser.error(f"there is no shard {' or '.join(unknown)}. `make {options.command}` has {known}")
        chosen = [named[name] for name in dict.fromkeys(only)]
    elif options.release:
        chosen = [shard for shard in chosen if shard.is_for_release or memory.is_due(shard)]
    if options.changed:
        if options.command != "proofs":
            parser.error(f"CHANGED is for `make proofs`; `make {options.command}` guards no paths")
        base = merge_base(options.changed)
        if not base:
            parser.error(
                f"CHANGED={options.changed} must be a branch or a commit that shares history with HEAD"
            )
        chosen = [shard for shard in chosen if shard.is_changed(base)]
    if options.minutes is None or not chosen:
        return chosen
    if options.release or options.command not in {"proofs", "soak"}:
        parser.error("MINUTES is for `make proofs` and `make soak`, and cannot shorten a release")
    if options.minutes < (shortest := min(shard.minutes for shard in chosen)):
        parser.error(f"no shard fits into MINUTES={options.minutes}: the shortest takes {shortest:g}")
    return memory.oldest(chosen, options.minutes)


def side_by_side(shards: Sequence[Shard], work: Callable[[Shard, str], Result], at_once: int) -> list[Result]:
    """Runs several shards at a time. Each gets its place among them, and so ports of its own."""
    places = min(at_once, len(shards))
    free = [f"{place}/{places}" for place in range(places)]

    def in_place(shard: Shard) -> Result:
        place = free.pop()
        try:
            return work(shard, place)
        finally:
            free.append(place)

    with ThreadPoolExecutor(at_once) as pool:
        try:
            return [*pool.map(in_place, shards)]
        finally:
            pool.shutdown(cancel_futures=True)


def run_part(shard: Shard, place: str, workers: int = 1) -> Result:
    """Runs a part of `make test-all`, and prints its row and its failures."""
    result = run(shard, seeds=seeds(shard), workers=workers, place=place)
    say(f"{summary.row(shard, result)}\n{summary.findings(shard, result)}", end="")
    return result


def prove(shard: Shard, place: str = "0/1") -> Result:
    """Runs a proof or a shard of the soak, and remembers its result."""
    drawn = seeds(shard)
    say(f"{shard.name}: {shard.about}\n", end="")
    if drawn:
        say(f"  to repeat: make {shard.tier} ONLY={shard.name} SEEDS='{drawn}'")
    result = memory.recorded(shard, partial(run, shard, seeds=drawn, place=place))
    say(f"  {shard.name} {result.verdict} after {result.seconds / 60:.1f} minutes\n", end="")
    return result


def run_all(shards: Sequence[Shard], options: argparse.Namespace) -> list[Result]:
    """Runs the shards tier by tier, except the proofs whose earlier result holds."""
    quick, slow = ([shard for shard in shards if shard.tier == tier] for tier in ("test", "ci"))
    proofs = [shard for shard in shards if shard.is_proof]
    recalled = {
        shard.name: memory.recall(shard, same_source=options.release and shard.is_for_release)
        for shard in proofs
        if not (options.again or options.minutes)
    }
    earlier = {name: result for name, result in recalled.items() if result}
    say(summary.forecast([shard for shard in shards if shard.name not in earlier], len(earlier)))
    results = []
    if quick or slow:
        say(summary.HEAD)
    if quick:
        results += side_by_side(quick, partial(run_part, workers=options.workers), 1)
    if slow:
        results += side_by_side(slow, run_part, options.parts)
    if proofs:
        small = [shard for shard in proofs if shard.is_small and shard.name not in earlier]
        small.sort(key=lambda shard: -shard.minutes)  # so that no long one runs alone at the end
        together = zip(small, side_by_side(small, prove, options.parts), strict=True)
        done = earlier | {shard.name: result for shard, result in together}
        proved = [done.get(shard.name) or prove(shard) for shard in proofs]
        say(f"\n{summary.HEAD}")
        for shard, result in zip(proofs, proved, strict=True):
            say(summary.row(shard, result, is_earlier=shard.name in earlier))
        say("".join(map(summary.findings, proofs, proved, strict=True)), end="")
        results += proved
    return results


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.runner", description=__doc__)
    parser.add_argument("command", choices=[*TIERS, "gate"])
    parser.add_argument("--only", default="", help="names of shards")
    parser.add_argument(
        "--changed", default="", help="only shards that guard what was changed since this commit"
    )
    parser.add_argument("--again", action="store_true", help="also run shards whose result still holds")
    parser.add_argument("--release", action="store_true", help="the shards that a release needs")
    parser.add_argument("--minutes", type=int, help="the shards that ran longest ago, for this long")
    parser.add_argument("--list", action="store_true", help="print the shards as JSON, and run nothing")
    parser.add_argument("--set-up", action="store_true", help="print the targets of make that they need")
    parser.add_argument("--workers", type=int, default=4, help="unit tests at a time")
    parser.add_argument("--parts", type=int, default=2, help="parts or small proofs at a time")
    options = parser.parse_args()
    if min(options.workers, options.parts) < 1:
        parser.error("WORKERS and PLATFORMS must be at least 1")
    shards = choose(parser, options)
    if options.list:
        say(json.dumps([{"name": shard.name, "needs": shard.needs} for shard in shards]))
        return 0
    if options.set_up:
        say("tools" if all(shard.tier == "test" for shard in shards) else "tools test-host")
        return 0
    if not shards:
        say("no shard guards what was changed")
        return 0
    results = run_all(shards, options)
    say(summary.total(results))
    if options.command == "test" and not options.only:
        say(summary.additions([shard for shard in SHARDS if shard.tier == "ci"]))
    return int(any(result.verdict != PASSED for result in results))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        is_proving = sys.argv[1] in {"proofs", "gate"}
        say("interrupted" + "; the proofs that have passed are remembered" * is_proving)
        sys.exit(130)
