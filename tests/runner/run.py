"""Runs one shard into its log, and judges it by the runner's report in JUnit's format."""

import os
import re
import secrets
import subprocess
import sys
import time
from dataclasses import dataclass, field
from xml.etree import ElementTree as ET

from tests.runner import needs
from tests.runner.table import ROOT, Shard

LOGS = ROOT / "build" / "tests"
PASSED = "passed"
FAILED = "FAILED"
NOT_RUN = "NOT RUN"
NODE_FILE_SECONDS = 240


@dataclass
class Result:
    """How a shard ended. Failures and skips are a line each."""

    verdict: str
    commit: str = ""
    fingerprint: str = ""
    """Of the files that the shard guards."""
    source: str = ""
    """The fingerprint of all files, guarded or not."""
    began_at: float = 0
    """In seconds since 1970."""
    seconds: float = 0
    passed: int = 0
    failures: list[str] = field(default_factory=list)
    skips: list[str] = field(default_factory=list)


def seeds(shard: Shard) -> str:
    """The seeds that SEEDS names, else fresh ones for a shard of the soak."""
    fresh = " ".join(str(secrets.randbelow(10**6)) for _ in range(shard.seeds))
    return os.environ.get("SEEDS") or fresh


def run(shard: Shard, *, seeds: str = "", workers: int = 1, place: str = "0/1") -> Result:
    """Runs it. A skip or a missing need fails it, except in `make test-all`, which runs on any machine.

    Args:
        shard: what to run.
        seeds: for generated tests, in place of their own.
        workers: how many of its tests may run at a time, if they can.
        place: its number among those that run side by side, each on ports of its own.
    """
    log, report = (LOGS / f"{shard.name}.{suffix}" for suffix in ("log", "xml"))
    LOGS.mkdir(parents=True, exist_ok=True)
    report.unlink(missing_ok=True)
    is_strict = shard.is_proof
    is_node = shard.paths == ["clients/node/test"]
    missing = [*dict.fromkeys(filter(None, map(needs.provide, shard.needs)))]
    log.write_text("".join(f"{line}\n" for line in [*missing, f"SEEDS={seeds!r}"]))
    if missing and (is_strict or is_node):
        return Result(NOT_RUN if is_strict else PASSED, skips=[f"all tests: {why}" for why in missing])
    if is_node:
        # A test that fails can leave a client open, and its file's process would then never end.
        command = ["node", "--test", f"--test-timeout={NODE_FILE_SECONDS * 1000}"]
        command += ["--test-reporter=spec", "--test-reporter-destination=stdout"]
        command += ["--test-reporter=junit", f"--test-reporter-destination={report}"]
        command += map(str, sorted((ROOT / shard.paths[0]).glob("*.test.js")))
    else:
        command = [sys.executable, "-m", "pytest", "--verbose", "--durations=20", f"--junitxml={report}"]
        # Pytest removes earlier runs' temporary folders at its end, and warns if another shard does so too.
        command += ["-W", "ignore:(rm_rf) error removing:pytest.PytestWarning"]
        command += shard.repeats or [*shard.paths, "-m", f"shard(name='{shard.name}')"]
        command += ["-n", str(workers), "--dist=worksteal"] if shard.parallel else []
        command += ["-raP"] if is_strict else []  # the log keeps the figures that passed tests print
    # Tests run make and pytest themselves, and nobody's options may leave a test out. Without bytecode, each
    # of their processes would compile pytest and the tests again.
    dropped = ("MAKE", "PYTEST_", "PYTHONDONTWRITEBYTECODE")
    variables = {name: value for name, value in os.environ.items() if not name.startswith(dropped)}
    variables |= {"PATH": needs.search_path([*shard.needs]), "SEEDS": seeds, "TEST_PLACE": place}
    began = time.monotonic()
    with log.open("a") as output:
        options = {
            "cwd": ROOT / "clients/node" if is_node else ROOT,
            "env": variables,
            "stdin": subprocess.DEVNULL,
        }
        with subprocess.Popen(command, stdout=output, stderr=output, **options) as tests:
            try:
                tests.wait()
            finally:
                tests.wait()  # Ctrl-C reaches the tests too: they remove their platforms first
    result = Result(PASSED, seconds=time.monotonic() - began)
    # Node.js writes control characters of tests' names into its XML, which does not allow them.
    text = re.sub(r"[\x00-\x08\x0b-\x1f]", "", report.read_text("utf-8")) if report.exists() else "<none/>"
    for case in ET.fromstring(text).iter("testcase"):  # noqa: S314 - our own report
        outcomes = [child for child in case if child.tag in {"failure", "error", "skipped"}]
        result.passed += not outcomes
        for outcome in outcomes[:1]:
            first, *others = outcome.get("message", "").splitlines() or [""]
            # A failed command's line is followed by its output, which ends with the reason.
            said = [line.strip() for line in others if not line.startswith(("assert ", " + "))]
            reason = " ".join([first, *said[-3:]]) if ": $ " in first else first
            lines = result.skips if outcome.tag == "skipped" else result.failures
            lines.append(
                f"{case.get('classname', '').rpartition('.')[2]}: {case.get('name')}: {reason}"[:600]
            )
    if not result.failures and (tests.returncode or not (result.passed or result.skips)):
        result.failures.append(f"the run ended with code {tests.returncode} after {result.passed} tests")
    result.verdict = FAILED if result.failures else NOT_RUN if result.skips and is_strict else PASSED
    return result
