"""The versions of a subject that a value may be written with. Deleted versions are withdrawn."""

from contextlib import suppress
from itertools import dropwhile

from messaging.languages.interface import Coder, WireError
from messaging.registry.client import RegistryClient
from messaging.registry.wire import WireCodec


class VisibleVersions:
    """Asks for the list of a subject's versions each time, and for each version once. Not thread-safe."""

    def __init__(self, registry: RegistryClient, subject: str) -> None:
        self._registry = registry
        self._subject = subject
        self._coders: dict[int, Coder | None] = {}

    def fetch(self, kind: str) -> dict[int, Coder]:
        """Returns the usable versions in a language by their numbers, the highest first."""
        numbers = self._registry.versions(self._subject)
        for number in numbers:
            if number not in self._coders:
                self._coders[number] = self._coder(number, kind)
        return {number: coder for number in reversed(numbers) if (coder := self._coders[number])}

    def earlier(self, newest: Coder) -> tuple[Coder, ...]:
        """Returns the usable versions before the newest one, the highest first."""
        coders = self.fetch(newest.kind).values()
        return tuple(dropwhile(lambda coder: coder.id != newest.id, coders))[1:]

    def _coder(self, number: int, kind: str) -> Coder | None:
        version = self._registry.version(self._subject, number)
        with suppress(WireError):
            if version and version.kind == kind:
                return WireCodec(self._registry).of_version(version, self._subject).compiled()
        return None
