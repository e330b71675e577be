"""Gives equal keys equal bytes, whichever version of their schema they were written with. Pure."""

from collections.abc import Callable
from contextlib import suppress
from functools import partial

from messaging.errors import ResolutionError
from messaging.registry.wire import HEADER, Coder, Schema, WireError

type Rewrite = Callable[[bytes], bytes]


def rewriter(writer: Coder, schema: Coder) -> Rewrite:
    """Gives keys as `schema` writes them. One that would lose a part stays as it is: it is another key."""
    if not (isinstance(writer, Schema) and isinstance(schema, Schema)):
        return bytes
    if writer.parsed == schema.parsed:
        header = schema.id.to_bytes(HEADER)
        return lambda key: header + key[HEADER:]
    return partial(_rewritten, writer, schema)


def _rewritten(writer: Schema, schema: Schema, key: bytes) -> bytes:
    with suppress(WireError, ResolutionError):
        resolved = schema.write(writer.read(key, schema))
        # On the way back, a field that only the writer has gets its default.
        if resolved[HEADER:] == key[HEADER:] or schema.read(resolved, writer) == writer.read(key):
            return resolved
    with suppress(WireError):
        return schema.write(writer.read(key))
    return key
