"""The policy pack."""

from collections.abc import Callable

from pulumi_policy import EnforcementLevel, Policy, StackValidationArgs, StackValidationPolicy

from messaging.guardrails import access, containers, data, durability  # noqa: F401 - each brings its policies
from messaging.guardrails.exceptions import Exceptions
from messaging.guardrails.reading import Resource
from messaging.guardrails.rule import RULES, Warnings

EXCEPTION_RULE = "exceptions-in-force"


def policies(exceptions: Exceptions) -> list[Policy]:
    """Returns a policy for each rule, and an advisory policy that lists the exceptions."""
    warnings: Warnings = {}

    def report_exceptions(args: StackValidationArgs, report: Callable[..., None]) -> None:
        for note in exceptions.notes(resource.urn for resource in args.resources):
            report(note)
        for (urn, _), warning in sorted(warnings.items()):
            report(warning, urn)

    summary = "Each preview shows the exceptions that apply."
    notes = StackValidationPolicy(
        EXCEPTION_RULE, summary, report_exceptions, enforcement_level=EnforcementLevel.ADVISORY
    )
    declared: dict[str, Resource] = {}
    return [*(rule.policy(exceptions, declared, warnings) for rule in RULES.values()), notes]
