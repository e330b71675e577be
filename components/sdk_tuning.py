"""Takes work out of Pulumi's Python SDK that no stack needs, and that grows with the number of resources.

The SDK has no settings for any of it, so this module uses its private names. Its version is pinned, and the
tests of this module fail when a newer one behaves differently.
"""

import asyncio
import sys
from pathlib import Path

import pulumi
from pulumi.runtime import resource, settings
from pulumi.runtime.proto import source_pb2

_SDK = f"{Path(pulumi.__file__).parent}"
"""Also the beginning of the folders of its packages, such as ``pulumi_kafka``."""


def tune() -> None:
    """Call it before the first resource is declared."""
    # The SDK waits for an answer to each of its messages for `--debug`, several for each resource.
    pulumi.log.debug = lambda *_, **__: None
    resource._get_stack_trace = _declaring_line  # noqa: SLF001
    # After the program, the SDK waits for pending calls, and then for outputs. No registration has begun by
    # then, so it finds no call, and looks at all outputs again whenever one of them resolves: the time is
    # quadratic. With one pending call it lets the registrations begin, and waits for those.
    settings._get_rpc_manager().rpcs.append(asyncio.ensure_future(asyncio.sleep(0)))  # noqa: SLF001


def _declaring_line() -> source_pb2.StackTrace:
    """The line that declares a resource, instead of the whole call stack.

    Call stacks would be two fifths of a state, which Pulumi writes twice for each resource that it changes.
    """
    frame = sys._getframe(1)  # noqa: SLF001
    while frame.f_back and frame.f_code.co_filename.startswith(_SDK):
        frame = frame.f_back
    position = source_pb2.SourcePosition(
        uri=Path(frame.f_code.co_filename).absolute().as_uri(), line=frame.f_lineno
    )
    return source_pb2.StackTrace(frames=[source_pb2.StackFrame(pc=position)])
