"""What all dynamic providers share: progress that reaches the user, refusals without a traceback, patience.

A provider's class is in the state by module and name, and its instances are empty: moving or renaming one
breaks the refresh and the removal of what it made.
"""

import atexit
import functools
import gc
import pickle
import sys
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import Any, ClassVar, ParamSpec, TypeVar

import pulumi
from pulumi import dynamic

from messaging.errors import MessagingError
from messaging.kafka.protocol import Address
from messaging.security.credentials import Login

# To collect what the operating system is about to take back is most of what the end of a program, and of the
# process that serves these providers, would take; and the engine waits for both.
atexit.register(gc.freeze)

PREVIEWING = "previewing"
"""An input that tells a check whether it is for a preview. It is not kept."""
FROM_SITE = "fromSite"
"""An input that tells a check what a production stack leaves to this machine. It is not kept."""
_PICKLE_PROTOCOL = 4
"""The default up to Python 3.13, which the states have."""

P = ParamSpec("P")
R = TypeVar("R")


class Refusal(MessagingError):
    """An operation cannot be done; the message is for the person who runs `pulumi`."""


# Python shows an exception of this module without the module's name.
Refusal.__module__ = "builtins"


def without_traceback(method: Callable[P, R]) -> Callable[P, R]:
    """Lets what a person can mend reach the user without a traceback.

    The SDK's server answers every exception with its formatted traceback, and the limit of its length,
    which is the whole process's, is the only say that a provider has in it. Every other exception keeps
    its traceback.
    """

    @functools.wraps(method)
    def call(*args: P.args, **kwargs: P.kwargs) -> R:
        sys.__dict__.pop("tracebacklimit", None)
        try:
            return method(*args, **kwargs)
        except MessagingError as error:
            sys.tracebacklimit = 0
            raise Refusal(str(error)) from None

    return call


class EmptyProvider(dynamic.ResourceProvider):
    """A provider without any state of its own, so that what is stored of it never changes.

    Unless it says otherwise, it does the same when its resource is made and at each change, never replaces
    it, and has nothing to remove.
    """

    serialize_as_secret_always = False

    called: ClassVar[str] = "{container}"
    """Its resource's id, made of inputs."""
    ignoring: ClassVar[Collection[str]] = ()

    def named(self, props: Mapping[str, Any]) -> str:
        """Its resource's id."""
        return self.called.format_map(props)

    def faults(self, olds: dict[str, Any], news: dict[str, Any]) -> Iterable[str] | None:
        """Why new inputs are refused, in previews already; the state keeps them as this leaves them."""

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> dynamic.CheckResult:
        """Refuses all at once."""
        return dynamic.CheckResult(
            news, [dynamic.CheckFailure("", fault) for fault in self.faults(_olds, news) or ()]
        )

    def do(self, olds: dict[str, Any], news: dict[str, Any]) -> dict[str, Any] | None:
        """What it is for; nothing for one that only remembers. Returns outputs that are no inputs."""

    def changed(self, olds: dict[str, Any], news: dict[str, Any]) -> bool:
        """Whether any input is other than before; one that is not known yet is."""
        # The SDK keeps the pickled provider among a resource's properties.
        return any(olds.get(key) != news[key] for key in news.keys() - {"__provider", *self.ignoring})

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> dynamic.DiffResult:
        """Whatever changes is an update."""
        return dynamic.DiffResult(changes=self.changed(_olds, _news), replaces=[])

    @without_traceback
    def create(self, props: dict[str, Any]) -> dynamic.CreateResult:
        """Does it."""
        return dynamic.CreateResult(self.named(props), props | (self.do({}, props) or {}))

    @without_traceback
    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> dynamic.UpdateResult:
        """Does it again."""
        return dynamic.UpdateResult(_news | (self.do(_olds, _news) or {}))


class DynamicResource(dynamic.Resource):
    """A resource that is its inputs, and what its provider makes of them."""

    provider: ClassVar[type[EmptyProvider]]
    made: ClassVar[Sequence[str]] = ()
    """Outputs that are no inputs, and that others read. The last one is a secret."""

    def __init_subclass__(cls, provider: type[EmptyProvider]) -> None:
        # States know it by this name.
        super().__init_subclass__(module="messaging", name=cls.__name__)
        cls.provider = provider

    def __init__(self, name: str, inputs: Mapping[str, Any], opts: pulumi.ResourceOptions) -> None:
        if self.made:
            kept = pulumi.ResourceOptions(additional_secret_outputs=[self.made[-1]])
            opts = pulumi.ResourceOptions.merge(opts, kept)
        # The SDK stores the provider in Python's default protocol, which would differ between operators.
        default, pickle.DEFAULT_PROTOCOL = pickle.DEFAULT_PROTOCOL, _PICKLE_PROTOCOL  # type: ignore[misc]
        try:
            super().__init__(self.provider(), name, {**inputs, **dict.fromkeys(self.made)}, opts)
        finally:
            pickle.DEFAULT_PROTOCOL = default  # type: ignore[misc]


class Wait:
    """Time that goes by until something is there, and what the user hears of it."""

    def __init__(self, between: float) -> None:
        """Begins now; a wait that ends before so many seconds is not worth a word."""
        self._began = time.monotonic()
        self._next = self._between = between

    @property
    def seconds(self) -> float:
        """How long it has been."""
        return time.monotonic() - self._began

    def go_on(self, pause: float, what: str = "", why: str = "") -> None:
        """Pauses, after a word about what is waited for and why, if one is due."""
        waited = self.seconds
        if what and waited >= self._next:
            tell(f"{what} ({waited:.0f} s): {why}")
            self._next = waited + self._between
        time.sleep(pause)


def addresses(props: Mapping[str, Any]) -> dict[int, Address]:
    """Where the brokers among a resource's ``nodes`` are, by their ids; numbers arrive as floats."""
    return {
        int(node["id"]): Address(
            host=str(node["host"]), port=int(node["port"]), login=Login.of(node.get("login"))
        )
        for node in props["nodes"]
        if node.get("broker", True)
    }


def tell(message: str) -> None:
    """Shows a line to the user: Pulumi passes on what a provider's process prints."""
    sys.stdout.write(message + "\n")
    sys.stdout.flush()
