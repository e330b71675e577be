"""A subject as a stack declares it."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from messaging.avro import schema as avro
from messaging.avro.schema import AvroSchema


@dataclass(frozen=True, kw_only=True, slots=True)
class Pin:
    """The registered version of a shared type that the stack references, but does not manage."""

    subject: str
    version: int


@dataclass(frozen=True, kw_only=True, slots=True)
class Subject:
    """A subject of the Schema Registry and its schema."""

    name: str
    """``<topic>-value`` or ``<topic>-key`` (TopicNameStrategy); for a shared type, the type's name."""
    schema: AvroSchema
    compatibility: str
    """One of :data:`messaging.avro.compatibility.LEVELS`."""
    file: str = ""
    references: Mapping[str, AvroSchema] = field(default_factory=dict)
    """The types that it references, by name, each after its own references. Each has its own subject."""
    pins: Mapping[str, Pin] = field(default_factory=dict)
    """Those of the referenced types that others have registered, by name."""

    def whole(self) -> AvroSchema:
        """Its schema including the types that it references."""
        return avro.whole(self.schema, self.references)
