"""Turns an HTTP response with a failure, which a handler has returned, into the library's error.

Responses are recognised by their class names, so that no library has to be installed.
"""

from contextlib import suppress
from functools import lru_cache
from http import HTTPStatus
from typing import Any, NoReturn

_STATUS_NAMES = {
    "requests.Response": "status_code",
    "httpx.Response": "status_code",
    "aiohttp.ClientResponse": "status",
    "urllib3.HTTPResponse": "status",
    "urllib3.BaseHTTPResponse": "status",
    "http.HTTPResponse": "status",
}


class HTTPError(Exception):
    """Stands for a response whose library has no error for a status."""

    def __init__(self, status: int) -> None:
        super().__init__(f"the returned response has the status {status}")
        self.status = status


def is_failure(result: Any) -> bool:
    """Whether a result is a response with a status from 400 on, or a redirect that httpx has left."""
    return (status := _status(result)) > 0 and (
        status >= HTTPStatus.BAD_REQUEST or getattr(result, "has_redirect_location", False)
    )


def needs_loop(response: object) -> bool:
    """Whether `raise_for` must run in the event loop: aiohttp then releases the connection."""
    return hasattr(response, "__aenter__")


def raise_for(response: Any) -> NoReturn:
    """Raises the error for a response that `is_failure`."""
    if hasattr(response, "raise_for_status"):
        with suppress(RuntimeError):  # httpx, for a response without a request, as tests make them
            response.raise_for_status()
    raise HTTPError(_status(response))


def _status(result: Any) -> int:
    name = _status_name(type(result))  # type: ignore[arg-type]
    status = getattr(result, name, None) if name else None
    return status if isinstance(status, int) else 0


@lru_cache(maxsize=256)
def _status_name(kind: type) -> str:
    names = (f"{str(base.__module__).partition('.')[0]}.{base.__name__}" for base in kind.__mro__)
    return next((_STATUS_NAMES[name] for name in names if name in _STATUS_NAMES), "")
