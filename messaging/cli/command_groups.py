"""Groups of commands: they load a command when it is used, and give it the global options."""

from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager
from importlib import import_module
from pathlib import Path
from typing import Annotated, Any, ClassVar

import typer
from typer.core import TyperCommand, TyperGroup, TyperOption

from messaging.cli import context, repeats
from messaging.cli.output import Form, options


def _override(ctx: typer.Context, option: typer.CallbackParam, value: Any) -> None:
    """Take a global option after a command; it overrides the same option before the command."""
    if not value:
        return
    if option.name == "properties":
        target = context.target(ctx)
        target.properties = [*target.properties, *value]
    else:
        context.target(ctx).from_variables.pop(option.opts[0], None)
        setattr(
            options if option.name in {"output", "quiet"} else context.target(ctx), str(option.name), value
        )


def _pass_on(ctx: typer.Context, option: typer.CallbackParam, is_given: bool) -> None:
    """Keep a command's flag that was given before the command."""
    if is_given:
        ctx.meta.setdefault(_PASSED_ON, []).append(option.opts[0])


def _form(text: str) -> Form:
    try:
        return Form(text)
    except ValueError:
        advice = ". For CSV, see docs/cli.md#export-as-csv" if text.lower() == "csv" else ""
        raise typer.BadParameter(f"{text!r} is not one of {', '.join(Form)}{advice}") from None


def _global(*words: str, **settings: Any) -> Any:
    return typer.Option(*words, callback=_override, expose_value=False, **settings)


def _passed_on(*words: str) -> Any:
    return typer.Option(*words, hidden=True, callback=_pass_on, expose_value=False)


def _options(declaration: Callable[..., None]) -> list[Any]:
    """The options that a function's parameters declare, to be added to other commands."""
    app = typer.Typer(add_completion=False)
    app.command()(declaration)
    return typer.main.get_command(app).params


STACK = ("--stack", "-s", "--env", "-e")
OUTPUT = ("--output", "-o")
PLATFORM_HELP = "The KafkaPlatform, if the stack has several."
QUIET_HELP = "Print only results and errors."
BROKERS_HELP = "Use this cluster instead of a stack: host:port,..."
REGISTRY_HELP = "Address of that cluster's Schema Registry."
CLIENT_CONFIG_HELP = "Credentials for that cluster: a settings file of kcat or of Java's clients."
PROPERTY_HELP = "One setting of such a file, such as sasl.username=NAME; no secrets."
_PASSED_ON = "messaging.flags"


@_options
def _everywhere(
    stack: Annotated[str | None, _global(*STACK, help="The stack.")] = None,
    platform: Annotated[str | None, _global("--platform", help=PLATFORM_HELP)] = None,
    output: Annotated[
        Form | None, _global(*OUTPUT, parser=_form, metavar="FORMAT", help="table, json or name.")
    ] = None,
    quiet: Annotated[bool, _global("--quiet", "-q", help=QUIET_HELP)] = False,
) -> None: ...


@_options
def _other_cluster(
    brokers: Annotated[str | None, _global("--brokers", help=BROKERS_HELP)] = None,
    registry: Annotated[str | None, _global("--registry", help=REGISTRY_HELP)] = None,
    client_config: Annotated[
        str | None, _global("--client-config", metavar="FILE", help=CLIENT_CONFIG_HELP)
    ] = None,
    properties: Annotated[
        list[str] | None, _global("--property", "-X", metavar="NAME=VALUE", help=PROPERTY_HELP)
    ] = None,
) -> None: ...


@_options
def _before_command(
    dry_run: Annotated[bool, _passed_on("--dry-run")] = False,
    yes: Annotated[bool, _passed_on("--yes", "-y")] = False,
    execute: Annotated[bool, _passed_on("--execute")] = False,
) -> None: ...


_ALIASES = {"ls": "list", "rm": "delete", "info": "describe", "seek": "reset-offsets"}
"""Verbs of other tools."""
_ONLY_SHOWING = {"list", "describe", "show", "get", "consume", "logs", "endpoints"}
"""Commands that change nothing, and whose exit code is no verdict."""
_ALLOWED = {
    "bool_parsing": "It must be true or false, yes or no, on or off, 1 or 0.",
    "int_parsing": "It must be a whole number.",
    "float_parsing": "It must be a number.",
}
"""What to say for these types of pydantic's errors."""
_PLACEHOLDERS = {str: "TEXT", int: "N", float: "NUMBER", Path: "PATH"}


class Commands(TyperGroup):
    """A group of commands. A command's module is loaded when it is used, so that the others start fast."""

    modules: ClassVar[Mapping[str, str]] = {}
    """The module of this package that defines each command."""
    for_any_cluster: ClassVar[Collection[str] | None] = None
    """The commands that take ``--brokers``; None for all. Others would ignore it, and act on the stack."""

    def __init__(self, **settings: Any) -> None:
        super().__init__(**settings)
        names: dict[str, Any] = dict.fromkeys(self.modules)  # for help and suggestions
        self.commands.update(names)
        self.params += _before_command
        self._is_listing = False

    def format_help(self, ctx: Any, formatter: Any) -> None:
        """Print the help page without loading the commands that it lists."""
        self._is_listing = True
        try:
            super().format_help(ctx, formatter)
        finally:
            self._is_listing = False

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Check the group's own options for repeats."""
        repeats.check(ctx, args)
        _name_values(self)
        with _naming_refused_values():
            return super().parse_args(ctx, args)

    def invoke(self, ctx: Any) -> Any:
        """Parse the command's own words, and run it."""
        with _naming_refused_values():
            return super().invoke(ctx)

    def resolve_command(self, ctx: Any, args: list[str]) -> tuple[str | None, Any, list[str]]:
        """Pass the flags before a command on to that command, which rejects any that it does not have."""
        name, command, rest = super().resolve_command(ctx, args)
        if command and not isinstance(command, Commands) and not ctx.resilient_parsing:
            repeats.check(command.context_class(command, ctx, name, **command.context_settings), rest)
            options.only_shows = command.name in _ONLY_SHOWING
        return name, command, [*ctx.meta.pop(_PASSED_ON, ()), *rest]

    def get_command(self, ctx: Any, cmd_name: str) -> Any:
        """Return a command by its name or an alias."""
        command: Any
        if cmd_name in self.modules:
            if self._is_listing:
                from messaging.cli import summaries  # loaded late: only help needs it

                return TyperCommand(cmd_name, help=summaries.of_module(self.modules[cmd_name])[cmd_name])
            module = import_module(f"messaging.cli.{self.modules[cmd_name]}")
            command = typer.main.get_command(module.app)
            if command.name != cmd_name and isinstance(command, TyperGroup):
                command = command.commands[cmd_name]
            command.name = cmd_name
        else:
            command = super().get_command(ctx, _ALIASES.get(cmd_name, cmd_name))
        if command:
            takes_cluster = self.for_any_cluster is None or cmd_name in self.for_any_cluster
            shared = [*_everywhere, *(_other_cluster if takes_cluster else ())]
            flags = {word for param in command.params for word in param.opts}
            command.params += [option for option in shared if flags.isdisjoint(option.opts)]
            _name_values(command)
        return command


def placeholder(option: TyperOption) -> str:
    """Return the word that stands for an option's value, in the help and in the manual."""
    if option.is_flag:
        return ""
    return option.metavar or _PLACEHOLDERS[option.type_descriptor.item_type]


def _name_values(command: Any) -> None:
    """Replace Python's types in the help: ``<bool>`` suggests that a flag takes a value."""
    for param in command.get_params(command.context_class(command)):
        if isinstance(param, TyperOption) and not param.type_descriptor.is_choice:
            param.metavar = placeholder(param)


@contextmanager
def _naming_refused_values() -> Iterator[None]:
    """Say what was given and what is allowed, where Typer prints pydantic's message without them."""
    try:
        yield
    except typer.BadParameter as error:
        if faults := getattr(error.__cause__, "errors", None):
            fault = faults()[0]
            given = repr(fault["input"])
            problem = _ALLOWED.get(fault["type"]) or error.message.removeprefix("Value error, ")
            error.message = problem if given in problem else f"{given}. {problem}"
        raise


def verbs(name: str, text: str, **modules: str) -> typer.Typer:
    """A group of verbs for one kind of object; `modules` as in :class:`Commands`."""
    kind = type("Verbs", (Commands,), {"modules": modules})
    return typer.Typer(name=name, help=text, cls=kind, no_args_is_help=True)
