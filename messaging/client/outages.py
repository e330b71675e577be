"""Tells an outage from a fault of the message, by a handler's error and the errors inside it. Pure.

Errors of libraries are recognised by their class names, so that no library has to be installed.
"""

import errno
import re
from collections.abc import Iterator
from contextlib import suppress
from http import HTTPStatus

from messaging.client.errors import (
    BrokenTable,
    InvalidMessage,
    StaleTable,
    Unavailable,
    Unprocessable,
    Unreadable,
)
from messaging.registry.client import RegistryError

Classes = tuple[type[Exception], ...]
PERMANENT = (InvalidMessage, Unprocessable, Unreadable, MemoryError, RecursionError, SystemExit)
"""Errors for which another attempt is useless."""
_OF_CONTENT = (ArithmeticError, AssertionError, AttributeError, LookupError, TypeError, ValueError)
"""If an `except` block raises one of these, the message broke a fallback, so the earlier error is ignored."""
_MOST_ERRORS = 1000
_STATUSES = {
    **dict.fromkeys((408, 504), TimeoutError),
    **dict.fromkeys((429, 502, 503), ConnectionError),
}
_RETRIED_STATUS = re.compile(r"too many (\d+) error responses")
_ERRNOS = (errno.EHOSTUNREACH, errno.EHOSTDOWN, errno.ENETUNREACH, errno.ENETDOWN, errno.EADDRNOTAVAIL)
_SQLSTATES = re.compile(r"0800.|57P0.|53[13]00|25006")
"""No connection; shutdown or start; a full disk or too many connections; read-only after a failover."""
_TIMEOUTS = {
    "httpx.TimeoutException",
    "requests.Timeout",
    "urllib3.TimeoutError",
    "redis.TimeoutError",
    "sqlalchemy.TimeoutError",
}
_DISCONNECTS = {
    *("socket.gaierror", "ssl.SSLError", "http.IncompleteRead", "urllib3.ProtocolError"),
    *(
        "httpx.NetworkError",
        "httpx.RemoteProtocolError",
        "redis.ConnectionError",
        "pymongo.ConnectionFailure",
    ),
    *("aiohttp.ClientConnectionError", "aiohttp.ContentLengthError", "aiohttp.TransferEncodingError"),
}
_POSTGRES = {"psycopg.OperationalError", "psycopg2.OperationalError"}
"""Without a SQLSTATE, these come from the connection, except for `_OF_STATEMENT`."""
_OF_STATEMENT = re.compile(r"number of parameters|pipeline aborted")


def is_outage(error: BaseException, outages: Classes) -> bool:
    """Whether the error or any of its causes is Unavailable, one of `outages`, or a library's equivalent."""
    return outage_in(error, outages) is not None


def outage_in(error: BaseException, outages: Classes) -> BaseException | None:
    """The outermost of the errors that make this one an outage; None if it is none."""
    for inner in _chain(error):
        if isinstance(inner, (Unavailable, *outages)) or issubclass(_built_in(inner), outages):
            return inner
    return None


def detach(error: BaseException, older: BaseException | None) -> None:
    """Unlinks an error that was being handled before the handler was called. Python makes it the context."""
    if older is None:
        return
    for inner in _chain(error):
        if inner.__context__ is older:
            inner.__context__ = None


def is_timeout(error: BaseException) -> bool:
    """Whether a service timed out; a smaller batch may then succeed."""
    return any(issubclass(_built_in(inner), TimeoutError) for inner in _chain(error))


def is_rate_limit(error: BaseException) -> bool:
    """Whether the error is HTTP 429. The message is then not at fault, even if other messages succeed."""
    return any(_status(inner) == HTTPStatus.TOO_MANY_REQUESTS for inner in _chain(error))


def of_table(error: BaseException) -> StaleTable | BrokenTable | None:
    """The failure of a table behind this error. The message is then not at fault."""
    return next((inner for inner in _chain(error) if isinstance(inner, StaleTable | BrokenTable)), None)


def decisive(error: BaseException, outages: Classes) -> BaseException:
    """Picks from an exception group an outage, else a retryable error, else the first member.

    An error that is not a group is returned as it is.
    """
    if not isinstance(error, BaseExceptionGroup):
        return error
    return min(
        (decisive(member, outages) for member in error.exceptions),
        key=lambda member: (
            not (isinstance(member, RegistryError) or is_outage(member, outages)),
            isinstance(member, PERMANENT),
        ),
    )


def _chain(outermost: BaseException) -> Iterator[BaseException]:
    """Yields the error and all nested errors, but does not look inside one that blames the message."""
    errors = [outermost]
    seen = {id(outermost)}
    for error in errors:
        yield error
        if len(errors) > _MOST_ERRORS or _blames_message(error):
            continue
        is_unrelated = error.__suppress_context__ or isinstance(error, _OF_CONTENT)
        context = None if is_unrelated else error.__context__
        members = error.exceptions if isinstance(error, BaseExceptionGroup) else ()
        for inner in (error.__cause__, context, _attribute(error, "reason"), *error.args, *members):
            if isinstance(inner, BaseException) and id(inner) not in seen:
                seen.add(id(inner))
                errors.append(inner)


def _blames_message(error: BaseException) -> bool:
    status = _status(error)
    return (
        isinstance(error, (InvalidMessage, Unprocessable, Unreadable))
        or (0 < status < HTTPStatus.INTERNAL_SERVER_ERROR and status not in _STATUSES)
        or _sqlstate(error).startswith(("22", "23"))
        or any(kind.__name__ in ("IntegrityError", "DataError") for kind in type(error).__mro__)
    )


def _built_in(error: BaseException) -> type[BaseException]:
    """ConnectionError or TimeoutError if a library's error means that; otherwise its own class."""
    names = {f"{kind.__module__.partition('.')[0]}.{kind.__name__}" for kind in type(error).__mro__}
    if status := _status(error):
        return _STATUSES.get(status, type(error))
    if sqlstate := _sqlstate(error):
        of_psycopg = _attribute(_attribute(error, "diag"), "severity_nonlocalized")
        is_fatal = "FATAL" in (of_psycopg, _attribute(error, "severity_en"))
        return ConnectionError if is_fatal or _SQLSTATES.fullmatch(sqlstate) else type(error)
    if type(error).__name__ == "ClientConnectionError" and error.__cause__:
        return type(error)  # aiohttp wraps whatever a request's body raises: the cause decides
    if names & _POSTGRES and not _OF_STATEMENT.search(str(error)):
        return ConnectionError
    if names & _DISCONNECTS or (isinstance(error, OSError) and error.errno in _ERRNOS):
        return ConnectionError
    return TimeoutError if names & _TIMEOUTS else type(error)


def _status(error: BaseException) -> int:
    """The status of a failed HTTP request; 0 for other errors."""
    if isinstance(error, RegistryError):
        return 0
    if type(error).__name__ == "ResponseError" and (retried := _RETRIED_STATUS.match(str(error))):
        return int(retried[1])  # urllib3's own retries keep only this text
    for owner in (error, _attribute(error, "response")):
        for name in ("status", "status_code"):
            status = _attribute(owner, name)
            if isinstance(status, int) and status in range(400, 600):
                return status
    return 0


def _sqlstate(error: BaseException) -> str:
    return str(_attribute(error, "sqlstate") or _attribute(error, "pgcode") or "")


def _attribute(owner: object, name: str) -> object:
    with suppress(Exception):  # a library's property may raise anything
        return getattr(owner, name)
    return None
