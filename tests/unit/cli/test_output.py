"""Users' text cannot control the terminal through JSON, and keeps its value."""

import json

import pytest

from messaging.cli import output
from messaging.cli.messages import print_messages

TEXT = "grün\x1b[31m\x7f\x9b\u061c\u200f\u2028\u202e\u2066\ud800\\"


@pytest.mark.parametrize("show", [output.show_json, lambda message: print_messages([message], None)])
def test_json_has_escapes_for_control_characters(show, capsys):
    output.options.output = output.Form.JSON

    show({TEXT: TEXT})

    printed = capsys.readouterr().out
    assert json.loads(printed) == {TEXT: TEXT}
    assert printed.replace("\n", "").isprintable()
    assert "grün" in printed
