"""A client for the Schema Registry's REST API: subjects, versions, compatibility.

Errors quote the registry's message. The client waits for a registry that limits its rate. Callers decide
when to register or delete, and how long to wait for a registry that is starting.
"""

import random
import ssl
import time
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass, replace
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from messaging import languages
from messaging.errors import MessagingError, SchemaError
from messaging.languages.interface import AVRO
from messaging.security.credentials import Credentials, Files, Login, NoCredentialsError
from messaging.text import root_cause, root_error

if TYPE_CHECKING:
    from requests import Response

CONTENT_TYPE = "application/vnd.schemaregistry.v1+json"
CONNECT_SECONDS = 3.0
ANSWER_SECONDS = 20.0

UNPROCESSABLE = 422
"""The status for requests that a registry cannot parse or check."""
REFERENCED = 42206
"""The error code if other schemas reference what is to be deleted."""

_NOT_FOUND = 404
_CONFLICT = 409
_DENIED = (401, 403)
_RATE_LIMITED = 429
_RATE_LIMIT_TIMEOUTS = 3
"""How long a request waits for a rate limit, in multiples of the time that an answer may take."""
_FIRST_PAUSE_SECONDS, _LONGEST_PAUSE_SECONDS = 0.1, 5.0
_DROPPED = (TimeoutError, ConnectionResetError, BrokenPipeError, ssl.SSLEOFError)
_TRANSIENT = (502, 503, 504)
_WITHOUT_LEADER = (50002, 50003, 50004)
"""Error codes of Confluent's registry while its leader is unavailable."""
_CODES_OF_ABSENCE = range(40400, 40500)
"""Error codes for missing subjects, versions and schemas; a 404 without one comes from something else."""
_MAX_MESSAGE_LENGTH = 300


class RegistryError(MessagingError):
    """The registry refused a request; the message has its code and text."""

    def __init__(self, message: str, *, status: int = 0, code: int = 0) -> None:
        super().__init__(message)
        self.status = status
        self.code = code


class UnreachableError(RegistryError):
    """No registry answers at this address, or it is not ready."""


class RateLimitError(UnreachableError):
    """The registry runs, but has kept answering that it gets too many requests."""


class IncompatibleError(RegistryError):
    """The schema breaks the subject's compatibility level."""


@dataclass(frozen=True, kw_only=True, slots=True)
class SchemaReference:
    """A reference of a schema to a version of another subject."""

    name: str
    subject: str
    version: int


@dataclass(frozen=True, kw_only=True, slots=True)
class RegisteredSchema:
    """A version of a subject."""

    id: int
    version: int
    text: str
    references: tuple[SchemaReference, ...] = ()
    kind: str = AVRO

    def holds(self, schema: str, references: Iterable[SchemaReference]) -> bool:
        """Returns whether it is this schema. Some registries leave references out of their answers."""
        return set(self.references) in (set(references), set()) and same(self.text, schema, self.kind)


class RegistryClient:
    """A Schema Registry. All methods raise RegistryError."""

    def __init__(
        self,
        url: str,
        *,
        user: tuple[str, str] | None = None,
        login: Credentials | Files | Login | None = None,
        seconds: float = ANSWER_SECONDS,
    ) -> None:
        """Does not connect yet.

        The address may have a path, such as Apicurio's ``/apis/ccompat/v7``. Several addresses, separated by
        commas, are tried in turn. ``user`` is a name with its password, ``login`` has
        the CA and the client's certificate for TLS.
        """
        self._url, *self._fallback_urls = (address.strip().rstrip("/") for address in url.split(","))
        self._timeout = min(CONNECT_SECONDS, seconds), seconds
        self._is_patient = seconds >= ANSWER_SECONDS and not self._fallback_urls
        self._is_failing = False
        # Loaded late: the program only describes subjects in most runs.
        # The package, not its module: another thread may be importing it.
        from requests import auth

        from messaging.security.http import session

        try:
            self._session = session(login)
        except NoCredentialsError as error:
            raise UnreachableError(f"{url} cannot be asked: {error}") from None
        system = ssl.get_default_verify_paths()  # the CA bundle of requests lacks a site's own CAs
        self._session.verify = system.cafile or system.capath or True
        self._session.headers.update({"Accept": CONTENT_TYPE, "Content-Type": CONTENT_TYPE})
        self._user = user[0] if user else ""
        if user:
            self._session.auth = auth.HTTPBasicAuth(user[0].encode(), user[1].encode())

    def close(self) -> None:
        """Closes the connections."""
        self._session.close()

    def subjects(self) -> frozenset[str]:
        """The names of all subjects."""
        answer = self._request("GET", "/subjects")
        if answer is None:
            raise RegistryError(f"{self._url} is no Schema Registry: it has no /subjects")
        return frozenset(str(name) for name in answer["items"])

    def latest(self, subject: str) -> RegisteredSchema | None:
        """The newest version of a subject; None if there is no such subject."""
        return self._schema("GET", f"{_path(subject)}/versions/latest")

    def version(self, subject: str, number: int, *, hidden: bool = False) -> RegisteredSchema | None:
        """A version of a subject, with `hidden` also a deleted one; None if it does not exist."""
        return self._schema("GET", f"{_path(subject)}/versions/{number}{'?deleted=true' if hidden else ''}")

    def by_id(self, number: int) -> RegisteredSchema | None:
        """The schema with an id, as version 0 without a subject; None if there is none."""
        return self._schema("GET", f"/schemas/ids/{number}", id=number, version=0)

    def versions(self, subject: str) -> tuple[int, ...]:
        """The versions of a subject, the oldest first; empty if there is no such subject."""
        answer = self._request("GET", f"{_path(subject)}/versions")
        return () if answer is None else tuple(sorted(int(number) for number in answer["items"]))

    def find(
        self,
        subject: str,
        schema: str,
        references: Sequence[SchemaReference] = (),
        *,
        kind: str = AVRO,
        hidden: bool = False,
    ) -> RegisteredSchema | None:
        """The version of a subject with exactly this schema, with `hidden` also a deleted one."""
        path = f"{_path(subject)}{'?deleted=true' if hidden else ''}"
        for text in _texts(schema, kind):
            if registered := self._schema("POST", path, _body(text, references, kind)):
                # Karapace checks references, but leaves them out of its answer
                registered = replace(registered, references=registered.references or tuple(references))
                is_same = languages.of_kind(kind).has_forms or same(registered.text, schema, kind)
                if set(registered.references) == set(references) and is_same:
                    return registered
        return None

    def register(
        self, subject: str, schema: str, references: Sequence[SchemaReference] = (), *, kind: str = AVRO
    ) -> RegisteredSchema:
        """Registers a schema, unless the subject has it; a deleted version becomes visible again."""
        for text in _texts(schema, kind):
            self._request("POST", f"{_path(subject)}/versions", _body(text, references, kind))
            if registered := self.find(subject, schema, references, kind=kind):
                return registered
        raise RegistryError(f"{self._url} accepted the schema of {subject}, but does not return it")

    def register_as_newest(
        self, subject: str, schema: str, references: Sequence[SchemaReference] = (), *, kind: str = AVRO
    ) -> RegisteredSchema:
        """Registers a schema as the newest version, also if an older version has it.

        A registry answers a known schema with its old version, and clients would go on using the newest.
        With an attribute that no reader uses, the schema becomes a new version, if its language has one.
        """
        version = self.register(subject, schema, references, kind=kind)
        newest = self.latest(subject)
        if newest is None or newest.version <= version.version:
            return version
        if not newest.holds(schema, references):
            again = languages.of_kind(kind).marked(schema, str(newest.version))
            self._request("POST", f"{_path(subject)}/versions", _body(again, references, kind))
            newest = self.latest(subject)
        if newest is None or not newest.holds(schema, references):
            raise RegistryError(how_to_go_back(subject, version.version, self.versions(subject)))
        return newest

    def incompatibility(
        self,
        subject: str,
        schema: str,
        references: Sequence[SchemaReference] = (),
        *,
        kind: str = AVRO,
        version: int | str = "latest",
    ) -> str | None:
        """Why the schema is incompatible with a version; None if it is compatible."""
        path = f"/compatibility{_path(subject)}/versions/{version}?verbose=true"
        answer = self._request("POST", path, _body(schema, references, kind))
        if answer is None or answer.get("is_compatible", True):
            return None
        reasons = "; ".join(str(message) for message in answer.get("messages") or [])
        return reasons or "the registry gives no reason"

    def set_compatibility(self, subject: str, level: str) -> None:
        """Sets the compatibility level of one subject; without a subject, the global level."""
        request = ("PUT", f"/config/{quote(subject, safe='')}".removesuffix("/"), {"compatibility": level})
        try:
            self._request(*request)
        except IncompatibleError:
            # Apicurio answers 409 if a slow request that was repeated has created the rule meanwhile.
            self._request(*request)

    def compatibility(self, subject: str = "") -> str | None:
        """The effective compatibility level of a subject, or the default level; None if there is none."""
        path = f"/{quote(subject, safe='')}?defaultToGlobal=true" if subject else ""
        answer = self._request("GET", f"/config{path}")
        return None if answer is None else str(answer.get("compatibilityLevel"))

    def delete(self, subject: str) -> None:
        """Deletes a subject softly: its schemas keep their ids, so that messages can still be read."""
        self._request("DELETE", _path(subject))

    def delete_version(self, subject: str, number: int) -> None:
        """Deletes one version softly."""
        self._request("DELETE", f"{_path(subject)}/versions/{number}")

    def _schema(
        self, method: str, path: str, body: dict[str, Any] | None = None, **fields: int
    ) -> RegisteredSchema | None:
        answer = self._request(method, path, body)
        if answer is None:
            return None
        answer = fields | answer
        try:
            return RegisteredSchema(
                id=int(answer["id"]),
                version=int(answer["version"]),
                text=str(answer["schema"]),
                references=tuple(
                    SchemaReference(name=ref["name"], subject=ref["subject"], version=int(ref["version"]))
                    for ref in answer.get("references") or ()
                ),
                kind=str(answer.get("schemaType") or AVRO),
            )
        except KeyError as error:
            raise RegistryError(f"{self._url} is no Schema Registry: {path} has no {error}") from None

    def _request(self, method: str, path: str, body: dict[str, Any] | None = None) -> dict[str, Any] | None:
        """The response as JSON, from the first registry that answers; None for a missing object."""
        for _ in self._fallback_urls:
            try:
                return self._request_current_url(method, path, body)
            except UnreachableError:
                self._url, *self._fallback_urls = (*self._fallback_urls, self._url)
        return self._request_current_url(method, path, body)

    def _send(self, method: str, path: str, body: dict[str, Any] | None) -> "Response":
        import requests  # see `__init__`

        # Apicurio now and then reads a request and never answers it, while it serves all others.
        # Each request is idempotent: a second soft deletion finds nothing.
        may_repeat = self._is_patient and not self._is_failing
        try:
            answer = self._session.request(method, f"{self._url}{path}", json=body, timeout=self._timeout)
        except requests.RequestException as error:
            self._is_failing = True
            reason = root_error(error)
            is_cut_off = isinstance(error, requests.exceptions.ChunkedEncodingError)
            if is_cut_off or (
                isinstance(reason, _DROPPED) and not isinstance(error, requests.ConnectTimeout)
            ):
                if may_repeat:
                    return self._send(method, path, body)
                effect = (
                    "" if method == "GET" else " The request may have taken effect, and is safe to repeat."
                )
                raise UnreachableError(
                    f"{self._url} does not answer: {root_cause(error)}.{effect} Check whether this Schema "
                    "Registry is starting, paused or overloaded"
                ) from None
            if isinstance(reason, ssl.SSLCertVerificationError):
                problem = "shows a certificate that is not trusted: name the authority that signed it"
                raise UnreachableError(f"{self._url} {problem} ({reason.verify_message})") from None
            raise UnreachableError(f"{self._url} does not answer: {root_cause(error)}") from None
        self._is_failing = False
        return answer

    def _send_within_limit(self, method: str, path: str, body: dict[str, Any] | None) -> "Response":
        """Sends a request again for as long as the registry asks for that, up to a deadline."""
        timeout = _RATE_LIMIT_TIMEOUTS * self._timeout[1]
        deadline, pause = time.monotonic() + timeout, _FIRST_PAUSE_SECONDS
        while (answer := self._send(method, path, body)).status_code == _RATE_LIMITED:
            # At random, so that threads that were refused together do not return together.
            seconds = _retry_after(answer) + pause * random.uniform(0.5, 1)  # noqa: S311 - no secret
            if time.monotonic() + seconds > deadline:
                raise RateLimitError(
                    f"{self._url} limits the rate of requests (status 429), and accepts none within "
                    f"{timeout:g} s. Try again later",
                    status=_RATE_LIMITED,
                )
            time.sleep(seconds)
            pause = min(2 * pause, _LONGEST_PAUSE_SECONDS)
        return answer

    def _request_current_url(
        self, method: str, path: str, body: dict[str, Any] | None
    ) -> dict[str, Any] | None:
        answer = self._send_within_limit(method, path, body)
        status = answer.status_code
        try:
            content = answer.json()
        except ValueError:
            content = {"message": answer.text.strip()[:_MAX_MESSAGE_LENGTH] or answer.reason}
            if answer.ok:
                raise RegistryError(f"{self._url} is no Schema Registry: no JSON at {path}") from None
        document: dict[str, Any] = content if isinstance(content, dict) else {"items": content}
        if answer.ok:
            return document
        code, message = document.get("error_code", 0), document.get("message", document)
        if status == _NOT_FOUND and code in _CODES_OF_ABSENCE:
            return None
        if status in _TRANSIENT:
            raise UnreachableError(f"{self._url} is not ready: status {status}")
        if code in _WITHOUT_LEADER:
            raise UnreachableError(f"{self._url} cannot write now: {message}")
        if status in _DENIED:
            problem = (
                f"refuses the login of {self._user}: correct its name or its password"
                if self._user
                else "serves nobody without a login: set its user and password, basic.auth.user.info"
            )
            raise RegistryError(f"{self._url} {problem} (status {status}, {message})", status=status)
        kind = IncompatibleError if status == _CONFLICT else RegistryError
        number = f", error {code}" if code and code != status else ""
        raise kind(f"{self._url} answers {status}{number}: {message}", status=status, code=code)


def how_to_go_back(subject: str, version: int, versions: Iterable[int]) -> str:
    """Says which versions must be deleted for an older one to be the newest again."""
    later = [f"`messaging schema delete {subject} --version {n}`" for n in versions if n > version]
    return (
        f"the schema is version {version} of {subject}, but clients use the newest. To go back to it, delete "
        f"the later ones; their messages stay readable: {', '.join(later)}"
    )


def _retry_after(answer: "Response") -> float:
    """Returns the seconds that an answer asks to wait; 0 if it does not say."""
    from urllib3 import Retry, exceptions  # comes with requests

    try:
        return Retry().parse_retry_after(answer.headers.get("Retry-After", "0"))
    except exceptions.InvalidHeader:
        return 0


def _path(subject: str) -> str:
    return f"/subjects/{quote(subject, safe='')}"


def same(text: str, other: str, kind: str = AVRO) -> bool:
    """Whether two texts hold the same schema, regardless of layout."""
    try:
        return text == other or languages.of_kind(kind).same(text, other)
    except SchemaError:
        return False


def _texts(schema: str, kind: str) -> Iterable[str]:
    """Returns the texts to register in turn, until the registry accepts one as a new version."""
    return dict.fromkeys((schema, languages.of_kind(kind).marked(schema)))


def _body(schema: str, references: Sequence[SchemaReference], kind: str = AVRO) -> dict[str, Any]:
    return (
        {"schema": schema}
        | ({"schemaType": kind} if kind != AVRO else {})
        | ({"references": [asdict(reference) for reference in references]} if references else {})
    )
