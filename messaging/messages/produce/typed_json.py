"""Encodes the JSON of a new key or value. Copies do not come here: they keep whatever times they have."""

from typing import Any

from messaging.errors import CommandError
from messaging.languages.avro.from_json import NamedBranchEncoder
from messaging.languages.avro.language import AvroCoder
from messaging.registry.wire import Coder, WireError
from messaging.streams.devices import times


def written(schema: Coder, value: Any) -> bytes:
    """Raise a CommandError for a time that the bridge would refuse, a WireError for any other misfit."""
    try:
        value = times.checked(value, schema.shape)
    except times.TimeError as error:
        meant = f": it looks like {error.unit}. If so, write {error.meant}" if error.unit else ""
        raise CommandError(
            f"{error.problem}{meant}. A number counts from 1970 in the field's unit. Any time or date can be "
            "written as ISO text"
        ) from None
    # What `consume` prints goes first: {"string": "hall"} may be a map or a record.
    try:
        return schema.write_json(value)
    except WireError:
        if not isinstance(schema, AvroCoder):
            raise
    return schema.write_json(value, NamedBranchEncoder)
