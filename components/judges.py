"""Judges: checks each resource of a run in one stack transform, before Pulumi's engine acts on it.

They start with the program's first component or Kafka resource. Until then, the library does nothing.
"""

from collections.abc import Callable

import pulumi
from pulumi.runtime import settings

from messaging.components import plain_acls
from messaging.components.moves.spare_names import SpareNames
from messaging.components.moves.tracker import Tracker
from messaging.components.runtime import monitor, program_end, withholding
from messaging.components.runtime.policy_judge import PolicyJudge
from messaging.components.runtime.registration import Registration
from messaging.components.runtime.sdk import is_mocked
from messaging.components.runtime.stack_transform import StackTransform
from messaging.conventions import tokens

_STARTING_TYPES = (tokens.KAFKA_PREFIX, tokens.KAFKA_PROVIDER, tokens.COMPONENT_PREFIX)


class Judges:
    """The judges of one run: of moves, of policies, and of Kafka's nodes."""

    def __init__(self) -> None:
        """Reads the state. Raises if it cannot, or if the stack was renamed."""
        withholding.start_if_asked()
        transform = StackTransform(self._judge, self._finish)
        spare_names = SpareNames(transform.urn_of)
        self.moves = Tracker(transform, spare_names)
        self.policies = PolicyJudge(transform.stop)
        self.checks: list[Callable[[Registration], None]] = [plain_acls.check]
        """Further judges. Each refuses a resource with a ``MessagingError``."""
        if settings.get_monitor() is not None and not is_mocked():
            spare_names.start()
            monitor.wrap(monitor.Step.PLAIN_INPUTS, RegisterResource=self.moves.send_with_plain_inputs)
            transform.start()
            program_end.at_end(self.moves.refuse_replaced_platform)

    def _judge(self, resource: Registration) -> None:
        for check in [*self.checks]:
            check(resource)
        self.policies.judge(resource, self.moves.judge(resource))

    def _finish(self) -> None:
        self.policies.finish()
        self.moves.finish()


def current() -> Judges:
    """Returns the running program's judges. The first call starts them."""
    return monitor.once_per_run(Judges)


def start_with_first_resource() -> None:
    """Lets the judges see a topic that reaches the engine before its platform, as when a program waits."""
    if settings.get_root_resource() is not None:
        pulumi.runtime.register_stack_transformation(_start_if_concerned)


def _start_if_concerned(args: pulumi.ResourceTransformationArgs) -> None:
    if args.type_.startswith(_STARTING_TYPES):
        current()
