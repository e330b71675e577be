"""Takes over the arguments of a producer's calls. Pure."""

from collections.abc import Callable, Mapping, Sequence

from messaging.client import results
from messaging.client.letters import Headers

type _Headers = Sequence[tuple[str, bytes | None]] | Mapping[str, bytes | None]
type GivenHeaders = _Headers | None


def copied(content: bytes | str | None) -> bytes | None:
    """Returns the bytes to send. The caller may fill a buffer anew while the message waits."""
    if content is None or type(content) is bytes:
        return content
    return content.encode() if isinstance(content, str) else bytes(content)


def pairs(headers: _Headers) -> Headers:
    """Returns headers as pairs of name and value."""
    return list(headers.items() if isinstance(headers, Mapping) else headers)


def no_headers(_: object) -> None:
    """The default of `inject`, which a producer need not call."""


def injected(inject: Callable[[dict[str, str]], object], headers: Headers) -> Headers:
    """Adds the headers that `inject` writes. They replace those of the same names."""
    carrier: dict[str, str] = {}
    results.refuse_pending_inject(inject(carrier))
    if not carrier:
        return headers
    kept = [(name, content) for name, content in headers if name not in carrier]
    return kept + [(name, text.encode()) for name, text in carrier.items()]


def argument_error(
    call: str, topic: object, misplaced: Sequence[object], unknown: Mapping[str, object]
) -> TypeError:
    """Says what is wrong with the arguments of a call, and how to make it."""
    if not isinstance(topic, str):
        problem = f"the topic must be a str or a StreamHandle, but is a {type(topic).__name__}"
    elif unknown:
        problem = f"there is no argument {', '.join(unknown)}"
    else:
        problem = "key and headers are given by name" if misplaced else "value and key must be bytes or None"
    return TypeError(f"{problem}. Call {call}")
