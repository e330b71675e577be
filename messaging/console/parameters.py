"""Parses the parameters of a request."""

import re
from collections.abc import Callable
from typing import Any, NoReturn

from flask import abort, request
from werkzeug.exceptions import BadRequest

from messaging.admin import messages
from messaging.admin.messages import Query
from messaging.admin.positions import PositionError, moment
from messaging.admin.search import Texts
from messaging.admin.timed_reads import Deadline, QueryError

_THOUSANDS = re.compile(r"[0-9]{1,3}([\s,][0-9]{3})+")
"""A number as pages and commands print it."""
_EDGE = r"\d{1,9}:\d{1,18}(:-?\d{1,18})?"


def required(name: str) -> str:
    """A parameter that the page needs."""
    value = request.args.get(name)
    if value is None:
        abort(400, f"{name} is missing")
    return value


def number(name: str, least: int = 1, most: int = 2**31 - 1) -> int | None:
    """A numeric parameter; None if it is missing."""
    text = request.args.get(name, "").strip()
    if _THOUSANDS.fullmatch(text):
        text = re.sub(r"\D", "", text)
    is_number = text.isascii() and text.isdigit() and len(text) <= len(str(most))
    if text and not (is_number and least <= int(text) <= most):
        abort(400, f"{name} is {text[:40]!r}; allowed: a whole number from {least} to {most}")
    return int(text) if text else None


def query_and_reader(
    read: Callable[[Query, Deadline], dict[str, Any]],
) -> tuple[Query, Callable[[Deadline], dict[str, Any]]]:
    """The query and its reader. If a page's form has a mistake, the reader reports it, so the form stays."""
    try:
        wanted = query()
    except BadRequest as error:
        if (request.endpoint or "").startswith("console.api_"):
            raise
        fault = error.description

        def refuse(_: Deadline) -> NoReturn:
            raise QueryError(fault)

        return Query(), refuse
    return wanted, lambda deadline: read(wanted, deadline)


def query() -> Query:
    """The query for messages, from the parameters."""
    mode = request.args.get("mode", "").strip() or "newest"
    if mode not in ("newest", "earliest", "offset", "time"):
        abort(400, f"mode is {mode!r}; allowed: newest, earliest, offset, time")
    if mode in ("offset", "time"):
        required(mode)
    order = request.args.get("order") or None
    if order not in (None, "newest", "earliest"):
        abort(400, f"order is {order!r}; allowed: newest, earliest")
    texts = {name: request.args.get(name, "").strip() for name in ("key", "value", "header", "error")}
    fields = tuple(filter(None, map(str.strip, request.args.getlist("field"))))
    since = None if mode == "offset" else _moment("time")
    until = _moment("until")
    if since is not None and until is not None and until < since:
        abort(400, "the range ends before it begins: give the earlier time as From, and the later as Until")
    rest, empty = _rest()
    return Query(
        mode=mode,
        partition=number("partition", 0),
        offset=None if mode == "time" else number("offset", 0, 2**63 - 1),
        since=since,
        until=until,
        limit=number("limit", most=messages.MAX_MESSAGES) or messages.DEFAULT_LIMIT,
        texts=Texts(**texts, fields=fields) if fields or any(texts.values()) else None,
        rest=rest,
        empty=empty,
        order=order,
        timestamp=number("timestamp", 0, 10**19),
    )


def _rest() -> tuple[dict[int, int] | None, dict[int, int] | None]:
    """Where a search or a page continues: offsets and empty slots by partition, as `paging` writes them."""
    text = request.args.get("rest", "").strip()
    if not text:
        return None, None
    if not re.fullmatch(f"{_EDGE}(,{_EDGE})*", text, re.ASCII):
        abort(400, f"rest is {text[:40]!r}; it has partitions and offsets, such as 0:17,1:25")
    edges = [[int(part) for part in edge.split(":")] for edge in text.split(",")]
    return {edge[0]: edge[1] for edge in edges}, {edge[0]: edge[2] for edge in edges if edge[2:]}


def _moment(name: str) -> int | None:
    """A parameter with a time; None if it is missing."""
    text = request.args.get(name, "").strip()
    try:
        return moment(text.removesuffix(" UTC")) if text else None
    except PositionError as error:
        abort(400, f"{name}: {error}")
