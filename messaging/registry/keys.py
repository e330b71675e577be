"""Gives equal keys equal bytes, whichever version of their schema they were written with. Pure."""

from contextlib import suppress

from messaging.errors import ResolutionError
from messaging.registry.wire import HEADER, Coder, WireError


def rewritten(key: bytes, writer: Coder, schema: Coder) -> bytes:
    """The key as `schema` writes it. It stays as it is if that would lose a part: it is then another key."""
    if not (writer.is_canonical and schema.is_canonical):
        return key
    with suppress(WireError, ResolutionError):
        resolved = schema.write(writer.read(key, schema))
        # On the way back, a field that only the writer has gets its default.
        if resolved[HEADER:] == key[HEADER:] or schema.read(resolved, writer) == writer.read(key):
            return resolved
    with suppress(WireError):
        return schema.write(writer.read(key))
    return key
