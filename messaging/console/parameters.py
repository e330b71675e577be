"""Parses the parameters of a request."""

import re

from flask import abort, request

from messaging.admin import messages
from messaging.admin.messages import Query
from messaging.admin.positions import PositionError, moment
from messaging.admin.search import Texts


def required(name: str) -> str:
    """A parameter that the page needs."""
    value = request.args.get(name)
    if value is None:
        abort(400, f"{name} is missing")
    return value


def number(name: str, least: int = 1, most: int = 2**31 - 1) -> int | None:
    """A numeric parameter; None if it is missing."""
    text = request.args.get(name, "").strip()
    is_number = text.isascii() and text.isdigit() and len(text) <= len(str(most))
    if text and not (is_number and least <= int(text) <= most):
        abort(400, f"{name} is {text[:40]!r}; allowed: {least} to {most}")
    return int(text) if text else None


def query() -> Query:
    """The query for messages, from the parameters."""
    mode = request.args.get("mode", "").strip() or "newest"
    if mode not in ("newest", "earliest", "offset", "time"):
        abort(400, f"mode is {mode!r}; allowed: newest, earliest, offset, time")
    if mode in ("offset", "time"):
        required(mode)
    texts = {name: request.args.get(name, "").strip() for name in ("key", "value", "header")}
    fields = tuple(filter(None, map(str.strip, request.args.getlist("field"))))
    return Query(
        mode=mode,
        partition=number("partition", 0),
        offset=None if mode == "time" else number("offset", 0, 2**63 - 1),
        since=None if mode == "offset" else _moment("time"),
        until=_moment("until"),
        limit=number("limit", most=messages.MAX_MESSAGES) or messages.DEFAULT_LIMIT,
        texts=Texts(**texts, fields=fields) if fields or any(texts.values()) else None,
        rest=_rest(),
    )


def _rest() -> dict[int, int] | None:
    """Where a search or a page continues: offsets by partition, such as ``0:17,1:25``."""
    text = request.args.get("rest", "").strip()
    if text and not re.fullmatch(r"\d{1,9}:\d{1,18}(,\d{1,9}:\d{1,18})*", text, re.ASCII):
        abort(400, f"rest is {text[:40]!r}; it has partitions and offsets, such as 0:17,1:25")
    pairs = (pair.split(":") for pair in text.split(","))
    return {int(partition): int(offset) for partition, offset in pairs} if text else None


def _moment(name: str) -> int | None:
    """A parameter with a time; None if it is missing."""
    text = request.args.get(name, "").strip()
    try:
        return moment(text) if text else None
    except PositionError as error:
        abort(400, f"{name}: {error}")
