"""What each container is built from, as reviewed files. A difference replaces containers of running stacks.

If that is meant, say so under "Before you upgrade" in the changelog, and run this test with
MESSAGING_WRITE_GOLDEN=1.
"""

import os
from pathlib import Path

import pytest
import yaml

from messaging.components.plan import platform
from messaging.components.plan.blueprint import arguments, built_from
from messaging.streams.model import Catalogue
from tests.support.default_settings import STACKS

GOLDEN = Path(__file__).parent / "golden"


@pytest.mark.parametrize("stack", STACKS)
def test_containers_are_built_from_what_was_reviewed(load, stack):
    settings = load(**STACKS[stack])
    file = GOLDEN / f"containers-{stack}.yaml"

    # The hash covers all arguments; the rest shows a reviewer what has changed.
    containers = {
        blueprint.name: {
            "built-from": built_from(arguments(blueprint, settings.owner)),
            **blueprint.described,
        }
        for blueprint in platform.plan(settings, Catalogue(streams=())).containers
    }
    if os.environ.get("MESSAGING_WRITE_GOLDEN"):
        file.write_text(yaml.safe_dump(containers, width=1000))

    assert containers == yaml.safe_load(file.read_text())
