"""Asks Java's Avro about schemas and data; Maven fetches it once."""

import fcntl
import hashlib
import json
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

from tests.support.harness import ROOT, needs

NEEDS_JAVA = needs("mvn", "java", "javac")
HERE = Path(__file__).parent
CACHE = ROOT / ".cache"


@dataclass(frozen=True)
class Verdict:
    error: str
    """Why Java refuses a schema, or cannot read a value; empty if all went well."""
    is_compatible: bool | None
    """Whether its checker says that the reader can read the writer's data; None if it refuses a schema."""
    written: list[bytes]
    """Each value, read and written with the writer's schema."""
    resolved: list[bytes]
    """Each value, read and written with the reader's schema."""


def verdicts(questions):
    """Java's verdict on each writer's schema, reader's schema and list of data, from one process."""
    lines = [
        json.dumps({"writer": writer, "reader": reader, "values": [data.hex() for data in values]})
        for writer, reader, values in questions
    ]
    folder = _classes()
    command = [
        "java",
        "-XX:TieredStopAtLevel=1",
        "-XX:+UseSerialGC",
        "-Dorg.apache.avro.fastread=false",  # keeps the reader that Referee.java overrides
        "-cp",
        f"{folder}:{folder}/*",
        "Referee",
    ]
    return [
        Verdict(
            answer.get("error", ""),
            answer.get("compatible"),
            *([bytes.fromhex(data) for data in answer.get(part, ())] for part in ("written", "resolved")),
        )
        for answer in map(json.loads, _run(*command, text="\n".join(lines)).split("\n")[:-1])
    ]


def _classes():
    """The folder with Avro's jars and the compiled referee."""
    sources = b"".join((HERE / name).read_bytes() for name in ("Referee.java", "artifacts.sha256"))
    folder = CACHE / "referee" / hashlib.sha256(sources).hexdigest()[:12]
    folder.parent.mkdir(parents=True, exist_ok=True)
    with (folder.parent / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # tests run in several processes
        if not (folder / "Referee.class").exists():
            shutil.rmtree(folder, ignore_errors=True)
            _run(
                *("mvn", "--batch-mode", "--quiet", f"--file={HERE / 'pom.xml'}"),
                *(f"-Dmaven.repo.local={CACHE / 'maven'}", f"-DoutputDirectory={folder}"),
                "dependency:copy-dependencies",
            )
            locked = dict(line.split()[::-1] for line in (HERE / "artifacts.sha256").read_text().splitlines())
            fetched = {jar.name: hashlib.sha256(jar.read_bytes()).hexdigest() for jar in folder.iterdir()}
            assert fetched == locked, "what Maven fetched differs from artifacts.sha256"
            _run("javac", "-cp", f"{folder}/*", "-d", folder, HERE / "Referee.java")
    return folder


def _run(*command, text=""):
    process = subprocess.run(command, input=text, capture_output=True, encoding="utf-8", check=False)
    assert process.returncode == 0, process.stdout + process.stderr
    return process.stdout
