"""Tests the patches of Pulumi's SDK. They fail if a newer SDK works differently."""

import asyncio

import pulumi
import pytest
from pulumi.runtime import stack

from components.runtime import sdk_tuning


def run(program):
    """As the language host does; the SDK's helper for tests waits in another way."""
    asyncio.get_event_loop().run_until_complete(stack.run_pulumi_func(program))


def test_no_resource_has_a_path_of_the_checkout_or_of_python(program):
    for resource in program.registered:
        if resource.parent:  # the tests' engine has the stack before the program begins
            assert "file:" not in str(resource.options), resource.name


def test_the_sdk_does_not_look_at_all_outputs_again_for_each_resource(engine, monkeypatch):
    looked_at, wait = [], asyncio.wait

    def counting_wait(tasks, **options):
        looked_at.extend(tasks)
        return wait(tasks, **options)

    def chain():
        sdk_tuning.tune()
        previous = []
        for number in range(50):
            options = pulumi.ResourceOptions(depends_on=previous)
            previous = [pulumi.CustomResource("test:index:Link", f"link-{number}", {}, options)]

    monkeypatch.setattr(asyncio, "wait", counting_wait)
    run(chain)

    assert len(engine.of_type("Link")) == 50
    assert len(looked_at) < 500


def test_an_error_in_an_output_that_nothing_uses_still_fails_the_program(engine):
    def failing():
        sdk_tuning.tune()
        pulumi.CustomResource("test:index:Link", "link", {}).id.apply(int)

    with pytest.raises(ValueError, match="link-id"):
        run(failing)
