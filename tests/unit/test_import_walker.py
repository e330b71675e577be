"""The walker that chooses the modules of the packages and of the console's image."""

import ast
import gc

from messaging import imports


def test_follows_late_imports_and_leaves_out_unused_and_excluded_modules(tmp_path):
    sources = {
        "__init__": "",
        "entry": "import json\nfrom app import direct, excluded",
        "direct": "class A:\n def f():\n  try: pass\n  except OSError: import app.late",
        "late": "from app.entry import json",
        "excluded": "import app.unused",
        "unused": "",
    }
    for name, source in sources.items():
        (tmp_path / f"{name}.py").write_text(source)

    files = imports.needed(["app.entry"], {"app": tmp_path}, without=["app.excluded"])

    assert {file.stem for file in files} == {"__init__", "entry", "direct", "late"}


def test_a_finalizer_that_parses_source_does_not_break_the_walk(tmp_path):
    """asyncio reports a forgotten task with a traceback when it is collected, and tracebacks parse source."""

    class Forgotten:
        def __init__(self):
            self.cycle = self

        def __del__(self):
            ast.parse("failed()")

    (tmp_path / "__init__.py").write_text("numbers = [1, 2, 3]\n" * 1000)
    gc.collect()
    Forgotten()

    assert imports.needed(["app"], {"app": tmp_path}) == {tmp_path / "__init__.py"}
