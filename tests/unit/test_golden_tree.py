"""The resources of each environment's platform as a reviewed file: type, name and parent, sorted.

To rewrite the files after an intended change, run this file's test with MESSAGING_WRITE_GOLDEN=1.
"""

import os
from pathlib import Path

import pytest

GOLDEN = Path(__file__).parent / "golden"


@pytest.mark.parametrize(("file", "fixture"), [("dev.txt", "program"), ("prod.txt", "production_program")])
def test_a_platform_has_the_resources_that_were_reviewed(file, fixture, request):
    program = request.getfixturevalue(fixture)
    lines = sorted(
        f"{resource.type}  {resource.name}  < {resource.parent or '-'}" for resource in program.registered
    )
    tree = "\n".join(lines) + "\n"
    if os.environ.get("MESSAGING_WRITE_GOLDEN"):
        (GOLDEN / file).write_text(tree)

    assert tree == (GOLDEN / file).read_text()
