"""Checks a stack against its project's policy pack when the Pulumi CLI has not loaded that pack.

The program then acts like Pulumi's engine: it starts the pack, configures it with the environment's
levels, and shows it each resource before the engine gets it, and the whole stack at the end. So the rules,
exceptions and a project's own policies are the same with every CLI.
"""

import os
import subprocess
import sys
import weakref
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

import grpc
import pulumi
from google.protobuf import empty_pb2, json_format
from pulumi.runtime.proto import analyzer_pb2, analyzer_pb2_grpc

import messaging
from messaging.components.runtime import sdk
from messaging.components.runtime.platform_addresses import Brokers, brokers_of
from messaging.components.runtime.policy_judge import Pack, PolicyJudge
from messaging.config.settings import Settings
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


def enforce(judge: PolicyJudge, project: Path, stack: Settings) -> None:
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
    judge.use(_configured(folder, stack.environment, "policies", is_own=True))
    judge.add_platform("", brokers_of(stack))


def enforce_platform(judge: PolicyJudge, name: str, environment: str, brokers: Brokers) -> None:
    """Lets mandatory policies stop a run for a production platform in a user's own program.

    Call it before the component is registered. Only that platform, its streams, the containers on its
    provider and the topics on its ``brokers`` are checked, so a development platform fits beside it.
    """
    if environment == "dev" or sdk.is_mocked():
        return
    # An inline program has its caller's variables, not the stack's.
    if os.environ.get("PULUMI_CONFIG_PASSPHRASE") == "" and not sdk.is_inline():
        pulumi.log.warn(
            f"{name} is a production platform, but the stack's passphrase is empty: anyone with the state "
            "can read its secrets. Choose one: `pulumi stack change-secrets-provider passphrase`"
        )
    if not judge.has_pack:
        project = state_file.find_project().resolve()
        folder = _pack_for(project)
        if _is_loaded(folder, environment):
            return
        # The packaged pack does not name the program's virtual environment, so only the program can start it.
        judge.use(_configured(folder, environment, str(folder), is_own=folder.parent == project))
    judge.add_platform(name, brokers)


def _is_loaded(folder: Path, environment: str) -> bool:
    """Whether the CLI has loaded this pack with this environment's levels, and not with another's."""
    loaded = [Path(os.environ.get(variable, "")).resolve() for variable in (_LOADED, f"{_LOADED}_CONFIG")]
    return loaded == [folder.resolve(), (folder / f"{environment}.json").resolve()]


def _pack_for(project: Path) -> Path:
    """Returns the project's copy of our policy pack, or else the one in this checkout or package."""
    with suppress(OSError, ValueError):
        if "guardrails" in read_text(project / "policies" / "__main__.py"):
            return (project / "policies").resolve()
    in_checkout = messaging.DATA / "policies"
    return in_checkout if in_checkout.is_dir() else messaging.DATA / "project" / "policies"


def _configured(folder: Path, environment: str, shown: str, *, is_own: bool) -> Pack:
    """Starts a pack with an environment's levels. ``is_own`` says whether Pulumi's CLI can load it, too."""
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
    return Pack(client=pack, advice=f"`{command}` shows more" if is_own else _COPY_THE_PACK)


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
