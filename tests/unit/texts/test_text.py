"""Decoding text files in the encodings that editors save, and finding the cause of an error."""

import pytest

from messaging.texts.text import root_cause, streamed_text, text_of


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_utf8_and_utf16_decode_to_the_same_text(encoding):
    assert text_of("grün\n".encode(encoding)) == "grün\n"


def test_latin1_is_refused_with_its_first_invalid_line():
    with pytest.raises(ValueError, match="line 2 is not valid UTF-8: save it as UTF-8"):
        text_of("a\ngrün".encode("latin-1"))


def test_invalid_utf16_is_refused_with_its_encoding_and_line():
    with pytest.raises(ValueError, match="line 2 is not valid UTF-16-BE"):
        text_of("\ufeffਊ\na\ud800b".encode("utf-16-be", "surrogatepass"))


def test_a_short_first_line_of_a_pipe_does_not_wait_for_the_second():
    assert next(streamed_text([b"a\n", b"b\n"])) == "a\n"


def fail():
    raise RuntimeError("request failed")


def request():
    try:
        raise ConnectionRefusedError("refused")
    except OSError:
        fail()


def test_the_cause_is_found_in_a_wrapper_that_does_not_name_it():
    with pytest.raises(RuntimeError) as failed:
        request()

    assert root_cause(failed.value) == "refused"


def test_an_error_that_the_caller_is_handling_is_not_the_cause():
    def clean_up_after_an_interrupt():
        try:
            raise KeyboardInterrupt
        finally:
            request()

    with pytest.raises(RuntimeError) as failed:
        clean_up_after_an_interrupt()

    assert root_cause(failed.value) == "refused"


def test_utf16_without_a_byte_order_mark_is_refused_with_its_cause():
    with pytest.raises(ValueError, match="without a byte order mark"):
        text_of("streams: {}".encode("utf-16-le"))
