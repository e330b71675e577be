"""Stands between a program and Pulumi's engine, and shows the resources to a policy pack."""

import contextvars
import threading
from collections.abc import Iterable, Sequence
from functools import partial
from typing import Any, NoReturn

import grpc
import pulumi
from google.protobuf import struct_pb2
from pulumi.runtime.proto import analyzer_pb2

from components.runtime import deployed, own_topics, sdk
from components.runtime.deployed import plain, revealed
from components.runtime.platform_addresses import Brokers
from components.runtime.topic_policies import JudgedTopic, Values, Verdict
from messaging.conventions import tokens

_PLATFORMS = (tokens.KAFKA_PLATFORM, tokens.SHARED_PLATFORM)
_EXCEPTIONS = "exceptions-in-force"
"""The advisory policy that also lists, each with its URN, the violations that the pack tolerates."""
_TOLERATED = "It passes only because the topic is deployed like this."


class CheckingMonitor:
    """Wraps the connection to Pulumi's engine, and shows each resource to the policy pack first.

    A preview continues after a violation, to report all of them. An update stops before the resource.
    """

    def __init__(self, monitor: Any, pack: Any, advice: str, platforms: set[str] | None = None) -> None:
        self.platforms = platforms
        """The names of the platforms to check; None for the whole stack."""
        self._checked: dict[str, str] = {}
        """The name of each checked resource's platform, by URN."""
        self._on_own_provider: dict[str, str] = {}
        """The same for topics on a provider of the program's own, whose children are not the platform's."""
        self._own_topics = own_topics.watch()
        self._context = contextvars.copy_context()
        self._warnings: set[str] = set()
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

    def watch(self, platform: str, brokers: Brokers) -> None:
        """Also checks the topics that reach a platform through a provider of the program's own."""
        deployed.is_known()  # reads the state before this run changes it
        watched = own_topics.WatchedPlatform(
            brokers=brokers,
            owns=lambda urn: self._checked.get(urn) == platform,
            check=partial(self._register_own_topic, platform),
        )
        if self._own_topics:
            self._own_topics.add(watched)

    def RegisterResource(self, request: Any) -> Any:  # noqa: N802 - the protocol's name
        """Checks a resource, and passes it on."""
        if self._ended_for:
            self._end(self._ended_for)
        send = self._monitor.RegisterResource
        resource = self._described(request)
        if (platform := self._platform_of(request)) is not None:
            self._checked[resource["urn"]] = platform
        elif request.type != tokens.EVENT_STREAM:  # only its topics tell which platform a stream is on
            return send(request)
        if request.type == tokens.TOPIC:
            return self._register_topic(request, resource, send, has_own_provider=False)
        self._refuse(self._analyze(resource))
        response = send(request)
        if request.type in (tokens.EXISTING_IDENTITY, tokens.STREAM_CHECK) and response.object.fields:
            # Its provider adds the cluster's settings to the inputs. It changes nothing in the cluster.
            resource["properties"] = response.object
            self._refuse(self._analyze(resource))
        self._record(request, resource)
        return response

    def _platform_of(self, request: Any) -> str | None:
        """Returns the name of a resource's platform: empty for the whole stack, None if it is not checked."""
        if self.platforms is None:
            return ""
        if request.type in _PLATFORMS and request.name in self.platforms:
            return str(request.name)
        owners = [request.parent, request.deletedWith, request.provider.rpartition("::")[0]]
        if request.type == tokens.STREAM_CHECK:
            # It has no provider, so its dependencies identify its platform. Only a team's check has none.
            teams = [known for known in [*self._checked] if f"{tokens.SHARED_PLATFORM}::" in known]
            owners += request.dependencies or teams
        return next((self._checked[owner] for owner in owners if owner in self._checked), None)

    def _register_own_topic(self, platform: str, request: Any, send: own_topics.Send) -> Any:
        resource = self._described(request)
        if resource["urn"] in self._checked:
            return send(request)
        if self._ended_for:
            self._end(self._ended_for)
        self._on_own_provider[resource["urn"]] = platform
        return self._register_topic(request, resource, send, has_own_provider=True)

    def _register_topic(
        self, request: Any, resource: dict[str, Any], send: own_topics.Send, *, has_own_provider: bool
    ) -> Any:
        def analyze(values: Values, ignored: Sequence[str]) -> list[str]:
            options = resource["options"] | {"ignoreChanges": ignored}
            properties = struct_pb2.Struct()
            properties.update(values)
            return self._analyze(resource | {"properties": properties, "options": options})

        declared = plain(request.object)
        topic = JudgedTopic(
            declared=declared,
            deployed=self._context.copy().run(_deployed_topic, request, declared.get("name")),
            ignore_changes=[*request.ignoreChanges],
            is_of_stream=f"{tokens.EVENT_STREAM}${tokens.TOPIC}::" in resource["urn"],
            has_own_provider=has_own_provider,
            analyze=analyze,
        )
        self._apply(topic.before())
        if (response := send(request)) is not None:
            self._apply(topic.after(plain(response.object), is_created=self._is_preview and not response.id))
        self._record(request, resource)
        return response

    def _described(self, request: Any) -> dict[str, Any]:
        """Returns a resource as a pack gets it."""
        parent_type = request.parent.split("::")[2] if request.parent else ""
        types = request.type if parent_type in {"", tokens.STACK} else f"{parent_type}${request.type}"
        urn = f"{self._urn_start}{types}::{request.name}"
        provider = request.provider.rpartition("::")[0]
        return {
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

    def _record(self, request: Any, resource: dict[str, Any]) -> None:
        sources = {key: value.urns for key, value in request.propertyDependencies.items()}
        links = {"parent": request.parent, "dependencies": request.dependencies}
        self._resources.append(resource | links | {"propertyDependencies": sources})

    def SignalAndWaitForShutdown(self, request: Any) -> Any:  # noqa: N802 - the protocol's name
        """Checks the whole stack, before Pulumi's engine deletes what is no longer declared."""
        whole = analyzer_pb2.AnalyzeStackRequest(resources=self._checked_resources())
        diagnostics = self._ask(self._pack.AnalyzeStack, whole, "the stack")
        for note in diagnostics:
            if note.policyName == _EXCEPTIONS and note.urn:
                self._warn(note.message.partition("\n")[2])
        self._refuse(_mandatory(diagnostics, "the stack"))
        self._stop_if_violated()
        self._pack.end()
        return self._monitor.SignalAndWaitForShutdown(request)

    def _checked_resources(self) -> list[Any]:
        """Returns the checked resources and their streams.

        Links to other resources are removed, because the pack follows every link.
        """
        parents = {resource["parent"] for resource in self._resources if resource["urn"] in self._checked}
        resources = [
            item for item in self._resources if item["urn"] in self._checked or item["urn"] in parents
        ]
        # The pack finds a topic's platform by its provider.
        platforms = {item["name"]: item["urn"] for item in resources if item["type"] in _PLATFORMS}
        resources += [
            item | {"provider": {"urn": platforms.get(self._on_own_provider[item["urn"]], "")}}
            for item in self._resources
            if item["urn"] in self._on_own_provider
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
        diagnostics = self._ask(self._pack.Analyze, analyzer_pb2.AnalyzeRequest(**resource), resource["name"])
        return [*_mandatory(diagnostics, resource["name"])]

    def _ask(self, method: Any, request: Any, name: str) -> Any:
        try:
            return method(request).diagnostics
        except grpc.RpcError as error:
            self._end(f"the policy pack failed on {name}: {error.details()}. {self._advice}")

    def _apply(self, verdict: Verdict) -> None:
        for violation in verdict.tolerated:
            self._warn(f"{violation.strip()} {_TOLERATED}")
        self._refuse(verdict.refused)

    def _warn(self, text: str) -> None:
        if text not in self._warnings:
            self._warnings.add(text)
            self._context.copy().run(pulumi.log.warn, text)

    def _refuse(self, violations: Iterable[str]) -> None:
        self._violations |= dict.fromkeys(violations)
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


def _deployed_topic(request: Any, name: object) -> Values:
    """Returns a topic as the state has it; empty if it is new. With an alias, its logical name may differ."""
    known = deployed.outputs(tokens.TOPIC, request.name)
    has_alias = request.aliases or request.aliasURNs
    candidates = deployed.all_of(tokens.TOPIC) if has_alias and not known else [known]
    matches = (
        topic for topic in map(revealed, candidates) if topic.get("name") == name or (known and not name)
    )
    return next(matches, {})


def _mandatory(diagnostics: Iterable[Any], name: str) -> Iterable[str]:
    for violation in diagnostics:
        if violation.enforcementLevel == analyzer_pb2.MANDATORY:
            text = violation.message.replace("\n", " ")
            yield f"  {violation.policyName} ({violation.urn.rpartition('::')[2] or name}): {text}"
