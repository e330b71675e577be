"""The traceback of a handler's error, for the log and the dead letter. Pure."""

import re
import traceback

from messaging.client.errors import InvalidMessage, Unprocessable, Unreadable

MOST_BYTES = 8000
"""With the other headers, it stays below the 16 KiB by which a queue's size limit exceeds its stream's."""
_LONGEST_TEXT = 1000
"""In characters, for each error's own text: a long one must not push the frames out."""
_FRAME = re.compile(r'[ |]*File ".*\n')
_CUT = b"...\n"


def is_useful(error: BaseException) -> bool:
    """Whether an error points to a bug. One that only judges the message needs no traceback."""
    is_verdict = isinstance(error, InvalidMessage | Unprocessable | Unreadable)
    return not is_verdict and error.__traceback__ is not None


def for_dead_letter(error: BaseException) -> bytes:
    """The end of the traceback as UTF-8. Other teams read dead letters, so it has no lines of source code."""
    lines = []
    for part in traceback.format_exception(error):
        frame = _FRAME.match(part)
        lines.append(
            frame[0] if frame else part if len(part) <= _LONGEST_TEXT else f"{part[:_LONGEST_TEXT]}...\n"
        )
    text = "".join(lines).rstrip().encode(errors="replace")
    if len(text) <= MOST_BYTES:
        return text
    return _CUT + text[len(_CUT) - MOST_BYTES :].decode(errors="ignore").encode()
