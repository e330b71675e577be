"""Explains why a selection of messages found nothing."""

import shlex
from collections.abc import Iterator, Mapping
from typing import Any

from messaging.admin.matching import Match, has_header, spelling
from messaging.texts.text import shown

_MOST_NAMES = 20


class NearMisses:
    """A match that notices what nearly matched, until something does."""

    def __init__(self, match: Match) -> None:
        self._match = match
        self.parts = match.parts
        self._in_parts = match.in_parts()
        self._has_found = False
        self._has_found_parts = False
        self._unseen = list(match.fields)
        self._examples: dict[str, Any] = {}
        """For each field that no message has matched, its last value."""
        self._unmatched = list(match.fields)
        self._unseen_headers = [header.partition("=")[0] for header in match.headers]
        self._names: list[str] | None = None
        """The fields of the last value that was read."""

    def __call__(self, message: Mapping[str, Any]) -> bool:
        """Checks a decoded message."""
        if self._match(message):
            self._has_found = True
            return True
        if not self._has_found:
            self._notice(message)
        return False

    def _notice(self, message: Mapping[str, Any]) -> None:
        self._has_found_parts = self._has_found_parts or self._in_parts(message)
        if self._unseen:
            self._unseen = [field for field in self._unseen if not field.values_in(message)]
        if self._unmatched and not self._has_found_parts:
            self._unmatched = [field for field in self._unmatched if not field.is_in(message)]
            for field in self._unmatched:
                values = (value for value in field.values_in(message) if value is not None)
                self._examples.update((field.path, value) for value in values)
        if self._unseen_headers:
            self._unseen_headers = [name for name in self._unseen_headers if not has_header(message, name)]
        value = message.get("value")
        self._names = list(value) if self._unseen and isinstance(value, dict) else self._names or []

    def hints(self) -> Iterator[str]:
        """What to try, if messages were read and none has matched."""
        if self._has_found or self._names is None:
            return
        if self._has_found_parts:
            parts = self._in_parts
            words = [word for key in parts.keys for word in ("--key", key)]
            words += [word for header in parts.headers for word in ("--header", header)]
            words += [word for field in parts.fields for word in ("--field", "=".join(field))]
            yield f"no message matches as a whole. To match a part, give {shlex.join(words)}"
        else:
            for path, pattern in self._unmatched:
                if path in self._examples:
                    example = shown(spelling(self._examples[path]))
                    yield f"no message has {path}={pattern}. The last one with that field has {example}"
        for name in self._unseen_headers:
            yield f"no message has the header {name}. Give a header as NAME or NAME=VALUE"
        names = ", ".join(self._names[:_MOST_NAMES])
        instead = f"The last one has {names}" if names else "They have no fields: search them with --value"
        for field in self._unseen:
            yield f"no message has the field {field.path}. {instead}"
