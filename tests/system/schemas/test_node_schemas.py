"""The Node.js client reads and writes generated values as Java's Avro does, also after a change."""

import json
import subprocess

import pytest

from tests.schema_cases.binary import alike, decimal_text, is_decimal, plain, shown
from tests.schema_cases.cases import NEEDS_JAVA, cases
from tests.schema_cases.schemas import PRIMITIVES
from tests.support import harness, seeds
from tests.support.course import build_node_client

pytestmark = [harness.needs("node", "npm"), NEEDS_JAVA]

SAFE = 2**53 - 1
LATEST_DATE = 8_640_000_000_000_000
"""In milliseconds, for a Date of JavaScript."""
NANOSECONDS = {("int", "date"): 86_400 * 10**9} | {
    ("long", f"{local}timestamp-{unit}"): length
    for local in ("", "local-")
    for unit, length in (("millis", 10**6), ("micros", 10**3), ("nanos", 1))
}


def stored(_, value):
    """A single value as Node.js has it, in the form of values.js."""
    if isinstance(value, bytes):
        return ("bytes", value.hex())
    if isinstance(value, bool | str | None):
        return value
    if isinstance(value, int) and abs(value) > SAFE:
        return ("long", str(value))
    return ("number", json.dumps(float(value)))


def logical(type_, value):
    """Like `stored`, with the option `logicalTypes`."""
    if is_decimal(type_):
        return decimal_text(type_, value)
    unit = NANOSECONDS.get((type_["type"], type_.get("logicalType")))
    if unit and abs(milliseconds := value * unit // 10**6) <= LATEST_DATE:
        return ("date", milliseconds)
    return stored(type_, value)


def tagged(value):
    if isinstance(value, dict):
        return {name: tagged(item) for name, item in value.items()}
    return ("array", list(map(tagged, value))) if isinstance(value, list) else value


def untagged(value):
    if isinstance(value, dict):
        return {name: untagged(item) for name, item in value.items()}
    if not isinstance(value, list):
        return value
    kind, content = value
    if kind == "array":
        return list(map(untagged, content))
    return (kind, json.dumps(float(content)) if kind == "number" else content)


def names_a_branch(value):
    """Whether a plain value holds something like {"long": 1}, which in a union is the name of a branch."""
    if isinstance(value, dict):
        return (len(value) == 1 and value.keys() <= {*PRIMITIVES}) or names_a_branch(list(value.values()))
    return isinstance(value, list) and any(map(names_a_branch, value))


def wrong_steps(case, value, result):
    """The steps in which Node.js differs from Java."""
    before = (case.writer, value.data)
    after = (case.reader, value.resolved)
    if not names_a_branch(plain(*before)) and not alike(*before, bytes.fromhex(result["written"])):
        yield "written", result["written"]
    if not alike(*after, bytes.fromhex(result["laterAgain"])):
        yield "laterAgain", result["laterAgain"]
    for form in (stored, logical):
        steps = result[form.__name__]
        for step, expected in (("read", before), ("key", before), ("later", after)):
            if untagged(steps[step]) != plain(*expected, form):
                yield form.__name__, step, steps[step]
        for step in ("again", "copyAgain", "keyAgain"):
            written = bytes.fromhex(steps[step])
            # in a union with strings, the text of a decimal is a string
            is_same_text = form is logical and shown(case.writer, written) == shown(*before)
            if not alike(*before, written) and not is_same_text:
                yield form.__name__, step, steps[step]


def check(drawn):
    build_node_client()
    given = [
        vars(case)
        | {
            "values": [
                {"data": value.data.hex(), "plain": tagged(plain(case.writer, value.data, stored))}
                for value in case.values
            ]
        }
        for case in drawn
    ]
    done = subprocess.run(
        ["node", "tests/applications/values.js"],
        cwd=harness.ROOT,
        input=json.dumps(given),
        capture_output=True,
        encoding="utf-8",
        check=False,
    )
    assert done.returncode == 0, done.stderr
    wrong = []
    for case, results in zip(drawn, json.loads(done.stdout), strict=True):
        if isinstance(results, str):
            wrong.append((case.name, results))
            continue
        for value, result in zip(case.values, results, strict=True):
            wrong += [(case.name, value.data.hex(), *step) for step in wrong_steps(case, value, result)]
    assert wrong == []


@pytest.mark.parametrize("seed", seeds.chosen(1))
def test_node_reads_and_writes_generated_values_as_java_does(seed):
    check(cases(seed=seed, count=150))
