"""Reads the devices that a command names: on its line, or in a file as people save it."""

import csv
import io
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from messaging.devices import names, topic_filters
from messaging.errors import CommandError
from messaging.texts.text import read_text, root_cause, short_list, shown

_NAME_HEADINGS = ("name", "device", "devicename", "deviceid", "clientid", "id")
"""The headings of the column with the names."""
_LONE_HEADINGS = ("serial", "serialnumber", "mac", "macaddress", "deveui", "uuid", "sensor", "sensorid")
"""These count as well in a file with one column."""
_FILTER_HEADINGS = ("publish", "subscribe")
_SEPARATORS = ",;\t"
_EXCEL_HINT = re.compile(r"sep=(.)\r?\n", re.IGNORECASE)
_ROUNDED_NUMBER = re.compile(r"\d([.,]\d+)?E\+\d+")
_SHOWN_FAULTS = 20


@dataclass(frozen=True, slots=True)
class NamedDevice:
    """A device and its further filters. None keeps the filters that a known device has."""

    name: str
    publish: tuple[str, ...] | None = None
    subscribe: tuple[str, ...] | None = None


def named(
    given: Sequence[str],
    file: Path | None,
    publish: Sequence[str] | None = None,
    subscribe: Sequence[str] | None = None,
) -> list[NamedDevice]:
    """Returns each device once, or raises all faults. The filters apply to all, besides a row's own."""
    rows = [("", NamedDevice(name)) for name in given]
    if file:
        rows += [(f"{file}, line {line}: ", device) for line, device in _read(file)]
    if not rows:
        raise CommandError(f"{file} names no device" if file else "name a device, or give a --file of them")
    faults = [topic_filters.fault(text) for text in (*(publish or ()), *(subscribe or ())) if text]
    devices: dict[str, NamedDevice] = {}
    for place, row in rows:
        device = NamedDevice(row.name, _joined(row.publish, publish), _joined(row.subscribe, subscribe))
        own = [_name_fault(row.name), *map(topic_filters.fault, (row.publish or ()) + (row.subscribe or ()))]
        if devices.setdefault(row.name, device) != device:
            own.append(f"{row.name} is named twice, with different filters")
        faults += [place + fault for fault in own if fault]
    refuse(faults)
    return [*devices.values()]


def refuse(faults: Iterable[str]) -> None:
    """Raises an error with these faults, unless all are empty."""
    if lines := [*filter(None, faults)]:
        more = [f"and {len(lines) - _SHOWN_FAULTS:,} more"] if len(lines) > _SHOWN_FAULTS else []
        raise CommandError("\n  ".join(("nothing was changed:", *lines[:_SHOWN_FAULTS], *more)))


def _name_fault(name: str) -> str:
    if _ROUNDED_NUMBER.fullmatch(name):
        return f"{name} is a number that a spreadsheet has rounded. Format its column as text"
    return names.fault(name)


def _joined(own: Sequence[str] | None, common: Sequence[str] | None) -> tuple[str, ...] | None:
    if own is None and common is None:
        return None
    return tuple(dict.fromkeys(filter(None, (*(own or ()), *(common or ())))))


def _read(file: Path) -> list[tuple[int, NamedDevice]]:
    try:
        devices = []
        for row in _devices(_rows(read_text(file))):
            devices.append(row)
            if len(devices) > names.MOST_DEVICES:
                raise CommandError(f"{file} has more than {names.MOST_DEVICES:,} devices. Split it")
    except (OSError, ValueError, csv.Error) as error:
        is_workbook = file.suffix.lower() in {".xlsx", ".xls", ".ods", ".numbers"} and file.exists()
        cause = root_cause(error) if isinstance(error, OSError) else error
        reason = "it is a workbook: save it as CSV" if is_workbook else cause
        raise CommandError(f"cannot read {file}: {reason}") from None
    return devices


def _rows(text: str) -> Iterator[tuple[int, list[str]]]:
    """Yields the rows that are not empty, each with its line."""
    hint = _EXCEL_HINT.match(text)
    text = "\n" + text[hint.end() :] if hint else text
    first = re.sub(r'"[^"]*"', "", next((line for line in text.splitlines() if line.strip()), ""))
    separator = hint[1] if hint else max(_SEPARATORS, key=first.count)
    reader = csv.reader(io.StringIO(text, newline=None), delimiter=separator, skipinitialspace=True)
    for row in reader:
        cells = [cell.strip() for cell in row]
        if any(cells):
            yield reader.line_num, cells


def _devices(rows: Iterator[tuple[int, list[str]]]) -> Iterator[tuple[int, NamedDevice]]:
    if not (first := next(rows, None)):
        return
    headings = [re.sub(r"[\s_-]", "", cell.lower()) for cell in first[1]]
    known = _NAME_HEADINGS if any(headings[1:]) else _NAME_HEADINGS + _LONE_HEADINGS
    name_columns = [column for column, heading in enumerate(headings) if heading in known]
    if not name_columns:
        yield from map(_only_name, (first, *rows))
        return
    if len(name_columns) > 1:
        both = " and ".join(shown(first[1][column]) for column in name_columns)
        raise ValueError(f"the columns {both} could each have the devices' names. Rename all but one")
    name_column = name_columns[0]
    filter_columns = [headings.index(word) if word in headings else None for word in _FILTER_HEADINGS]
    for line, cells in rows:
        if any(cells[len(headings) :]):
            raise ValueError(f"line {line} has more cells than the first row has headings")
        padded = cells + [""] * len(headings)
        filters = (None if column is None else tuple(padded[column].split()) for column in filter_columns)
        yield line, NamedDevice(padded[name_column], *filters)


def _only_name(row: tuple[int, list[str]]) -> tuple[int, NamedDevice]:
    line, cells = row
    if any(cells[1:]) and not _ROUNDED_NUMBER.fullmatch(",".join(cells)):
        raise ValueError(
            f"line {line} has several cells ({short_list([*map(shown, cells)])}), but the first row has no "
            "heading `name`. Add that above the devices' names"
        )
    return line, NamedDevice(",".join(filter(None, cells)))
