"""Imports that wait until they are needed."""

import subprocess
import sys

import pytest

from messaging.cli.postponing import postponed


@pytest.fixture
def library(tmp_path, monkeypatch):
    """The name of a package that is not loaded yet."""
    (tmp_path / "heavy").mkdir()
    (tmp_path / "heavy" / "__init__.py").write_text("ANSWER = object()\n")
    (tmp_path / "heavy" / "part.py").write_text("from heavy import ANSWER\n")
    monkeypatch.syspath_prepend(tmp_path)
    yield "heavy"
    for name in ("heavy", "heavy.part"):
        sys.modules.pop(name, None)


def test_a_postponed_module_is_loaded_by_its_first_use(library):
    with postponed(library):
        early = __import__(library)

    assert library not in sys.modules
    assert early.ANSWER is __import__(library).ANSWER


@pytest.mark.parametrize("statement", ["from heavy import ANSWER", "from heavy.part import ANSWER"])
def test_code_that_needs_a_postponed_module_at_once_gets_the_real_one(library, statement):
    names = {}
    with postponed(library):
        exec(statement, names)  # noqa: S102 - the statements above

    assert names["ANSWER"] is sys.modules[library].ANSWER


def test_a_module_that_is_loaded_already_stays(library):
    loaded = __import__(library)

    with postponed(library):
        assert __import__(library) is loaded

    assert sys.modules[library] is loaded


def test_commands_for_topics_start_without_libraries_that_they_do_not_use():
    program = (
        "import sys, typer.main; from messaging.cli.main import app; "
        "typer.main.get_command(app).get_command(None, 'topic'); print(*sys.modules)"
    )

    loaded = {*subprocess.check_output([sys.executable, "-c", program], text=True).split()}

    assert "confluent_kafka" in loaded
    assert not loaded & {"asyncio", "ssl", "docker", "requests", "kafka", "yaml", "rich"}
