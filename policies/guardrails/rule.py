"""A policy: its name, its rule, its remedy, and the function that finds violations.

The file of each environment sets the level of each policy. Exceptions are applied here, for all policies.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from pulumi_policy import (
    Policy,
    PolicyConfigSchema,
    ResourceValidationArgs,
    ResourceValidationPolicy,
    StackValidationArgs,
    StackValidationPolicy,
)

from messaging.guardrails.exceptions import Exceptions
from messaging.guardrails.ignoring import Tolerated
from messaging.guardrails.reading import KINDS, Resource, by_platform

Warnings = dict[tuple[str, str], str]
"""The tolerated violations, by URN and policy."""
_FOR_APPLICATIONS = ("no-secret-in-sight",)
"""The policies that also check a user's own containers beside a `KafkaPlatform`."""


@dataclass(frozen=True, kw_only=True)
class Rule:
    """A policy for single resources or for the whole stack."""

    name: str
    summary: str
    """The rule as a sentence: the first line of every violation."""
    fix: str
    """What to change, and where: the last words of every violation."""
    types: tuple[str, ...]
    """The resource types that it checks; empty if it checks the whole stack."""
    judge: Callable[..., Iterable[Any]]
    thresholds: Mapping[str, int | list[str]]
    """The default of each threshold, by name."""
    is_opt_in: bool = False
    """Whether the environment's file must set `enabled` for it. `"all": "mandatory"` is not enough."""

    def against(self, resource: Resource, config: Mapping[str, Any]) -> Iterable[str]:
        """Returns a resource's violations. Thresholds from the configuration arrive as floats."""
        thresholds = {name: type(default)(config[name]) for name, default in self.thresholds.items()}
        return self.judge(resource, **thresholds)

    def _options(self) -> dict[str, dict[str, Any]]:
        switch = {"enabled": {"type": "boolean", "default": False}} if self.is_opt_in else {}
        return switch | {name: _schema(default) for name, default in self.thresholds.items()}

    def _refused(self, item: Resource, violations: Iterable[str], warnings: Warnings) -> Iterable[str]:
        """Yields violations with their remedy. The tolerated ones go to ``warnings`` instead."""
        for violation in violations:
            if isinstance(violation, Tolerated):
                warnings[item.urn, self.name] = f"{self.name}: {violation} {self.fix}"
            else:
                yield f"{violation} {self.fix}"

    def policy(self, exceptions: Exceptions, declared: dict[str, Resource], warnings: Warnings) -> Policy:
        """Builds the SDK's policy. All rules of a pack share ``declared``: the resources so far, by URN."""

        def validate_resource(args: ResourceValidationArgs, report: Callable[[str], None]) -> None:
            declared[args.urn] = item = Resource(args, declared)
            # With --target, resources outside of the target have no properties.
            if not args.props or args.resource_type not in self.types:
                return
            if item.is_foreign and self.name not in _FOR_APPLICATIONS:
                return
            if not exceptions.grants(self.name, args.urn):
                for violation in self._refused(item, self.against(item, args.get_config()), warnings):
                    report(violation)

        def validate_stack(args: StackValidationArgs, report: Callable[[str, str], None]) -> None:
            items = [Resource(item, declared) for item in args.resources]
            for item in items:
                # Pulumi passes outputs here. They lack a component's inputs, and in a preview everything of
                # a topic whose provider has an unknown certificate.
                if item.urn in declared:
                    item.props = declared[item.urn].props
            # With --target, the whole stack cannot be checked.
            is_whole = all(item.props for item in items if item.type in KINDS)
            is_on = not self.is_opt_in or args.get_config().get("enabled")
            if not (is_whole and is_on):
                return
            for cluster in by_platform(items):
                for item, violation in self.judge(cluster):
                    violations = [] if exceptions.grants(self.name, item.urn) else [violation]
                    for text in self._refused(item, violations, warnings):
                        report(text, item.urn)

        options = self._options()
        common_arguments = {
            "config_schema": PolicyConfigSchema(options) if options else None,
            "remediation_steps": self.fix,
        }
        if self.types:
            return ResourceValidationPolicy(self.name, self.summary, validate_resource, **common_arguments)
        return StackValidationPolicy(self.name, self.summary, validate_stack, **common_arguments)


RULES: dict[str, Rule] = {}
"""All policies by name."""


def policy[Judge: Callable[..., Iterable[Any]]](
    name: str, *types: str, fix: str, is_opt_in: bool = False, **thresholds: int | list[str]
) -> Callable[[Judge], Judge]:
    """Turns a function into a policy; the first line of its docstring is the rule.

    With types, the function gets a resource and the thresholds by name, and yields violations. Without, it
    gets all resources of a cluster, and yields resources with their violations.
    """

    def register(judge: Judge) -> Judge:
        summary = (judge.__doc__ or "").partition("\n")[0]
        RULES[name] = Rule(
            name=name,
            summary=summary,
            fix=fix,
            types=types,
            judge=judge,
            thresholds=thresholds,
            is_opt_in=is_opt_in,
        )
        return judge

    return register


def _schema(default: int | list[str]) -> dict[str, Any]:
    if isinstance(default, int):
        return {"type": "integer", "minimum": 1, "default": default}
    return {"type": "array", "items": {"type": "string"}, "default": default}
