"""Names and configuration keys of stacks, as Pulumi reads them. Pure."""

from collections.abc import Mapping
from typing import Any

PROJECT_FILE = "Pulumi.yaml"
PREFIX = "messaging"
"""The project's usual name, and so the prefix of its keys."""


def short_name(stack: str) -> str:
    """A stack's name without organization and project, as files and labels have it."""
    return stack.rpartition("/")[2]


def file_name(stack: str) -> str:
    """The name of a stack's configuration file."""
    return f"Pulumi.{short_name(stack)}.yaml"


def configuration(project: Mapping[str, Any], stack: Mapping[str, Any]) -> dict[str, Any]:
    """A stack's values over the project's defaults, from the contents of both files.

    Pulumi accepts a key with or without the project's name as its prefix, and a project of another name may
    use `messaging:`. The result has none of them.
    """
    name = str(project.get("name"))
    values = {
        key.removeprefix(f"{name}:").removeprefix(f"{PREFIX}:"): value
        for key, value in with_prefixes(project, stack).items()
    }
    if isinstance(environment := values.get("environment"), str):
        values["environment"] = environment.lower()
    return values


def with_prefixes(project: Mapping[str, Any], stack: Mapping[str, Any]) -> dict[str, Any]:
    """A stack's values over the project's defaults, by keys with their prefix, as a program gets them."""
    name = str(project.get("name"))
    defaults = {key: _default(declared) for key, declared in entries(project, name).items()}
    return {key: value for key, value in defaults.items() if value is not None} | entries(stack, name)


def entries(document: Mapping[str, Any], project: str) -> dict[str, Any]:
    """The `config` of one file. A key without a prefix gets the project's name."""
    config = document.get("config")
    pairs = config.items() if isinstance(config, dict) else ()
    return {str(key) if ":" in str(key) else f"{project}:{key}": value for key, value in pairs}


def _default(declared: object) -> object:
    """The value of a key in the project's file, which may only declare its type."""
    if isinstance(declared, dict) and declared.keys() & {"value", "default", "type", "description", "secret"}:
        return declared.get("value", declared.get("default"))
    return declared


def runtime_options(settings: Mapping[str, Any]) -> Mapping[str, Any]:
    """Returns the runtime's options in the content of a Pulumi.yaml or PulumiPolicy.yaml."""
    runtime = settings.get("runtime")
    options = runtime.get("options") if isinstance(runtime, dict) else None
    return options if isinstance(options, dict) else {}


def virtualenv(settings: Mapping[str, Any]) -> str:
    """The virtual environment in the content of a Pulumi.yaml or PulumiPolicy.yaml; empty for none."""
    options = runtime_options(settings)
    return str(options.get("virtualenv") or (".venv" if options.get("toolchain") == "uv" else ""))
