"""The Pulumi program: reads the settings and the catalogue, declares the components, exports the outputs."""

import signal
import sys
from typing import TYPE_CHECKING

import pulumi

from messaging.components import docker_hosts, judges, recovery, stack_catalogue, wiring
from messaging.components.runtime import policy_check, sdk
from messaging.config.settings import load as load_settings
from messaging.errors import MessagingError
from messaging.streams.catalogue.loading import load as load_catalogue

if TYPE_CHECKING:
    from pathlib import Path


def deploy(project: Path) -> None:
    """Declares the platform of a project folder, from its ``schemas/``, stack file and ``.site.yaml``."""
    # Python's own handler would show a traceback when Pulumi interrupts the program after a failure.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    sdk.tune()
    try:
        policies = judges.current().policies
        docker_hosts.guard_whole_stack()
        recovery.guard()
        settings = load_settings(project)
        folder = project / "schemas"
        catalogue = stack_catalogue.select(load_catalogue(folder), folder, project, settings.environment)
        policy_check.enforce(policies, project, settings)
        parts = wiring.declare(settings, stack_catalogue.in_deployed_order(catalogue))
    except (pulumi.RunError, MessagingError) as error:
        pulumi.log.error(str(error))
        sys.exit(sdk.ERROR_WAS_SHOWN)
    for name, value in parts.once_accepted(parts.exports).items():
        pulumi.export(name, value)
