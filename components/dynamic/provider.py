"""Base classes of the dynamic providers, with progress messages and errors without a traceback.

A state refers to a provider's class by module and name: moving or renaming one breaks the refresh and the
removal of its resources.
"""

import atexit
import functools
import gc
import pickle
import sys
import textwrap
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, ClassVar, Final

import grpc
import pulumi
from pulumi import dynamic
from pulumi.runtime.proto import engine_pb2, engine_pb2_grpc

from messaging.cluster.findings import with_stack
from messaging.components.dynamic import refreshing
from messaging.errors import MessagingError
from messaging.kafka.protocol import Address
from messaging.security.credentials import Login
from messaging.texts.phrases import for_any_program, with_entry_files

# Pulumi waits for the program and the providers' process to exit: skip their final garbage collection.
atexit.register(gc.freeze)

PREVIEWING: Final = "previewing"
"""A check-only input: whether the check is part of a preview."""
FROM_SITE: Final = "fromSite"
"""A check-only input: the values that a production stack takes from the site file."""
IN_STATE: Final = "inState"
"""An input that every check removes: the state has this resource, and the check needs its old inputs."""
_WITHOUT_OLDS = (
    "this update would create the resource anew, so it could not check the changes against what is deployed. "
    "Leave it out of --replace, or remove its taint"
)
TO_BUILD = "toBuild"
"""A check-only input: maps the project's own image, if ``pulumi up`` builds it, to its public base image."""
STAND_IN_TEXT, STAND_IN_NETWORK = "value-not-known-in-this-preview", "240.254.254."
"""A preview plans with these in place of unknown names, passwords and addresses. The network is reserved."""
stand_ins: set[str] = set()
"""In the program: the arguments that have a stand-in. While this is empty, no text counts as a stand-in."""
_MAY_HAVE_STAND_IN = "standIn"
"""An input that only a preview with stand-ins sets. The check keeps it if the inputs contain a stand-in."""
platforms: dict[str, str] = {}
"""In the program: the name of each KafkaPlatform, by the prefix of its resources' logical names."""
_STACK, _PLATFORM = "stackName", "platformName"
"""Inputs that every check removes. The SDK does not tell a provider a resource's stack or platform."""
entry_files: dict[str, str] = {}
"""The included file of each catalogue entry: in the program, and after a check in the providers' process."""
_ENTRY_FILES = "entryFiles"
"""An input that every check removes, so that an entry can move to another file without a change."""
_run: dict[str, str] = {}
"""In the providers' process, which serves one run: the stack's name, once any resource was checked."""
_platform_of: dict[str, str] = {}
"""In the providers' process: the platforms' names by their clusters' ids."""
_last_reasons: dict[str, str] = {}
_shown: set[str] = set()
_LONGEST_REASON = 140
_PICKLE_PROTOCOL = 4
"""The default up to Python 3.13. Existing states have their providers pickled with it."""


class Refusal(MessagingError):
    """An operation cannot be done; the message is for the person who runs `pulumi`."""


# Python prints an exception from `builtins` without the module's name.
Refusal.__module__ = "builtins"


def without_traceback[**P, R](method: Callable[P, R]) -> Callable[P, R]:
    """Report a MessagingError as its message alone; other exceptions keep their traceback.

    The SDK's server sends the formatted traceback of every exception. A provider can influence that only
    through the process-wide ``sys.tracebacklimit``.
    """

    @functools.wraps(method)
    def call(*args: P.args, **kwargs: P.kwargs) -> R:
        sys.__dict__.pop("tracebacklimit", None)
        try:
            return method(*args, **kwargs)
        except MessagingError as error:
            sys.tracebacklimit = 0
            ids = [props.get("clusterId") for props in args if isinstance(props, dict)]
            raise Refusal(_completed(str(error), _platform_of.get(str(ids and ids[-1]), ""))) from None

    return call


class EmptyProvider(dynamic.ResourceProvider):
    """A provider without instance state, so that its pickled form never changes.

    By default, create and update both call :meth:`apply`, nothing is replaced, and delete does nothing.
    A subclass narrows ``olds`` and ``news`` to its own type, as those of
    :mod:`messaging.components.dynamic.inputs`.
    """

    serialize_as_secret_always = False

    id_format: ClassVar[str] = "{container}"
    """Format of the resource's id, filled from its inputs."""
    ignored_inputs: ClassVar[Collection[str]] = ()
    """Inputs whose change causes no update."""
    check_only: ClassVar[Collection[str]] = ()
    """Inputs that only the check needs; they are not stored in the state."""
    names_entries: ClassVar[bool] = False
    """Whether its messages say in which file to change an entry of the catalogue."""

    def resource_id(self, props: Any) -> str:
        """Return the resource's id."""
        return self.id_format.format_map(props)

    def check_inputs(self, olds: Any, news: Any) -> Iterable[str] | None:
        """Return the reasons to refuse ``news``, and fill in inputs that depend on what is deployed."""

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> dynamic.CheckResult:
        """Report all refusals at once, in a preview too. Inputs with a stand-in are not checked."""
        if stack := news.pop(_STACK, ""):
            _run[_STACK] = stack
        if (platform := news.pop(_PLATFORM, "")) and "clusterId" in news:
            _platform_of[str(news["clusterId"])] = platform
        entry_files.update(news.pop(_ENTRY_FILES, {}))
        if news.pop(IN_STATE, False) and not _olds:
            return dynamic.CheckResult(news, [dynamic.CheckFailure("", _WITHOUT_OLDS)])
        if news.pop(_MAY_HAVE_STAND_IN, False) and has_stand_in(news):
            news[_MAY_HAVE_STAND_IN] = True
        reasons = None if _MAY_HAVE_STAND_IN in news else self.check_inputs(_olds, news)
        failures = [dynamic.CheckFailure("", _completed(reason, platform)) for reason in reasons or ()]
        return dynamic.CheckResult({key: news[key] for key in news if key not in self.check_only}, failures)

    def apply(self, olds: Any, news: Any) -> dict[str, Any] | None:
        """Do the work of a create or an update, and return the computed outputs."""

    def changed(self, olds: Any, news: Any) -> bool:
        """Whether an input has changed; an unknown one counts as changed."""
        # The SDK keeps the pickled provider among a resource's properties.
        return any(olds.get(key) != news[key] for key in news.keys() - {"__provider", *self.ignored_inputs})

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> dynamic.DiffResult:
        """Treat every change as an update."""
        return dynamic.DiffResult(
            changes=_MAY_HAVE_STAND_IN in _news or self.changed(_olds, _news), replaces=[]
        )

    def read(self, id_: str, props: dict[str, Any]) -> dynamic.ReadResult:
        """Note that this run refreshes the state, and find no change."""
        refreshing.note()
        return dynamic.ReadResult(id_, props)

    @without_traceback
    def create(self, props: dict[str, Any]) -> dynamic.CreateResult:
        """Apply the inputs."""
        return dynamic.CreateResult(self.resource_id(props), props | (self.apply({}, props) or {}))

    @without_traceback
    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> dynamic.UpdateResult:
        """Apply the new inputs."""
        return dynamic.UpdateResult(_news | (self.apply(_olds, _news) or {}))


class DynamicResource(dynamic.Resource):
    """A resource whose outputs are its inputs and what its provider computes."""

    provider: ClassVar[type[EmptyProvider]]
    computed: ClassVar[Sequence[str]] = ()
    """Outputs that the provider computes for other resources. The last one is a secret."""

    def __init_subclass__(cls, provider: type[EmptyProvider]) -> None:
        # This module and name form the resource's type in existing states.
        super().__init_subclass__(module="messaging", name=cls.__name__)
        cls.provider = provider

    def __init__(self, name: str, inputs: Mapping[str, Any], opts: pulumi.ResourceOptions) -> None:
        if self.computed:
            secret = pulumi.ResourceOptions(additional_secret_outputs=[self.computed[-1]])
            opts = pulumi.ResourceOptions.merge(opts, secret)
        inputs = {**inputs, _STACK: pulumi.get_stack()}
        if prefixes := [prefix for prefix in platforms if name.startswith(prefix)]:
            inputs = {**inputs, _PLATFORM: platforms[max(prefixes, key=len)]}
        if entry_files and self.provider.names_entries:
            inputs = {**inputs, _ENTRY_FILES: dict(entry_files)}
        if stand_ins and pulumi.runtime.is_dry_run():
            inputs = {**inputs, _MAY_HAVE_STAND_IN: True}
        # The SDK stores the provider in Python's default protocol, which would differ between operators.
        default, pickle.DEFAULT_PROTOCOL = pickle.DEFAULT_PROTOCOL, _PICKLE_PROTOCOL  # type: ignore[misc]
        try:
            super().__init__(self.provider(), name, {**inputs, **dict.fromkeys(self.computed)}, opts)
        finally:
            pickle.DEFAULT_PROTOCOL = default  # type: ignore[misc]


def has_stand_in(value: object) -> bool:
    """Whether any text in a value contains a stand-in. No connection or login may use such a value."""
    if isinstance(value, Mapping):
        value = list(value.values())
    if isinstance(value, list | tuple):
        return any(map(has_stand_in, value))
    return isinstance(value, str) and (STAND_IN_TEXT in value or STAND_IN_NETWORK in value)


def addresses(props: Mapping[str, Any]) -> dict[int, Address]:
    """Return the addresses of the brokers in a resource's ``nodes``, by id; numbers arrive as floats."""
    return {
        int(node["id"]): Address(
            host=str(node["host"]), port=int(node["port"]), login=Login.of(node.get("login"))
        )
        for node in props["nodes"]
        if node.get("broker", True)
    }


def stack_name() -> str:
    """Return the name of the run's stack; empty in a run without a program, such as a refresh."""
    return _run.get(_STACK, "")


def _completed(message: str, platform: str) -> str:
    return with_stack(for_any_program(with_entry_files(message, entry_files)), stack_name(), platform)


def notify_waiting(what: str, seconds: float, reason: str) -> None:
    """Show what a provider is waiting for and why, unless the reason is the same as the last time."""
    if _last_reasons.get(what) != reason:
        _last_reasons[what] = reason
        short = textwrap.shorten(reason, _LONGEST_REASON, placeholder=" ...")
        show_status(f"waiting {what} ({seconds:.0f} s): {short}")


def show_status(message: str) -> None:
    """Show a line while the run lasts. Pulumi does not repeat it under "Diagnostics"."""
    if not _log(engine_pb2.LogRequest(severity=engine_pb2.INFO, message=message, ephemeral=True)):
        notify(message)


def warn_once(message: str) -> None:
    """Show one of Pulumi's warnings, unless this run has shown it."""
    message = _completed(message, "")
    if message not in _shown:
        _shown.add(message)
        if not _log(engine_pb2.LogRequest(severity=engine_pb2.WARNING, message=message)):
            notify_verbatim(f"warning: {message}")


def _log(request: engine_pb2.LogRequest) -> bool:
    """Send a message to Pulumi's engine, and return whether it has arrived."""
    if engine := refreshing.engine_address():
        direct = [("grpc.enable_http_proxy", 0)]
        with suppress(grpc.RpcError), grpc.insecure_channel(engine, direct) as channel:
            engine_pb2_grpc.EngineStub(channel).Log(request, timeout=5)
            return True
    return False


def notify_once(message: str) -> None:
    """Show a line unless this run has shown it: with ``--refresh``, Pulumi compares each resource twice."""
    if message not in _shown:
        _shown.add(message)
        notify(message)


def notify(message: str) -> None:
    """Show a line to the user: Pulumi forwards what a provider's process prints."""
    notify_verbatim(with_stack(with_entry_files(message, entry_files), stack_name()))


def notify_verbatim(message: str) -> None:
    """Show a line without completing its commands, because it quotes a user's own sentence."""
    sys.stdout.write(message + "\n")
    sys.stdout.flush()
