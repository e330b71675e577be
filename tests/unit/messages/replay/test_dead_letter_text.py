"""A dead letter's text begins with its error, and has no control characters."""

from messaging.admin.model import Record
from messaging.admin.record import document
from messaging.messages.replay.dead_letter_text import MOST_CHARACTERS, text_of


def shown(key, value, **headers):
    named = tuple((f"dlq.{name.replace('_', '.')}", text) for name, text in headers.items())
    record = Record(
        topic="t.dlq",
        partition=2,
        offset=7,
        timestamp=0,
        key=key,
        value=value,
        headers=(*named, ("trace", b"\x1b[2J")),
    )
    place, *rows = text_of(document(record, None)).splitlines()
    assert place.split() == ["2:7", "1970-01-01T00:00:00.000Z"]
    return dict(row.split(maxsplit=1) for row in rows)


def test_dead_letter_text_shows_error_source_and_content():
    source = {"source_topic": b"t", "source_partition": b"1", "source_offset": b"5", "source_timestamp": b"1"}
    rows = shown(
        b'{"id":"s1"}', b'{"n":1}', error_class=b"poison", error_message=b"broken", group=b"g", **source
    )

    assert list(rows.items())[:2] == [
        ("error", "poison: broken"),
        ("from", "t  1:5  1970-01-01T00:00:00.001Z"),
    ]
    assert (rows["group"], rows["key"], rows["value"]) == ("g", "s1", '{"n":1}')
    assert rows["trace"] == r"\x1b[2J"


def test_dead_letter_text_copes_with_foreign_headers_and_empty_or_long_values():
    rows = shown(None, b"\xff" * 3 * MOST_CHARACTERS, source_timestamp=b"yesterday")
    assert shown(b"", b"")["value"] == "(empty)"

    assert (rows["from"], rows["key"]) == ("yesterday", "null")
    assert len(rows["value"]) < MOST_CHARACTERS + 100


def test_a_long_traceback_is_shown_whole_and_as_text():
    traceback = b'  File "app.py", line 7, in handle\n' * 200 + b"KeyError: '\x1b[2J'"
    record = Record(topic="t.dlq", partition=0, offset=0, headers=(("dlq.error.traceback", traceback),))

    text = text_of(document(record, None))

    assert text.count("app.py") == 200
    assert text.endswith(r"KeyError: '\x1b[2J'")
