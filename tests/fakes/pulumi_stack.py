"""A stack in memory: Pulumi's state from run to run, and the objects that its runs leave in Kafka.

As in Pulumi, a resource is found by its URN, an alias or its parent's, and the rest is deleted last.
No provider's check runs, as with `--target`. `tests/system/deploy/test_refactoring.py` has the real engine.
"""

import asyncio
import gc
import threading
from itertools import count

import pulumi
import pytest
from google.protobuf import json_format
from pulumi.runtime import mocks, settings, stack
from pulumi.runtime.proto import resource_pb2

from components.runtime import deployed, sdk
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
    "Volume": ("name",),
    "Container": ("name",),
}
_GENERATED = {"Authority": "key", "Certificate": "key", "Password": "value"}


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
        self._serials = count()

    def up(self, program):
        """Runs a program as the Automation API does, and returns what it has registered."""
        self.operations = []
        run = _Run(self)
        providers = {urn: item["provider"] for urn, item in self.state.items() if self.knows_providers}
        with pytest.MonkeyPatch.context() as patch, asyncio.Runner() as runner:
            patch.setattr(deployed, "is_mocked", lambda: False)
            patch.setattr(deployed, "providers", lambda _: providers)
            patch.setattr(sdk, "is_inline", lambda: True)
            patch.setattr("components.container.limit_hooks", lambda *_: None)  # hooks need a server
            runner.get_loop().set_exception_handler(lambda *_: None)
            runner.run(self._run(run, program))
        for item in run.replaced:
            self.delete(item)
        for urn in run.olds.keys() - run.found:
            self.delete(self.state.pop(urn))
        return run

    async def _run(self, run, program):
        mocks.set_mocks(run.mocks, project="shop", stack=self.name, preview=False, monitor=run)
        await stack.wait_for_rpcs()
        settings.set_root_resource(None)
        try:
            await stack.run_in_stack(program)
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
    def __init__(self, pulumi_stack):
        super().__init__()
        self._stack = pulumi_stack
        self._lock = threading.Lock()
        self._urns = {}
        """The former URN of each registered resource, or None."""
        self.olds = dict(pulumi_stack.state)
        self.found = set()
        self.replaced = []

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

    def RegisterResource(self, request):  # noqa: N802 - the protocol's name
        response = super().RegisterResource(request)
        if request.type != STACK_TYPE:
            with self._lock:
                self._record(request, response)
        return response

    def RegisterResourceOutputs(self, request):  # noqa: N802 - the protocol's name
        if request.urn in self._stack.state:
            self._stack.state[request.urn]["outputs"] = json_format.MessageToDict(request.outputs)

    def _record(self, request, response):
        urn = response.urn
        inherited = self.make_urn(
            self._urns.get(request.parent) or request.parent, request.type, request.name
        )
        tried = (urn, *(alias.urn for alias in request.aliases), inherited)
        former = next((old for old in tried if old in self.olds), None)
        assert urn not in self._urns, f"two resources are {urn}"
        assert former not in self.found, f"two resources were {former}"
        self._urns[urn] = former
        old = self._stack.state.pop(former, None)
        kind = request.type.rpartition(":")[2]
        if old and (kind in _GENERATED or not request.custom):
            response.object.update(old["outputs"])
        values = deployed.plain(response.object)
        keys = (_GENERATED[kind],) if kind in _GENERATED else _CONTENT.get(kind)
        # The provider `foreign` leads to another cluster.
        kind = f"Foreign{kind}" if "::foreign::" in request.provider else kind
        self._stack.state[urn] = item = {
            "type": request.type,
            "outputs": json_format.MessageToDict(response.object),
            "content": keys and (kind, *(values.get(key) for key in keys)),
            "provider": request.provider.rpartition("::")[0],
            "retained": request.retainOnDelete,
        }
        if old:
            self.found.add(former)
        if old and old["content"] and old["content"][1:] != item["content"][1:]:
            self.replaced.append(old)
            old = None
        if not old:
            self._stack.create(item)
