"""Text files as people save them."""

import pytest

from messaging.text import text_of


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_every_unicode_encoding_says_the_same(encoding):
    assert text_of("grün\n".encode(encoding)) == "grün\n"


def test_another_encoding_is_named_by_the_line_where_it_shows():
    with pytest.raises(ValueError, match="line 2 is no UTF-8: save it as UTF-8"):
        text_of("a\ngrün".encode("latin-1"))
