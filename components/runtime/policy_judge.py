"""PolicyJudge: shows the resources of production platforms to a policy pack, as Pulumi's engine would."""

import threading
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, NoReturn

import grpc
import pulumi
from google.protobuf import struct_pb2
from pulumi.runtime.proto import analyzer_pb2

from messaging.components.runtime import deployed
from messaging.components.runtime.own_providers import OwnProviders
from messaging.components.runtime.platform_addresses import Brokers
from messaging.components.runtime.registration import Placed, Registration
from messaging.components.runtime.topic_policies import JudgedTopic, Values, Verdict
from messaging.conventions import tokens
from messaging.conventions.urns import Urn

_WHOLE_STACK = ""
"""The name of the platform that is the project's own program."""
_PLATFORMS = (tokens.KAFKA_PLATFORM, tokens.SHARED_PLATFORM)
_CHECKS = (tokens.EXISTING_IDENTITY, tokens.STREAM_CHECK)
"""Their providers add the cluster's settings to their inputs, and change nothing in the cluster."""
_EXCEPTIONS = "exceptions-in-force"
"""The advisory policy that also lists, each with its URN, the violations that the pack tolerates."""
_TOLERATED = "It passes only because the topic is deployed like this."


@dataclass(frozen=True, kw_only=True, slots=True)
class Pack:
    """A running policy pack."""

    client: Any
    advice: str
    """Says how to learn more about a violation."""


class PolicyJudge:
    """Judges one run. A preview continues after a violation, to report all. An update stops before it."""

    def __init__(self, stop: Callable[[str], NoReturn]) -> None:
        self._stop = stop
        self._is_preview = pulumi.runtime.is_dry_run()
        self._lock = threading.Lock()
        self._pack: Pack | None = None
        self._platforms: set[str] = set()
        self._checked: dict[str, str] = {}
        """The name of each checked resource's platform, by URN."""
        self._on_own_provider: dict[str, str] = {}
        """The same for topics on a provider of the program's own, whose children are not the platform's."""
        self._own_providers = OwnProviders(self._checked.get)
        self._unclaimed: list[tuple[Registration, Placed]] = []
        """The topics that belong to no platform so far."""
        self._declared_urns: dict[str, str] = {}
        """The pack and its exceptions know no spare names."""
        self._resources: dict[str, dict[str, Any]] = {}
        self._open_checks: dict[str, dict[str, Any]] = {}
        self._topics: dict[str, JudgedTopic] = {}
        self._warnings: set[str] = set()
        self._violations: dict[str, None] = {}

    @property
    def has_pack(self) -> bool:
        """Whether a pack runs already."""
        return self._pack is not None

    def use(self, pack: Pack) -> None:
        """Sets the pack for all platforms."""
        self._pack = pack

    def add_platform(self, name: str, brokers: Brokers) -> None:
        """Checks a platform from now on, and the topics on its brokers: also those that the engine has."""
        with self._lock:
            self._platforms.add(name)
            self._own_providers.add_platform(name, brokers)
            earlier, self._unclaimed = self._unclaimed, []
            for topic, placed in earlier:
                self._judge(topic, placed)

    def judge(self, resource: Registration, placed: Placed) -> None:
        """Checks a resource, if it belongs to one of the platforms."""
        with self._lock:
            self._declared_urns[resource.urn] = placed.declared
            if resource.urn.type == tokens.KAFKA_PROVIDER:
                self._own_providers.add(resource)
            self._judge_finished_checks(resource.options.depends_on)
            self._judge(resource, placed)

    def finish(self) -> None:
        """Checks the whole stack, before Pulumi's engine deletes what is no longer declared."""
        if self._pack is None:
            return
        self._judge_finished_checks([*self._open_checks])
        for urn, topic in self._topics.items():
            if result := deployed.registered(urn):
                is_created = self._is_preview and not result.get("id")
                self._apply(topic.after(result.get("state", {}), is_created=is_created))
        whole = analyzer_pb2.AnalyzeStackRequest(resources=self._checked_resources())
        diagnostics = self._ask("AnalyzeStack", whole, "the stack")
        for note in diagnostics:
            if note.policyName == _EXCEPTIONS and note.urn:
                self._warn(note.message.partition("\n")[2])
        self._refuse(_mandatory(diagnostics, "the stack"))
        self._stop_if_violated()
        self._pack.client.end()

    def _judge(self, resource: Registration, placed: Placed) -> None:
        type_ = resource.urn.type
        if (platform := self._platform_of(resource)) is not None:
            self._checked[placed.declared] = platform
        elif type_ == tokens.TOPIC:
            if (platform := self._own_providers.platform_behind(resource.provider)) is None:
                self._unclaimed.append((resource, placed))
                return
            self._on_own_provider[placed.declared] = platform
        elif type_ != tokens.EVENT_STREAM or not self._pack:  # only its topics tell a stream's platform
            return
        self._resources[placed.declared] = self._described(resource, placed.declared)
        if type_ == tokens.TOPIC:
            self._topics[resource.urn] = topic = self._as_topic(resource, placed)
            self._apply(topic.before())
        else:
            self._refuse(self._analyze(self._resources[placed.declared]))
        if type_ in _CHECKS:
            self._open_checks[resource.urn] = self._resources[placed.declared]

    def _platform_of(self, resource: Registration) -> str | None:
        """Returns the name of a resource's platform; None if it is not checked."""
        urn, options = resource.urn, resource.options
        if _WHOLE_STACK in self._platforms:
            return _WHOLE_STACK
        if urn.type in _PLATFORMS and urn.name in self._platforms:
            return urn.name
        owners = [resource.parent, options.deleted_with, resource.provider]
        if urn.type == tokens.STREAM_CHECK:
            # It has no provider, so its dependencies identify its platform. Only a team's check has none.
            teams = [known for known in self._checked if Urn(known).type == tokens.SHARED_PLATFORM]
            owners += options.depends_on or teams
        return next(
            (self._checked[owner] for owner in self._as_declared(owners) if owner in self._checked), None
        )

    def _judge_finished_checks(self, urns: Iterable[str]) -> None:
        """A transform sees no outputs. But the engine has them once a resource depends on the check."""
        for urn in urns:
            check = self._open_checks.pop(urn, None)
            if check and (outputs := deployed.registered(urn).get("state")):
                check["properties"] = _struct(outputs)
                self._refuse(self._analyze(check))

    def _as_topic(self, resource: Registration, placed: Placed) -> JudgedTopic:
        described = self._resources[placed.declared]

        def analyze(values: Values, ignored: Sequence[str]) -> list[str]:
            options = described["options"] | {"ignoreChanges": ignored}
            return self._analyze(described | {"properties": _struct(values), "options": options})

        known = deployed.outputs_at(placed.former or "")
        is_same_topic = resource.inputs.get("name") in (None, known.get("name"))
        return JudgedTopic(
            declared=resource.inputs,
            deployed=known if is_same_topic else {},
            ignore_changes=[*resource.options.ignore_changes],
            is_of_stream=resource.urn.parent_type == tokens.EVENT_STREAM,
            has_own_provider=placed.declared in self._on_own_provider,
            analyze=analyze,
        )

    def _described(self, resource: Registration, urn: Urn) -> dict[str, Any]:
        """Returns a resource as a pack gets it with the whole stack."""
        options = resource.options
        (parent,) = self._as_declared([resource.parent])
        # Without the program's own request, nobody knows which dependency belongs to which input.
        keys = resource.sent.propertyDependencies if resource.sent else ()
        return {
            "provider": {"urn": str(resource.provider)} if resource.provider else None,
            "type": urn.type,
            "name": urn.name,
            "urn": str(urn),
            "properties": _struct(resource.values),
            "options": {
                "protect": options.protect,
                "ignoreChanges": options.ignore_changes,
                "deleteBeforeReplace": options.delete_before_replace,
                "deleteBeforeReplaceDefined": options.HasField("delete_before_replace"),
                "additionalSecretOutputs": options.additional_secret_outputs,
                "parent": parent,
            },
            "parent": parent,
            "dependencies": self._as_declared(options.depends_on),
            "propertyDependencies": {key: self._as_declared(resource.sources_of(key)) for key in keys},
        }

    def _as_declared(self, urns: Iterable[str]) -> list[str]:
        return [str(self._declared_urns.get(urn, urn)) for urn in urns]

    def _checked_resources(self) -> list[Any]:
        """Returns the checked resources and their streams.

        Links to other resources are removed, because the pack follows every link.
        """
        parents = {item["parent"] for urn, item in self._resources.items() if urn in self._checked}
        resources = [item for urn, item in self._resources.items() if urn in self._checked or urn in parents]
        # The pack finds a topic's platform by its provider.
        platforms = {item["name"]: item["urn"] for item in resources if item["type"] in _PLATFORMS}
        resources += [
            self._resources[urn] | {"provider": {"urn": platforms.get(platform, "")}}
            for urn, platform in self._on_own_provider.items()
        ]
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

    def _analyze(self, resource: dict[str, Any]) -> list[str]:
        alone = {key: resource[key] for key in ("provider", "type", "name", "urn", "properties", "options")}
        diagnostics = self._ask("Analyze", analyzer_pb2.AnalyzeRequest(**alone), resource["name"])
        return [*_mandatory(diagnostics, resource["name"])]

    def _ask(self, method: str, request: Any, name: str) -> Any:
        if self._pack is None:
            return []
        try:
            return getattr(self._pack.client, method)(request).diagnostics
        except grpc.RpcError as error:
            self._stop(f"the policy pack failed on {name}: {error.details()}. {self._pack.advice}")

    def _apply(self, verdict: Verdict) -> None:
        for violation in verdict.tolerated:
            self._warn(f"{violation.strip()} {_TOLERATED}")
        self._refuse(verdict.refused)

    def _warn(self, text: str) -> None:
        if text not in self._warnings:
            self._warnings.add(text)
            pulumi.log.warn(text)

    def _refuse(self, violations: Iterable[str]) -> None:
        self._violations |= dict.fromkeys(violations)
        if not self._is_preview:
            self._stop_if_violated()

    def _stop_if_violated(self) -> None:
        if self._violations and self._pack:
            self._pack.client.end()
            lines = ["mandatory policies are violated:", *self._violations, f"{self._pack.advice}."]
            self._stop("\n".join(lines))


def _struct(values: Values) -> struct_pb2.Struct:
    properties = struct_pb2.Struct()
    properties.update(values)
    return properties


def _mandatory(diagnostics: Iterable[Any], name: str) -> Iterable[str]:
    for violation in diagnostics:
        if violation.enforcementLevel == analyzer_pb2.MANDATORY:
            text = violation.message.replace("\n", " ")
            yield f"  {violation.policyName} ({Urn(violation.urn).name or name}): {text}"
