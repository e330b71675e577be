"""`produce` reads whole lines, and refuses a whole file if one of its lines is invalid."""

import io
import os
import threading

import pytest

from messaging.errors import CommandError, MessagingError
from messaging.messages.produce import input_lines


def read(data, *, raw=False):
    return list(input_lines.checked(io.BytesIO(data), lambda line: line, raw=raw))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_only_a_line_feed_ends_a_line(encoding, end):
    lines = ["a\u2028b\u0085c\x0b\x0c\x1c", "ਊ grün \U0001f600"]

    assert read(end.join([*lines, "", ""]).encode(encoding)) == lines


@pytest.mark.parametrize(
    "content", [b"a\n\xfc\n", b"a\n\xc3", b"\xfe\xff\0a\0\n\xd8\x80\0\n", b"\xff\xfea\0\n\0b"]
)
def test_invalid_bytes_are_refused_in_each_encoding(content):
    with pytest.raises(CommandError, match="not valid UTF-"):
        read(content)


@pytest.mark.parametrize("kept_bytes", [1, 5000, 2**30])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_a_large_file_gives_each_line_once_however_much_of_it_waits_in_memory(
    monkeypatch, kept_bytes, encoding
):
    monkeypatch.setattr(input_lines, "KEPT_BYTES", kept_bytes)
    lines = [f"{number}{'ü' * size}" for number, size in enumerate([100_000, *range(500), 200_000, 1])]

    assert read("\r\n\n".join(lines).encode(encoding)) == lines


def test_raw_lines_are_bytes_as_they_are():
    lines = [b"\xff\xfe\0", b"\xef\xbb\xbf", b"\x0b", b" "]

    assert read(b"\n".join(lines), raw=True) == lines


def test_file_with_invalid_lines_is_refused_with_its_first_ten_faults():
    def make(line):
        if line == "bad":
            raise MessagingError("it is bad")

    # The call itself must raise, before anybody can take the good first line from its result.
    with pytest.raises(CommandError) as refused:
        input_lines.checked(io.BytesIO(b"good\n" + b"bad\n" * 11 + b"\xff\n"), make, raw=False)

    assert "line 2: it is bad" in str(refused.value)
    assert "line 11: " in str(refused.value)
    assert "line 12: " not in str(refused.value)
    assert "2 more" in str(refused.value)


@pytest.mark.parametrize("content", [b'[\n{"a": 1},\n{"a": 2}\n]', b'[{"a": 1}]', b'{\n"a": 1\n}'])
def test_a_refused_file_that_is_one_json_document_gets_advice_instead_of_a_fault_for_each_line(content):
    def make(line):
        raise MessagingError("it is bad")

    with pytest.raises(CommandError, match="one message a line") as refused:
        input_lines.checked(io.BytesIO(content), make, raw=False)

    assert "line 2" not in str(refused.value)


def test_closed_standard_input_is_refused_with_a_hint_at_the_file_option(monkeypatch):
    monkeypatch.setattr("sys.stdin", None)

    with pytest.raises(CommandError, match="--file"), input_lines.source(None):
        pass


def test_a_file_may_be_a_pipe(tmp_path):
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    writer = threading.Thread(target=pipe.write_bytes, args=(b"a\nb\n",))
    writer.start()

    with input_lines.source(pipe) as stream:
        assert list(input_lines.checked(stream, str, raw=False)) == ["a", "b"]
    writer.join()


@pytest.mark.parametrize("content", [b"a:1\rb:2", b"a:1\rb:2\r"])
def test_a_file_with_old_mac_line_ends_is_refused_unless_raw(content):
    with pytest.raises(CommandError, match="carriage returns"):
        read(content)

    assert read(content, raw=True) == [b"a:1\rb:2"]


def test_carriage_returns_inside_lines_are_kept_with_one_warning(caplog):
    assert read(b"a\r\nb\rc\nd\re\nf") == ["a", "b\rc", "d\re", "f"]
    assert ["line 2" in text for text in caplog.messages] == [True]
