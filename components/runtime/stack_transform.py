"""StackTransform: shows each resource of a run to a judge, after all transforms of the program.

The engine calls it for every registration, also from a task or a remote component. It has a server of its
own, because the SDK's way does not fit: that waits for all pending resources, needs a free event loop,
rebuilds every resource's values, and drops options that it does not know.
"""

import contextvars
import threading
import weakref
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NoReturn
from uuid import uuid4

import grpc
import pulumi
from pulumi.runtime import settings
from pulumi.runtime.proto import callback_pb2, callback_pb2_grpc, resource_pb2

from messaging.cluster.findings import with_stack
from messaging.components.runtime import monitor, program_end, sdk
from messaging.components.runtime.monitor import Send, Step
from messaging.components.runtime.registration import Registration
from messaging.conventions.urns import Urn
from messaging.errors import MessagingError

_MOST_THREADS = 4096
"""A judge may wait for other resources, so none must queue behind it. Threads start only when needed."""
_GRACE_SECONDS = 1
_ANY_SIZE = [("grpc.max_receive_message_length", -1), ("grpc.max_send_message_length", -1)]
_TRANSFORM_TOO_LATE = (
    "a transform for the whole stack is registered while another task declares resources, so nobody can tell "
    "which of them it changes. Register it before the first platform and the first Kafka resource"
)


class DeclinedError(Exception):
    """Fails one registration before the engine has acted on it. The run goes on."""


class StackTransform:
    """The one stack transform of a run."""

    def __init__(self, judge: Callable[[Registration], None], finish: Callable[[], None]) -> None:
        """Both functions refuse a run with a ``MessagingError``, and are called from other threads.

        ``finish`` runs after the last registration, and before the engine deletes anything.
        """
        self._judge = judge
        self._finish = finish
        self._stack = pulumi.get_stack()
        self._project = pulumi.get_project()
        self._context = contextvars.copy_context()
        self._is_inline = sdk.is_inline()
        self._monitor: Any = settings.get_monitor()
        self._lock = threading.Lock()
        self._refusal = ""
        self._in_flight: dict[Urn, Any] = {}
        self._repeated: dict[Urn, Registration] = {}
        self._token = ""
        self.failed: list[Urn] = []
        """The program's resources that have failed, if ``--continue-on-error`` lets the run go on."""
        self.left_out: list[Urn] = []
        """The new resources that the engine has not created, as with ``--exclude``."""

    def start(self) -> None:
        """Registers the transform. It sees all resources that the engine has not got yet."""
        self._server = grpc.server(ThreadPoolExecutor(_MOST_THREADS), options=_ANY_SIZE)
        callback_pb2_grpc.add_CallbacksServicer_to_server(_Servicer(self._answer), self._server)
        self._address = f"127.0.0.1:{self._server.add_insecure_port('127.0.0.1:0')}"
        self._server.start()
        self._register_last(self._monitor.RegisterStackTransform)
        monitor.wrap(
            Step.STACK_TRANSFORM,
            RegisterResource=self._send_resource,
            RegisterStackTransform=self._send_transform,
            SignalAndWaitForShutdown=self._send_shutdown,
        )
        # After `sys.exit(0)` the SDK signals no shutdown, and Pulumi deletes once the process has ended.
        program_end.after_exit(self._finish_or_stop)

    def urn_of(self, request: Any) -> Urn:
        """Returns the URN that a request asks for."""
        return Urn.of(self._stack, self._project, request.type, request.name, request.parent)

    def repeat(self, resource: Registration) -> None:
        """Registers a resource with exactly these values and options. No transform or judge changes them."""
        request = resource_pb2.RegisterResourceRequest(
            type=resource.urn.type,
            name=resource.urn.name,
            parent=resource.parent,
            custom=True,
            provider=resource.options.provider,
            dependencies=resource.options.depends_on,
            acceptSecrets=True,
            supportsResultReporting=True,
        )
        request.object.update(resource.values)
        self._repeated[resource.urn] = resource
        self._monitor.RegisterResource(request)

    def stop(self, reason: str) -> NoReturn:
        """Ends the run. If several threads refuse, the first one's reason counts."""
        with self._lock:
            self._refusal = self._refusal or with_stack(reason, self._stack)
            if self._is_inline:  # its process lives on. Without the server, the engine fails each resource
                self._server.stop(_GRACE_SECONDS)
            sdk.stop(self._refusal, inline=self._is_inline)

    def _register_last(self, send: Send) -> None:
        """The engine cannot reorder or remove stack transforms. So only the newest token is judged."""
        self._token = uuid4().hex
        callback = callback_pb2.Callback(target=self._address, token=self._token)
        if hasattr(callback, "accepts_byte_string"):  # or the engine fails a resource with binary inputs
            callback.accepts_byte_string = True
        send(callback)

    def _send_transform(self, send: Send, request: Any) -> Any:
        """Follows a later transform of the program. The SDK has waited for all earlier resources."""
        with self._lock:
            if self._in_flight:
                raise pulumi.RunError(_TRANSFORM_TOO_LATE)
            response = send(request)
            self._register_last(send)
            return response

    def _send_resource(self, send: Send, request: Any) -> Any:
        urn = self.urn_of(request)
        with self._lock:
            self._in_flight[urn] = request
        try:
            response = send(request)
        except grpc.RpcError:
            if self._refusal:  # only an inline program is still running
                self.stop(self._refusal)
            raise
        finally:
            self._in_flight.pop(urn, None)
        if response.result:
            self.failed.append(urn)
        elif getattr(response, "unknown", False):
            self.left_out.append(urn)
        return response

    def _send_shutdown(self, send: Send, request: Any) -> Any:
        self._finish_or_stop()
        return send(request)

    def _finish_or_stop(self) -> None:
        if self._refusal:
            self.stop(self._refusal)
        try:
            self._finish()
        except MessagingError as error:
            self.stop(str(error))
        self._server.stop(_GRACE_SECONDS)

    def _answer(self, call: Any) -> bytes:
        """Returns a ``TransformResponse``. Whatever it leaves out stays as it is."""
        response = resource_pb2.TransformResponse()
        if call.token == self._token:
            request = resource_pb2.TransformRequest.FromString(call.request)
            self._context.copy().run(self._transform, request, response)
        return bytes(response.SerializeToString())

    def _transform(self, request: Any, response: Any) -> None:
        if self._refusal:
            self.stop(self._refusal)
        urn = self.urn_of(request)
        if repeated := self._repeated.get(urn):
            response.properties.CopyFrom(repeated.properties)
            response.options.CopyFrom(repeated.options)
            return
        resource = Registration(
            urn=urn,
            parent=Urn(request.parent),
            properties=request.properties,
            options=type(request.options)(),
            sent=self._in_flight.get(urn),
        )
        resource.options.CopyFrom(request.options)
        try:
            self._judge(resource)
        except MessagingError as error:
            self.stop(str(error))
        if resource.options != request.options:
            response.options.SetInParent()
            response.options.CopyFrom(resource.options)


class _Servicer(callback_pb2_grpc.CallbacksServicer):
    def __init__(self, answer: Callable[[Any], bytes]) -> None:
        # A weak reference lets the server of a failed inline program end with that program's other objects.
        self._answer = weakref.WeakMethod(answer)

    def Invoke(self, request: Any, context: Any) -> Any:  # noqa: N802 - the protocol's name
        if (answer := self._answer()) is None:
            return context.abort(grpc.StatusCode.UNAVAILABLE, "the program has ended")
        try:
            return callback_pb2.CallbackInvokeResponse(response=answer(request))
        except (DeclinedError, pulumi.RunError) as error:
            reason = str(error)
        return context.abort(grpc.StatusCode.FAILED_PRECONDITION, reason)
