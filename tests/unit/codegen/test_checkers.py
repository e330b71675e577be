"""mypy and tsc accept generated modules and what the codecs decode, and refuse wrong programs."""

import json
import math
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from messaging.codegen import files, names
from messaging.streams.catalogue import loading
from messaging.streams.definitions import subject_of
from tests.support import harness
from tests.support.course import build_node_client
from tests.unit.codegen import catalogue

CLIENT = harness.ROOT / "clients/node"
COMPILER_OPTIONS = {
    **dict.fromkeys(
        ("strict", "exactOptionalPropertyTypes", "noUncheckedIndexedAccess", "noUnusedLocals"), True
    ),
    **dict.fromkeys(("erasableSyntaxOnly", "verbatimModuleSyntax", "allowImportingTsExtensions"), True),
    **dict.fromkeys(("noEmit", "skipLibCheck"), True),
    "module": "nodenext",
    "target": "es2025",
    "types": ["node"],
    "typeRoots": [str(CLIENT / "node_modules/@types")],
}
VALUES_HEAD = """import datetime
from decimal import Decimal
from typing import Any
from uuid import UUID

import streams
from messaging.client import Producer, StreamHandle
from messaging.client.handles import Given

def read[V](handle: StreamHandle[V, Any, Any], value: Given[V]) -> None: ...
def value_of[V](handle: StreamHandle[V, Any, Any]) -> V: raise NotImplementedError
producer: Producer
"""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """A folder with both modules, the programs, and messages of each stream."""
    folder = tmp_path_factory.mktemp("application")
    shutil.copytree(Path(__file__).with_name("programs"), folder, dirs_exist_ok=True)
    values = catalogue.write(folder / "schemas", count=4)
    wanted = [(files.PYTHON, folder / "streams.py"), (files.TYPESCRIPT, folder / "streams.mts")]
    for file in files.stale_files(folder / "schemas", wanted):
        file.write()
    handles = names.of_streams(values)
    messages = {}
    lines = [VALUES_HEAD]
    for stream in loading.load(folder / "schemas").streams:
        subject = subject_of(stream, "value")
        coder = subject.language.coder(1, subject.resolved_schema())
        encoded = [
            each if isinstance(each, catalogue.Encoded) else coder.write(each) for each in values[stream.name]
        ]
        messages[handles[stream.name]] = [data.hex() for data in encoded]
        handle = f"streams.{handles[stream.name]}"
        lines += [f"read({handle}, {literal(coder.read(data))})" for data in encoded]
        lines.append(f"producer.send({handle}, value_of({handle}))")
    assert messages["VISITS"], "no drawn value has all logical types in range"
    (folder / "values.py").write_text("\n".join(lines))
    (folder / "messages.json").write_text(json.dumps(messages))
    shutil.rmtree(folder / "schemas")  # a module needs no catalogue
    return folder


def literal(value):
    if isinstance(value, dict):
        return f"{{{', '.join(f'{name!a}: {literal(part)}' for name, part in value.items())}}}"
    if isinstance(value, list):
        return f"[{', '.join(map(literal, value))}]"
    return "0.5" if isinstance(value, float) and not math.isfinite(value) else ascii(value)


def run(*command, cwd, **variables):
    done = subprocess.run(
        command, cwd=cwd, env=os.environ | variables, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, (done.stdout + done.stderr)[:10_000]
    return done.stdout


def test_mypy_takes_decoded_values_and_right_programs_and_refuses_wrong_ones(project):
    # The project's settings are strict, and `make check` has filled their cache.
    programs = [project / name for name in ("streams.py", "values.py", "app.py")]
    run(sys.executable, "-m", "mypy", *programs, cwd=harness.ROOT, MYPYPATH=str(project))


def test_the_python_module_runs_none_of_a_schemas_text_and_serves_the_test_kit(project):
    hints = "[typing.get_type_hints(t) for t in vars(app.streams).values() if typing.is_typeddict(t)]"
    run(sys.executable, "-W", "error", "-c", f"import app, typing; app.run(); {hints}", cwd=project)
    assert "\n# mypy:" not in (project / "streams.py").read_text()


@pytest.mark.parametrize("command", [("format", "--check"), ("check",), ("check", "--select", "ALL")])
def test_ruff_leaves_the_python_module_alone(project, command):
    ruff = Path(sys.executable).with_name("ruff")
    run(ruff, *command, "--isolated", "--target-version", "py314", "streams.py", cwd=project)


@harness.needs("node", "npm")
def test_tsc_takes_decoded_values_and_right_programs_and_refuses_wrong_ones(project):
    build_node_client()
    (project / "node_modules").mkdir()
    (project / "node_modules/iot-platform-messaging").symlink_to(CLIENT)
    (project / "tsconfig.json").write_text(json.dumps({"compilerOptions": COMPILER_OPTIONS}))
    (project / "values.mts").write_text(run("node", "literals.mjs", cwd=project))
    run(CLIENT / "node_modules/.bin/tsc", cwd=project)
    run("node", "app.mts", cwd=project)
