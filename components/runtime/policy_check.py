"""Checks a stack against its project's policy pack when the Pulumi CLI has not loaded that pack.

The program then acts like Pulumi's engine: it starts the pack, configures it with the environment's
levels, and shows it each resource before the engine gets it, and the whole stack at the end. So the rules,
exceptions and a project's own policies are the same with every CLI.
"""

import os
import subprocess
import sys
import threading
import weakref
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, NoReturn

import grpc
import pulumi
from google.protobuf import empty_pb2, json_format
from pulumi.runtime import settings
from pulumi.runtime.proto import analyzer_pb2, analyzer_pb2_grpc

import messaging
from components.runtime import sdk
from messaging.config.settings import Settings
from messaging.conventions import tokens
from messaging.stack import state_file
from messaging.texts.documents import load_json
from messaging.texts.text import read_text

_LOADED = "PULUMI_OPTION_POLICY_PACK"
"""The CLI's option as a variable, which the program inherits. The flag itself cannot be seen from here."""
_COPY_THE_PACK = "For exceptions and advisory policies, see docs/policies.md#in-a-program-of-your-own"
_LEVELS = {
    "advisory": analyzer_pb2.ADVISORY,
    "mandatory": analyzer_pb2.MANDATORY,
    "remediate": analyzer_pb2.MANDATORY,
    "disabled": analyzer_pb2.DISABLED,
}
_START = """\
import os, runpy, sys, threading
threading.Thread(target=lambda: (os.read(0, 1), os._exit(0)), daemon=True).start()
sys.path[0] = os.getcwd()
runpy.run_path("__main__.py", run_name="__main__")
"""
"""Runs a pack until its standard input closes, so that it ends with the program, however that ends."""


def enforce(project: Path, stack: Settings) -> None:
    """Lets mandatory policies stop a run on production. Call it before the first resource is declared."""
    folder = project / "policies"
    if not stack.deployment.durable or sdk.is_mocked() or _is_loaded(folder, stack.environment):
        return
    if not (folder / "PulumiPolicy.yaml").is_file():
        pulumi.log.warn(
            f"no policies check this production stack: {folder} has no policy pack. Restore that folder, or "
            "load a pack of your own: `pulumi up --policy-pack FOLDER`"
        )
        return
    _install(folder, stack.environment, "policies")


def enforce_platform(name: str, environment: str) -> None:
    """Lets mandatory policies stop a run for a production platform in a user's own program.

    Call it before the component is registered. Only that platform, its streams and the containers on its
    provider are checked, so a development platform fits in the same program.
    """
    if environment == "dev" or sdk.is_mocked():
        return
    # An inline program has its caller's variables, not the stack's.
    if os.environ.get("PULUMI_CONFIG_PASSPHRASE") == "" and not sdk.is_inline():
        pulumi.log.warn(
            f"{name} is a production platform, but the stack's passphrase is empty: anyone with the state "
            "can read its secrets. Choose one: `pulumi stack change-secrets-provider passphrase`"
        )
    if not isinstance(settings.get_monitor(), _CheckingMonitor):
        folder = _pack_for(state_file.find_project())
        if _is_loaded(folder, environment):
            return
        _install(folder, environment, str(folder), platforms=set())
    monitor = settings.get_monitor()
    if isinstance(monitor, _CheckingMonitor) and monitor.platforms is not None:
        monitor.platforms.add(name)


def _is_loaded(folder: Path, environment: str) -> bool:
    """Whether the CLI has loaded this pack with this environment's levels, and not with another's."""
    loaded = [Path(os.environ.get(variable, "")).resolve() for variable in (_LOADED, f"{_LOADED}_CONFIG")]
    return loaded == [folder.resolve(), (folder / f"{environment}.json").resolve()]


def _pack_for(project: Path) -> Path:
    """Returns the project's copy of our policy pack, or else the one in this checkout or package."""
    with suppress(OSError, ValueError):
        if "guardrails" in read_text(project / "policies" / "__main__.py"):
            return (project / "policies").resolve()
    package = Path(messaging.__file__).resolve().parent
    is_installed = (package / "guardrails").is_dir()
    return package / "project" / "policies" if is_installed else package.parent / "policies"


def _install(folder: Path, environment: str, shown: str, platforms: set[str] | None = None) -> None:
    """Starts a pack with an environment's levels, and puts it between the program and Pulumi's engine."""
    pack = _start(folder)
    levels = folder / f"{environment}.json"
    try:
        entries = load_json(read_text(levels)) if levels.is_file() else {}
        configured = _configuration(pack.GetAnalyzerInfo(empty_pb2.Empty()), entries)
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
        raise pulumi.RunError(
            f"{levels} cannot be used: {error}. It must map names of policies to one of "
            f"{', '.join(_LEVELS)}, or to an object with enforcementLevel and thresholds"
        ) from None
    pack.Configure(configured)
    command = f"pulumi preview --policy-pack {shown} --policy-pack-config {shown}/{levels.name}"
    # The packaged pack does not name the program's virtual environment, so only the program can start it.
    is_own = platforms is None or folder.parent == state_file.find_project().resolve()
    advice = f"`{command}` shows more" if is_own else _COPY_THE_PACK
    sdk.replace_monitor(_CheckingMonitor(settings.get_monitor(), pack, advice, platforms))


def _start(folder: Path) -> Any:
    """Starts the pack, and returns its client."""
    process = subprocess.Popen(
        [sys.executable, "-u", "-c", _START], cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    port = process.stdout.readline().strip() if process.stdout else b""
    if not port.isdigit():
        raise pulumi.RunError(f"the policy pack in {folder} did not start: correct the error that it printed")
    options = [("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0)]
    channel = grpc.insecure_channel(f"127.0.0.1:{int(port)}", options)
    pack = analyzer_pb2_grpc.AnalyzerStub(channel)
    pack.end = weakref.finalize(pack, _end, process)  # type: ignore[attr-defined]
    return pack


def _end(process: subprocess.Popen[bytes]) -> None:
    """Ends a pack's process, which an inline program of the automation API would otherwise leave running."""
    with process:
        process.kill()


def _configuration(info: Any, entries: Mapping[str, Any]) -> Any:
    """Merges each policy's settings: the pack's defaults, then the file's ``all``, then its entry."""
    request = analyzer_pb2.ConfigureAnalyzerRequest()
    for policy in info.policies:
        schema = json_format.MessageToDict(policy.configSchema.properties)
        values = {name: rule["default"] for name, rule in schema.items() if "default" in rule}
        level = policy.enforcementLevel
        if policy.name in info.initialConfig:
            level = info.initialConfig[policy.name].enforcementLevel
            values |= json_format.MessageToDict(info.initialConfig[policy.name].properties)
        for entry in (entries.get("all", {}), entries.get(policy.name, {})):
            values |= {"enforcementLevel": entry} if isinstance(entry, str) else entry
        if "enforcementLevel" in values:
            level = _LEVELS[values.pop("enforcementLevel")]
        request.policyConfig[policy.name].enforcementLevel = level
        request.policyConfig[policy.name].properties.update(values)
    return request


class _CheckingMonitor:
    """Wraps the connection to Pulumi's engine, and shows each resource to the policy pack first.

    A preview continues after a violation, to report all of them. An update stops before the resource.
    """

    def __init__(self, monitor: Any, pack: Any, advice: str, platforms: set[str] | None = None) -> None:
        self.platforms = platforms
        """The names of the platforms to check; None for the whole stack."""
        self._checked: set[str] = set()
        self._monitor = monitor
        self._pack = pack
        self._advice = advice
        self._is_preview = pulumi.runtime.is_dry_run()
        self._urn_start = f"urn:pulumi:{pulumi.get_stack()}::{pulumi.get_project()}::"
        self._is_inline = sdk.is_inline()
        self._ending = threading.Lock()
        self._ended_for = ""
        self._resources: list[Any] = []
        self._violations: dict[str, None] = {}

    def __getattr__(self, name: str) -> Any:
        return getattr(self._monitor, name)

    def RegisterResource(self, request: Any) -> Any:  # noqa: N802 - the protocol's name
        """Checks a resource, and passes it on."""
        if self._ended_for:
            self._end(self._ended_for)
        parent_type = request.parent.split("::")[2] if request.parent else ""
        types = request.type if parent_type in {"", tokens.STACK} else f"{parent_type}${request.type}"
        urn = f"{self._urn_start}{types}::{request.name}"
        provider = request.provider.rpartition("::")[0]
        is_platform = request.type in {tokens.KAFKA_PLATFORM, tokens.SHARED_PLATFORM}
        owners = {request.parent, request.deletedWith, provider}
        if request.type == tokens.STREAM_CHECK:
            # It has no provider, so its dependencies identify its platform. Only a team's check has none.
            teams = [known for known in [*self._checked] if f"{tokens.SHARED_PLATFORM}::" in known]
            owners.update(request.dependencies or teams)
        if (
            self.platforms is None
            or (is_platform and request.name in self.platforms)
            or not self._checked.isdisjoint(owners)
        ):
            self._checked.add(urn)
        elif request.type != tokens.EVENT_STREAM:  # only its topics tell which platform a stream is on
            return self._monitor.RegisterResource(request)
        resource = {
            "provider": {"urn": provider} if provider else None,
            "type": request.type,
            "name": request.name,
            "urn": urn,
            "properties": request.object,
            "options": {
                "protect": request.protect,
                "ignoreChanges": request.ignoreChanges,
                "deleteBeforeReplace": request.deleteBeforeReplace,
                "deleteBeforeReplaceDefined": request.deleteBeforeReplaceDefined,
                "additionalSecretOutputs": request.additionalSecretOutputs,
                "parent": request.parent,
            },
        }
        self._analyze(self._pack.Analyze, analyzer_pb2.AnalyzeRequest(**resource), request.name)
        response = self._monitor.RegisterResource(request)
        if request.type in (tokens.EXISTING_IDENTITY, tokens.STREAM_CHECK) and response.object.fields:
            # Its provider adds the cluster's settings to the inputs. It changes nothing in the cluster.
            resource["properties"] = response.object
            self._analyze(self._pack.Analyze, analyzer_pb2.AnalyzeRequest(**resource), request.name)
        sources = {key: value.urns for key, value in request.propertyDependencies.items()}
        links = {"parent": request.parent, "dependencies": request.dependencies}
        self._resources.append(resource | links | {"propertyDependencies": sources})
        return response

    def SignalAndWaitForShutdown(self, request: Any) -> Any:  # noqa: N802 - the protocol's name
        """Checks the whole stack, before Pulumi's engine deletes what is no longer declared."""
        whole = analyzer_pb2.AnalyzeStackRequest(resources=self._checked_resources())
        self._analyze(self._pack.AnalyzeStack, whole, "the stack")
        self._stop_if_violated()
        self._pack.end()
        return self._monitor.SignalAndWaitForShutdown(request)

    def _checked_resources(self) -> list[Any]:
        """Returns the checked resources and their streams.

        Links to other resources are removed, because the pack follows every link.
        """
        parents = {resource["parent"] for resource in self._resources if resource["urn"] in self._checked}
        resources = [item for item in self._resources if item["urn"] in self._checked | parents]
        urns = {resource["urn"] for resource in resources}
        return [
            resource
            | {
                "parent": resource["parent"] if resource["parent"] in urns else "",
                "dependencies": [urn for urn in resource["dependencies"] if urn in urns],
                "propertyDependencies": {
                    key: analyzer_pb2.AnalyzerPropertyDependencies(urns=urns.intersection(sources))
                    for key, sources in resource["propertyDependencies"].items()
                },
            }
            for resource in resources
        ]

    def _analyze(self, method: Any, request: Any, name: str) -> None:
        try:
            self._violations |= dict.fromkeys(_mandatory(method(request).diagnostics, name))
        except grpc.RpcError as error:
            self._end(f"the policy pack failed on {name}: {error.details()}. {self._advice}")
        if not self._is_preview:
            self._stop_if_violated()

    def _stop_if_violated(self) -> None:
        if self._violations:
            self._end("\n".join(["mandatory policies are violated:", *self._violations, f"{self._advice}."]))

    def _end(self, reason: str) -> NoReturn:
        with self._ending:  # if several threads fail, the first one's reason counts
            self._ended_for = self._ended_for or reason
            self._pack.end()
            sdk.stop(self._ended_for, inline=self._is_inline)


def _mandatory(diagnostics: Iterable[Any], name: str) -> Iterable[str]:
    for violation in diagnostics:
        if violation.enforcementLevel == analyzer_pb2.MANDATORY:
            text = violation.message.replace("\n", " ")
            yield f"  {violation.policyName} ({violation.urn.rpartition('::')[2] or name}): {text}"
