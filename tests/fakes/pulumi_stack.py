"""A stack in memory: Pulumi's state from run to run, and the objects that its runs leave in Kafka.

As in Pulumi, a resource passes all transforms, and is found by its URN, an alias or its parent's. A topic is
deleted before its replacement, and all else last. No provider's check runs, as with `--target`.
`tests/system/deploy/test_refactoring.py` has the real engine.
"""

import asyncio
import copy
import gc
import threading
from contextlib import ExitStack
from itertools import count

import grpc
import pulumi
import pytest
from google.protobuf import json_format
from pulumi.runtime import mocks, settings, stack
from pulumi.runtime.proto import callback_pb2, callback_pb2_grpc, resource_pb2

from messaging.components import judges
from messaging.components.runtime import deployed, sdk
from tests.fakes.pulumi_engine import STACK_TYPE, PulumiEngine

_CONTENT = {
    "Topic": ("name",),
    "Subject": ("subject",),
    "Quota": ("entityName",),
    "UserScramCredential": ("username",),
    "Acl": (
        "aclPrincipal",
        "aclOperation",
        "aclResourceType",
        "aclResourceName",
        "resourcePatternTypeFilter",
    ),
    "Bucket": ("name",),
    "Volume": ("name",),
    "Container": ("name",),
}
_GENERATED = {"Authority": "key", "Certificate": "key", "Password": "value"}
_OPTIONS = {
    "aliases": "aliases",
    "deleteBeforeReplace": "delete_before_replace",
    "deletedWith": "deleted_with",
    "dependencies": "depends_on",
    "ignoreChanges": "ignore_changes",
    "provider": "provider",
    "replaceOnChanges": "replace_on_changes",
    "retainOnDelete": "retain_on_delete",
}
"""The options that a transform sees here, by their names in a request."""


class PulumiStack:
    def __init__(self):
        self.name = "dev"
        self.state = {}
        self.objects = {}
        """Each object that exists, with a number that is new whenever it is created."""
        self.operations = []
        """What the last run created and deleted."""
        self.failing_reads = 0
        self.knows_providers = True
        self.remote_components = {}
        """By type: a function from a component's inputs to type, name and inputs of its children."""
        self._serials = count()

    def up(self, program, *, targets=None, is_preview=False):
        """Runs a program as the Automation API does, and returns what it has registered.

        `targets` are the URNs of the only custom resources that may change.
        """
        self.operations = []
        run = _Run(self, targets)
        records = copy.deepcopy(self.state) if self.knows_providers else {}
        with pytest.MonkeyPatch.context() as patch, run.channels, asyncio.Runner() as runner:
            patch.setattr(deployed, "is_mocked", lambda: False)
            patch.setattr(judges, "is_mocked", lambda: False)
            patch.setattr(deployed, "records", lambda: records)
            patch.setattr(sdk, "is_inline", lambda: True)
            patch.setattr(
                "messaging.components.container.limit_hooks", lambda *_: None
            )  # hooks need a server
            runner.get_loop().set_exception_handler(lambda *_: None)
            runner.run(self._run(run, program, is_preview=is_preview))
        for item in run.replaced:
            self.delete(item)
        for urn in run.olds.keys() - run.found:
            if run.is_target(urn):
                self.delete(self.state.pop(urn))
        return run

    def preview(self, program):
        """Returns what an update would create and delete."""
        imagined = PulumiStack()
        imagined.state, imagined.objects = copy.deepcopy((self.state, self.objects))
        imagined.remote_components = self.remote_components
        imagined.up(program, is_preview=True)
        return imagined.operations

    async def _run(self, run, program, *, is_preview):
        mocks.set_mocks(run.mocks, project="shop", stack=self.name, preview=is_preview, monitor=run)
        await stack.wait_for_rpcs()
        settings.set_root_resource(None)
        try:
            await stack.run_in_stack(program)
        except SystemExit as end:
            if end.code:
                raise
        except pulumi.RunError:
            # A refusal fails every Output, and the SDK looks only at the first.
            await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()}, return_exceptions=True)
            for future in gc.get_objects():
                if issubclass(type(future), asyncio.Future) and future.done() and not future.cancelled():
                    future.exception()
            settings.SETTINGS.rpc_manager.clear()
            settings.SETTINGS.outputs.clear()
            raise

    def create(self, item):
        if content := item["content"]:
            assert content[0] not in {"Topic", "Container"} or content not in self.objects, (
                f"{content} exists"
            )
            self.objects.setdefault(content, next(self._serials))
            self.operations.append(("create", content))

    def delete(self, item):
        if item["content"] and not item["retained"]:
            self.objects.pop(item["content"], None)
            self.operations.append(("delete", item["content"]))

    def of_kind(self, kind):
        """The identifying values of all objects of a kind, such as `Topic`."""
        return {content[1:] for content in self.objects if content[0] == kind}


class _Run(PulumiEngine):
    def __init__(self, pulumi_stack, targets):
        super().__init__()
        self._stack = pulumi_stack
        self._targets = targets
        self._lock = threading.Lock()
        self._urns = {}
        """The former URN of each registered resource, or None."""
        self._transforms = {"": []}
        """The transforms for each resource's children; the stack's are at the empty URN."""
        self._stubs = {}
        self.channels = ExitStack()
        self.olds = dict(pulumi_stack.state)
        self.found = set()
        self.replaced = []

    def is_target(self, urn):
        return self._targets is None or urn in self._targets

    def make_urn(self, parent, type_, name):
        above = parent.split("::")[2] if parent else STACK_TYPE
        return f"urn:pulumi:dev::shop::{'' if above == STACK_TYPE else f'{above}$'}{type_}::{name}"

    def Invoke(self, request):  # noqa: N802 - the protocol's name
        response = resource_pb2.ResourceInvokeResponse()
        answer = getattr(response, "return")
        if request.tok.endswith(":getResource"):
            if request.args["urn"] in self._urns:
                answer["state"] = self._stack.state[request.args["urn"]]["outputs"]
        elif self._stack.failing_reads:
            self._stack.failing_reads -= 1
            response.failures.add(reason="the backend does not answer")
        else:
            listed = self.olds.items()
            answer["outputs"] = {urn: {key: item[key] for key in ("type", "outputs")} for urn, item in listed}
        return response

    def RegisterStackTransform(self, request):  # noqa: N802 - the protocol's name
        self._transforms[""].append(request)

    def RegisterResource(self, request):  # noqa: N802 - the protocol's name
        return self._register(request)

    def RegisterResourceOutputs(self, request):  # noqa: N802 - the protocol's name
        if request.urn in self._stack.state:
            self._stack.state[request.urn]["outputs"] = json_format.MessageToDict(request.outputs)

    def ReadResource(self, request):  # noqa: N802 - the protocol's name
        """Reads a topic, whose id is its name."""
        urn = self.make_urn(request.parent, request.type, request.name)
        item = {"type": request.type, "outputs": {"name": request.id}, "provider": request.provider}
        self._stack.state[urn] = item | {"content": None, "retained": False, "external": True}
        self.found.add(urn)
        return resource_pb2.ReadResourceResponse(urn=urn)

    def _register(self, sent):
        if sent.type == STACK_TYPE:
            return super().RegisterResource(sent)
        transforms = [*sent.transforms, *(self._transforms.get(sent.parent, ()) if sent.parent else ())]
        request = self._transformed(sent, [*transforms, *self._transforms[""]])
        response = super().RegisterResource(request)
        self._transforms[response.urn] = transforms
        with self._lock:
            self._record(request, response)
        if request.remote:
            self._construct(request, response.urn)
        return response

    def _construct(self, component, urn):
        """A remote component's children come from another process, so they pass nothing in the program."""
        children = self._stack.remote_components[component.type](deployed.plain(component.object))
        for type_, name, inputs in children:
            child = resource_pb2.RegisterResourceRequest(
                type=type_, name=name, parent=urn, custom=True, provider=component.providers["kafka"]
            )
            child.object.update(inputs)
            self._register(child)

    def _transformed(self, sent, transforms):
        options = resource_pb2.TransformResourceOptions(
            **{option: getattr(sent, field) for field, option in _OPTIONS.items()},
            **{"import": sent.importId},
        )
        shown = resource_pb2.TransformRequest(
            type=sent.type, name=sent.name, custom=sent.custom, parent=sent.parent
        )
        shown.properties.CopyFrom(sent.object)
        shown.options.CopyFrom(options)
        for transform in transforms:
            call = callback_pb2.CallbackInvokeRequest(
                token=transform.token, request=shown.SerializeToString()
            )
            answer = self._stub(transform.target).Invoke(call)
            result = resource_pb2.TransformResponse.FromString(answer.response)
            for part in ("properties", "options"):
                if result.HasField(part):
                    getattr(shown, part).CopyFrom(getattr(result, part))
        request = copy.deepcopy(sent)
        for field in (*_OPTIONS, "object"):
            request.ClearField(field)
        final = {field: getattr(shown.options, option) for field, option in _OPTIONS.items()}
        request.MergeFrom(resource_pb2.RegisterResourceRequest(object=shown.properties, **final))
        return request

    def _stub(self, address):
        with self._lock:
            if address not in self._stubs:
                channel = grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)])
                self._stubs[address] = callback_pb2_grpc.CallbacksStub(self.channels.enter_context(channel))
            return self._stubs[address]

    def _former(self, request, urn):
        aliases = (
            alias.urn
            or self.make_urn(
                "" if alias.spec.noParent else request.parent, request.type, alias.spec.name or request.name
            )
            for alias in request.aliases
        )
        inherited = self.make_urn(
            self._urns.get(request.parent) or request.parent, request.type, request.name
        )
        return next((old for old in (urn, *aliases, inherited) if old in self.olds), None)

    def _record(self, request, response):
        urn = response.urn
        former = self._former(request, urn)
        assert urn not in self._urns, f"two resources are {urn}"
        assert former not in self.found, f"two resources were {former}"
        # Pulumi saves the old children of a moved parent under that parent's new types.
        namesake = self.make_urn(self._urns.get(request.parent) or request.parent, request.type, request.name)
        assert namesake == former or namesake not in self.olds, f"the state would have {urn} twice"
        is_left_out = request.custom and not (self.is_target(urn) or self.is_target(former))
        if is_left_out and not former:
            response.id, response.unknown = "", True
            return
        self._urns[urn] = former
        old = self._stack.state.pop(former, None)
        if old:
            self.found.add(former)
            self._follow_provider(former, urn)
        if is_left_out:
            self._stack.state[urn] = old
            return
        self._stack.state[urn] = item = self._item(request, response, old)
        if old and old["content"] and old["content"] != item["content"]:
            if request.deleteBeforeReplace or request.type.endswith(":Topic"):
                self._stack.delete(old)
            else:
                self.replaced.append(old)
            old = None
        if not old:
            self._stack.create(item)

    def _follow_provider(self, former, urn):
        for item in self._stack.state.values():
            if item["provider"].startswith(f"{former}::"):
                item["provider"] = urn + item["provider"].removeprefix(former)

    def _item(self, request, response, old):
        kind = request.type.rpartition(":")[2]
        if old and (kind in _GENERATED or not request.custom):
            response.object.update(old["outputs"])
        values = deployed.plain(response.object)
        keys = (_GENERATED[kind],) if kind in _GENERATED else _CONTENT.get(kind)
        # The provider `foreign` leads to another cluster.
        kind = f"Foreign{kind}" if "::foreign::" in request.provider else kind
        return {
            "type": request.type,
            "outputs": json_format.MessageToDict(response.object),
            "content": keys and (kind, *(values.get(key) for key in keys)),
            "provider": request.provider,
            "retained": request.retainOnDelete,
        }
