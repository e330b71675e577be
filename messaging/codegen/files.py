"""Compares generated modules with their files, and writes them."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from messaging.codegen import python, typescript
from messaging.codegen.module import MARK, Module
from messaging.errors import CommandError
from messaging.streams import rights
from messaging.streams.catalogue import loading
from messaging.streams.definitions import recorded_definitions
from messaging.streams.model import Catalogue, StreamEntry
from messaging.texts.text import read_text, short_list

_MOST_BYTES = 128 * 1024**2


@dataclass(frozen=True, slots=True)
class Target:
    """A programming language."""

    option: str
    suffixes: tuple[str, ...]
    printed: Callable[[Module], tuple[str, dict[str, str]]]


PYTHON = Target("--python", (".py",), python.printed)
TYPESCRIPT = Target("--typescript", (".ts", ".mts", ".cts"), typescript.printed)


@dataclass(frozen=True, slots=True)
class StaleFile:
    """A file that does not have its module's text."""

    path: Path
    text: str
    reason: str

    def write(self) -> None:
        """Creates or replaces the file."""
        try:
            self.path.parent.mkdir(parents=True, exist_ok=True)
            self.path.write_text(self.text, encoding="utf-8", newline="\n")
        except OSError as error:
            raise CommandError(f"cannot write {self.path}: {error}") from None


def stale_files(
    folder: Path,
    files: Sequence[tuple[Target, Path]],
    *,
    services: Sequence[str] = (),
    streams: Sequence[str] = (),
) -> list[StaleFile]:
    """The files that differ from the catalogue in a folder. Refuses if one of them is the user's own."""
    if faults := [fault for target, path in files if (fault := _fault(target, path))]:
        raise CommandError(f"nothing was written: {'. '.join(faults)}")
    catalogue = loading.load(folder)
    entries = _chosen(catalogue, services, streams) if services or streams else catalogue.entries
    if not entries:
        whose = f" that {' or '.join(services)} may read or write" if services else ""
        raise CommandError(f"there is nothing to generate: the catalogue has no stream or topic{whose}")
    module = Module(entries, recorded_definitions(folder, entries))
    stale = []
    for target, path in files:
        head, sections = target.printed(module)
        text = head + "".join(sections.values())
        if not path.exists():
            stale.append(StaleFile(path, text, "is missing"))
        elif (present := _read(path)) != text:
            changed = [stream for stream, section in sections.items() if section not in present]
            reason = f"differs in {short_list(changed)}" if changed else "has other streams, or was edited"
            stale.append(StaleFile(path, text, reason))
    return stale


def _fault(target: Target, path: Path) -> str:
    if path.suffix not in target.suffixes:
        return f"{target.option} is {path}, and takes a file that ends with {' or '.join(target.suffixes)}"
    try:
        if not path.exists(follow_symlinks=False) or _read(path).partition("\n")[0].endswith(MARK):
            return ""
    except (OSError, ValueError) as error:
        return f"{path} cannot be read: {error}"
    return f"{path} was not written by this command. Give {target.option} another file, or delete that one"


def _read(path: Path) -> str:
    return read_text(path, _MOST_BYTES).replace("\r\n", "\n")


def _chosen(catalogue: Catalogue, services: Sequence[str], streams: Sequence[str]) -> Sequence[StreamEntry]:
    """The named entries, and those whose topics the ACLs of the services let them read or write."""
    names = [entry.name for entry in catalogue.entries]
    if unknown := [stream for stream in streams if stream not in names]:
        raise CommandError(
            f"the catalogue has no stream {', '.join(unknown)}. There are: {short_list(names)}"
        )
    known = rights.services_in(catalogue)
    if unknown := [service for service in services if service not in known]:
        choice = f"There are: {', '.join(known)}" if known else "It names none: leave out --service"
        raise CommandError(f"the catalogue gives no rights to the service {', '.join(unknown)}. {choice}")
    patterns = [
        rule.name + "*" * (rule.pattern == rights.PREFIXED)
        for rule in rights.rules(catalogue.entries, {name: name for name in services}, catalogue.services)
        if rule.kind == rights.TOPIC and rule.operation in {"Read", "Write"}
    ]
    return [entry for entry in catalogue.entries if rights.is_covered(entry, (*streams, *patterns))]
