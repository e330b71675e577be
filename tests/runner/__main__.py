"""`python -m tests.runner TIER`: what `make test`, `make proofs`, `make soak` and the gate run."""

import argparse
import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from functools import partial

from tests.runner.run import FAILED, LOGS, PASSED, Result, run, seeds
from tests.runner.table import ROOT, SHARDS, Shard, git

MINUTES, LINES = 25, 10
"""The most that a proof should take, and that is shown of a shard's failures and of its skips."""
say = partial(print, flush=True)


def merge_base(base: str) -> str:
    """The commit at which HEAD left another one; empty if git cannot tell."""
    try:
        return git("merge-base", "--end-of-options", base, "HEAD").strip()
    except subprocess.CalledProcessError:
        return ""


def choose(parser: argparse.ArgumentParser, options: argparse.Namespace) -> list[Shard]:
    """The shards that the options ask for."""
    if options.tier == "gate":
        gated = [shard for shard in SHARDS if shard.gate]
        base = merge_base(options.changed or "origin/main") or merge_base(options.changed or "main")
        is_known = base and base != merge_base("HEAD")
        return [shard for shard in gated if not is_known or shard.is_changed(base)]
    if options.under:
        longer = [shard for shard in SHARDS if shard.tier != "test"]
        return [shard for shard in longer if any(path.startswith(options.under) for path in shard.paths)]
    shards = {shard.name: shard for shard in SHARDS if shard.tier == options.tier}
    only = options.only.replace(",", " ").split()
    if unknown := [name for name in only if name not in shards]:
        parser.error(f"`make {options.tier}` has no shard {' or '.join(unknown)}. It has {' '.join(shards)}")
    chosen = [shards[name] for name in dict.fromkeys(only or shards)]
    if not options.changed:
        return chosen
    if options.tier != "proofs":
        parser.error(f"CHANGED is for `make proofs`; `make {options.tier}` guards no paths")
    base = merge_base(options.changed)
    if not base:
        parser.error(
            f"CHANGED={options.changed} is no commit that shares history with HEAD: name a branch or commit"
        )
    return [shard for shard in chosen if shard.is_changed(base)]


def prove(shard: Shard, *, again: bool) -> tuple[Result, bool]:
    """A shard's result, and whether it is an earlier one that still holds."""
    record = LOGS / f"{shard.name}.json"
    fingerprint = shard.fingerprint()
    drawn = seeds(shard)
    is_repeatable = shard.tier == "proofs" and not drawn
    if is_repeatable and not again and record.exists():
        earlier = Result(**json.loads(record.read_text()))
        if (earlier.verdict, earlier.fingerprint) == (PASSED, fingerprint):
            return earlier, True
    say(
        f"{shard.name}: {shard.about}"
        + (f"\n  to repeat: make {shard.tier} ONLY={shard.name} SEEDS='{drawn}'" if drawn else "")
    )
    record.unlink(missing_ok=True)  # an interrupted run has no result
    result = run(shard, seeds=drawn)
    # Tests copy the checkout as they go, so an edit meanwhile leaves open what was proved.
    result.fingerprint = fingerprint if is_repeatable and fingerprint == shard.fingerprint() else ""
    record.with_suffix(".new").write_text(json.dumps(asdict(result)))
    record.with_suffix(".new").replace(record)
    say(f"  {result.verdict} after {result.seconds / 60:.1f} minutes")
    return result, False


def row(shard: Shard, result: Result, *, is_earlier: bool = False) -> str:
    verdict = f"{result.verdict} earlier" if is_earlier else result.verdict
    is_long = shard.tier == "proofs" and result.seconds > MINUTES * 60
    counts = f"{result.passed + len(result.failures):>6} {result.seconds / 60:>8.1f} {len(result.skips):>6}"
    log = (LOGS / f"{shard.name}.log").relative_to(ROOT)
    return f"{shard.name:<15} {verdict:<14} {counts}  {log}" + (
        f"  (over {MINUTES} minutes: split it)" if is_long else ""
    )


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.runner", description=__doc__)
    parser.add_argument("tier", choices=["test", "proofs", "soak", "gate"])
    parser.add_argument("--only", default="", help="names of shards")
    parser.add_argument(
        "--changed", default="", help="only shards that guard what was changed since this commit"
    )
    parser.add_argument(
        "--under", default="", help="the proofs and the soak's shards with tests in this folder"
    )
    parser.add_argument("--again", action="store_true", help="also run shards whose result still holds")
    parser.add_argument("--list", action="store_true", help="print the shards as JSON, and run nothing")
    parser.add_argument("--workers", type=int, default=2, help="unit tests at a time")
    parser.add_argument("--parts", type=int, default=2, help="parts of `make test` at a time")
    options = parser.parse_args()
    shards = choose(parser, options)
    if options.list:
        say(json.dumps([{"name": shard.name, "needs": shard.needs} for shard in shards]))
        return 0
    if not shards:
        say("no shard guards what was changed")
        return 0
    head = f"{'shard':<15} {'result':<14} {'tests':>6} {'minutes':>8} {'skips':>6}  log"
    results = []
    if options.tier == "test":
        say(head)
        platforms = [shard for shard in shards if shard.paths[0].startswith("tests/system")]
        places = {shard.name: f"{number}/{len(platforms)}" for number, shard in enumerate(platforms)}
        run_part = partial(run, seeds=seeds(shards[0]), workers=options.workers)
        with ThreadPoolExecutor(options.parts) as pool:
            parts = [pool.submit(run_part, shard, place=places.get(shard.name, "0/1")) for shard in shards]
            try:
                for shard, part in zip(shards, parts, strict=True):
                    results.append(part.result())
                    say(row(shard, results[-1]))
            finally:
                pool.shutdown(cancel_futures=True)
    else:
        results, holding = zip(*(prove(shard, again=options.again) for shard in shards), strict=True)
        say(f"\n{head}")
        for shard, result, is_earlier in zip(shards, results, holding, strict=True):
            say(row(shard, result, is_earlier=is_earlier))
    for shard, result in zip(shards, results, strict=True):
        for word, lines in ((FAILED, result.failures), ("skipped", result.skips)):
            for line in (
                lines
                if len(lines) <= LINES
                else [*lines[: LINES - 1], f"{len(lines) - LINES + 1} more; see its log"]
            ):
                say(f"{word} in {shard.name}: {line}")
    failed, skipped = (
        sum(len(getattr(result, kind)) for result in results) for kind in ("failures", "skips")
    )
    say(f"{sum(result.passed for result in results)} passed, {failed} failed, {skipped} skipped")
    return int(any(result.verdict != PASSED for result in results))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        say("interrupted; the proofs that have passed are remembered")
        sys.exit(130)
