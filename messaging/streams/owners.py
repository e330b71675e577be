"""The file that tells the console who owns each stream and plain topic, and what it is for."""

import json
from collections.abc import Iterable
from pathlib import Path

from messaging.errors import MessagingError
from messaging.streams.dead_letters import stream_of
from messaging.streams.model import StreamEntry


def file_text(entries: Iterable[StreamEntry]) -> str:
    """Returns the file's JSON. The order of the entries does not change it."""
    owners = {entry.name: {"owner": entry.owner, "purpose": entry.purpose} for entry in entries}
    return json.dumps(owners, indent=1, sort_keys=True)


def of_topic(file: Path, topic: str) -> dict[str, str] | None:
    """Returns the ``stream``, ``owner`` and ``purpose`` of a topic; None if the file does not have it.

    A dead letter queue has those of its stream. Each call reads the file, because `pulumi up` rewrites it.
    """
    queue_of = stream_of(topic)
    try:
        owners = json.loads(file.read_bytes())
        stream = queue_of[0] if queue_of and topic not in owners else topic
        if stream not in owners:
            return None
        return {"stream": stream, "owner": owners[stream]["owner"], "purpose": owners[stream]["purpose"]}
    except OSError as error:
        raise MessagingError(f"cannot read {file}: {error.strerror}") from error
    except (ValueError, LookupError, TypeError) as error:
        raise MessagingError(f"{file} is not JSON with an owner and a purpose for each stream") from error
