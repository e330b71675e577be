"""Each benchmark runs to its table with a tiny size. What it measures is not judged."""

import argparse
import importlib
import re
import shutil
import subprocess
import sys

import pytest

from tests.support.harness import ROOT

ON_A_RUNNING_PLATFORM = {
    "concurrency": "--rounds 1 --backlog 100 --seconds 0.1",
    "in_flight": "--rounds 1 --seconds 0.1 --bursts 100",
    "message_size": "--seconds 0.1",
    "peers": "--rounds 1 --scale 0 --only (?i)consumer.by|send.by.a|topic.consume",
    "table": "--rounds 1 --keys 100",
}
ON_THEIR_OWN_DEVELOPMENT_PLATFORM = {
    "bridge": "--rounds 1 --backlog 500 --devices 20 --each 1",
    "command_line": "--rounds 1 --records 1000 --starts 1",
    "continuous_backup": "--records 1000 --seconds 1 --topics 1",
    "postgres": "--rounds 1 --rows 10000",
    "recovery": "--stack dev --records 1000",
    "streams": "--rounds 1 --sizes 8",
}
ON_THE_WHOLE_MACHINE = {
    "class_archive": "--rounds 1",
    "development": "--rounds 1",
    "images": "",
    "latency": "--rounds 1 --seconds 1 --warm-up 1 --only 0",
    "power": "--rate 100",
    "production": "--rounds 1 --records 1000",
    "roll": "--rounds 1 --rate 100",
    "scraping": "--rounds 1 --seconds 1",
    "security": "--rounds 1 --seconds 1",
    "waiting": "--rounds 1",
}
TINY = ON_A_RUNNING_PLATFORM | ON_THEIR_OWN_DEVELOPMENT_PLATFORM | ON_THE_WHOLE_MACHINE
BENCHMARKS = sorted(
    file.stem
    for file in (ROOT / "benchmarks").glob("*.py")
    if re.search(r"(?ms)Console\(.*^if __name__", file.read_text())
)
"""The programs that print a table; the other modules are their parts."""


class Parsed(BaseException):
    """Ends a benchmark before it deploys anything."""


def run(name, *options):
    command = [sys.executable, "-m", f"benchmarks.{name}", *TINY[name].split(), *options]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert re.search(r"(?m)^│.*│ +\d", done.stdout), f"no figure in:\n{done.stdout}"


def test_each_benchmark_has_a_tiny_size():
    assert sorted(TINY) == BENCHMARKS


@pytest.mark.parametrize("name", TINY)
def test_a_benchmark_loads_and_takes_its_tiny_size(name, monkeypatch):
    parse = argparse.ArgumentParser.parse_args

    def parse_and_end(parser):
        parse(parser, TINY[name].split())
        raise Parsed

    monkeypatch.setattr(argparse.ArgumentParser, "parse_args", parse_and_end)
    with pytest.raises(Parsed):
        importlib.import_module(f"benchmarks.{name}").main()


@pytest.mark.skipif(not shutil.which("npm"), reason="there is no Node.js")
@pytest.mark.parametrize("name", ON_A_RUNNING_PLATFORM)
def test_a_benchmark_measures_a_running_platform(name, platform):
    run(name, "--port-offset", str(platform.offset))


@pytest.mark.parametrize("name", ON_THEIR_OWN_DEVELOPMENT_PLATFORM)
def test_a_benchmark_measures_its_own_development_platform(name):
    run(name)


@pytest.mark.parametrize("name", ON_THE_WHOLE_MACHINE)
def test_a_benchmark_measures_the_whole_machine(name):
    run(name)
