"""Tests the patches of Pulumi's SDK. They fail if a newer SDK works differently."""

import ast
import asyncio
from importlib import metadata
from pathlib import Path

import pulumi
import pytest
from pulumi.runtime import settings, stack, sync_await

from messaging.components.runtime import sdk


def run(program):
    """Runs a program as Pulumi's language host does. The SDK's test helper waits differently."""
    asyncio.get_event_loop().run_until_complete(stack.run_pulumi_func(program))


def test_the_sdk_has_the_exception_that_newer_language_hosts_catch():
    assert issubclass(settings._ErrorAlreadyReported, Exception)


def test_no_resource_has_a_path_of_the_checkout_or_of_python(program):
    for resource in program.registered:
        if resource.parent:  # the fake engine registers the stack itself before the program begins
            assert "file:" not in str(resource.options), resource.name


def test_the_sdk_does_not_look_at_all_outputs_again_for_each_resource(engine, monkeypatch):
    looked_at = []
    wait = asyncio.wait

    def counting_wait(tasks, **options):
        looked_at.extend(tasks)
        return wait(tasks, **options)

    def chain():
        sdk.tune()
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
        sdk.tune()
        pulumi.CustomResource("test:index:Link", "link", {}).id.apply(int)

    with pytest.raises(ValueError, match="link-id"):
        run(failing)


def is_private(node):
    if isinstance(node, ast.ImportFrom) and node.module.startswith("pulumi"):
        names = [*node.module.split("."), *(alias.name for alias in node.names)]
    elif isinstance(node, ast.Attribute) and ast.unparse(node.value) not in {"self", "cls", "super()"}:
        names = [node.attr]
    else:
        return False
    return any(
        (name == "SETTINGS" and "topic" not in ast.unparse(node)) or (name[0] == "_" != name[1])
        for name in names
    )


def test_no_other_module_uses_a_private_name():
    own = Path(sdk.__file__)
    places = [
        f"{file.name}:{node.lineno}"
        for file in own.parents[1].rglob("*.py")
        for node in ast.walk(ast.parse(file.read_text()))
        if is_private(node)
    ]

    assert {place.partition(":")[0] for place in places} == {own.name}, places


def test_optional_patches_are_skipped_if_the_sdk_lacks_their_private_names(engine, monkeypatch):
    def program():
        with monkeypatch.context() as patch:
            patch.delattr(settings, "_get_rpc_manager")
            patch.delattr(stack, "_wait_for_pending_rpcs")
            sdk.tune()
            sdk.before_stack_transforms(pytest.fail)
        pulumi.CustomResource("test:index:Link", "link", {})

    run(program)

    assert len(engine.of_type("Link")) == 1


@pytest.mark.parametrize(
    "use",
    [
        lambda: sdk.wait_for(None),
        lambda: sdk.is_protected(object()),
        lambda: sdk.is_running(object()),
        lambda: sdk.disown(object(), None),
        lambda: sdk.surround_transformations(object(), None, None),
    ],
)
def test_required_private_name_that_the_sdk_lacks_raises_with_the_sdks_version(use, monkeypatch):
    monkeypatch.delattr(sync_await, "_sync_await")

    with pytest.raises(pulumi.RunError, match=metadata.version("pulumi")):
        use()
