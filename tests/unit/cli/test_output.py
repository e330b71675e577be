"""Users' text cannot control the terminal through JSON, and keeps its value."""

import json

import pytest

from messaging.cli import output
from messaging.cli.message_printer import MessagePrinter

TEXT = "grün\x1b[31m\x7f\x9b\u061c\u200f\u2028\u202e\u2066\ud800\\"


@pytest.mark.parametrize("show", [output.show_json, lambda message: MessagePrinter(None).print([message])])
def test_json_has_escapes_for_control_characters(show, capsys):
    output.options.output = output.Form.JSON

    show({TEXT: TEXT})

    printed = capsys.readouterr().out
    assert json.loads(printed) == {TEXT: TEXT}
    assert printed.replace("\n", "").isprintable()
    assert "grün" in printed


@pytest.mark.parametrize("form", [output.Form.JSON, output.Form.TABLE])
@pytest.mark.parametrize("control", ["\x1b", "\x7f", "\n"])
def test_a_message_in_ascii_has_escapes_for_control_characters(form, control, capsys, monkeypatch):
    monkeypatch.setattr(output.options, "output", form)

    MessagePrinter(None).print(
        [{"partition": 0, "offset": 1, "timestamp": None, "key": "", "value": control}]
    )

    assert capsys.readouterr().out.removesuffix("\n").isprintable()
