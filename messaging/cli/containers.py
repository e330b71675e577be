"""``messaging stop``, ``start``, ``reclaim``, ``logs``: what people do with the containers of a stack."""

import heapq
import json
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Annotated, Any

import typer

from messaging.admin.positions import moment
from messaging.cli import output
from messaging.cli.output import Follow, Form, Yes, note, options
from messaging.errors import CommandError
from messaging.naming import BROKER, CONTROLLER
from messaging.operations import maintenance
from messaging.operations.repair import lost_hosts
from messaging.stack import state as states
from messaging.stack.containers import StackOnHost, on_host, unanswered
from messaging.stack.state import Item, State

app = typer.Typer(add_completion=False)

HostName = Annotated[
    str, typer.Option("--host", help="Only what runs on this host of messaging:hosts, for its maintenance.")
]


@app.command()
def stop(host: HostName = "") -> None:
    """Stop a stack's containers without losing anything: first what needs others, brokers last.

    With --host, it waits until the other hosts can do without this one, and stops nothing if they cannot.
    """
    _run("stopped", host, maintenance.stop_host if host else StackOnHost.stop)


@app.command()
def start(host: HostName = "") -> None:
    """Start a stack's stopped containers, and wait until they are healthy.

    With --host, it waits until the brokers there are in sync, too.
    """
    _run("started", host, maintenance.start_host if host else StackOnHost.start)


def _run(done: str, host: str, operation: Callable[[StackOnHost, str], Sequence[str]]) -> None:
    with on_host(partly=True) as stack:
        if host:
            _refuse_unknown(host, stack)
        if not stack.states(host):
            raise CommandError(
                f"there are no containers here: `pulumi up --stack {options.stack}` makes them"
            )
        names = operation(stack, host)
    text = f"{done} {len(names)}" if names else f"nothing to do: everything was already {done}"
    silent = {} if host else stack.silent
    output.show_result(text, **{done: list(names)}, **({"silentHosts": silent} if silent else {}))
    if silent:
        raise CommandError(f"not {done}: what is on {', '.join(silent)}. {'; '.join(unanswered(silent))}")


def _refuse_unknown(host: str, stack: StackOnHost) -> None:
    if host in stack.silent:
        raise CommandError(*unanswered({host: stack.silent[host]}))
    if host not in stack.engines:
        known = ", ".join(filter(None, (*stack.engines, *stack.silent)))
        there = f"There are: {known}" if known else "The stack has a single one: leave --host out"
        raise CommandError(f"there is no host {host}. {there}")


@app.command()
def reclaim(
    volumes: Annotated[bool, typer.Option("--volumes", help="Volumes, too, with all data in them.")] = False,
    yes: Yes = False,
) -> None:
    """List and remove Docker objects that carry a stack's labels and that its state does not know.

    With --json and without --yes it only lists.
    """
    is_json = options.output is Form.JSON
    with on_host(partly=True) as host:
        for problem in unanswered(host.silent):
            note(problem)
        # In this order: what a run makes that begins meanwhile is not among the items.
        items = host.items()
        state = states.settled(host.stack)
        lost_hosts.refuse_another_engine(host, state)
        unknown = [item for item in items if not state.knows(*item.key)]
        removed = [item for item in unknown if volumes or item.kind != "volume"]
        kept = [item for item in unknown if item not in removed]
        if yes and "running" in host.states().values():
            host.confirm(state)
        if not is_json:
            typer.echo("\n".join(_found(state, removed, kept)))
        if removed and (yes or not is_json):
            output.ask_for(options.stack, f"This removes {len(removed)} Docker objects", yes=yes)
            if not yes and states.settled(host.stack).objects != state.objects:
                raise CommandError(
                    "nothing was removed: the state has changed meanwhile. Run the command again"
                )
            host.remove(removed)
    left_over, stays = ([_plain(item) for item in items] for items in (removed, kept))
    output.show_result(
        f"removed {len(removed)}",
        state={"file": state.place, "there": state.there, "knows": len(state.objects)},
        leftOver=left_over,
        removed=left_over if yes else [],
        kept=stays,
    )


def _found(state: State, removed: Sequence[Item], kept: Sequence[Item]) -> Iterator[str]:
    knows = f"{state.place}, knows {len(state.objects)} Docker objects"
    yield f"the state of the stack, {knows}" if state.there else f"there is no state {state.place}"
    if removed and not state.objects:
        yield "so everything that has the stack's labels counts as left over"
        yield "if it is in use, its state is in another checkout or backend: see PULUMI_BACKEND_URL"
    if not removed and not kept:
        yield f"nothing is left over from the stack {options.stack}"
    yield from (f"{item.kind:10} {_place(item)}" for item in removed)
    yield from (
        f"{item.kind:10} {_place(item)}  stays, with its data (--volumes removes it)" for item in kept
    )


def _place(item: Item) -> str:
    return f"{item.name} on host {item.host}" if item.host else item.name


def _plain(item: Item) -> dict[str, str]:
    return {"kind": item.kind, "name": item.name} | ({"host": item.host} if item.host else {})


@app.command()
def logs(
    names: Annotated[
        list[str] | None, typer.Argument(metavar="[CONTAINER]...", help="Kafka's nodes if none is named.")
    ] = None,
    since: Annotated[str, typer.Option(help="How far back, such as 30s, 10m, 2h or 1d.")] = "10m",
    follow: Follow = False,
) -> None:
    """Show what containers wrote, merged by time. As JSON, each line is a document."""
    start = moment(f"-{since}") // 1000
    with on_host(partly=True) as host:
        for problem in unanswered(host.silent):
            note(problem)
        roles = {item.name: item.role for item in host.items() if item.kind == "container"}
        if strange := sorted(set(names or ()) - roles.keys()):
            raise CommandError(f"there is no container {', '.join(strange)}. There are: {', '.join(roles)}")
        chosen = names or [name for name, role in roles.items() if role in {BROKER, CONTROLLER}]
        sources = [_written(host.engine(name).client, name, start, follow=follow) for name in chosen]
        width = max(map(len, chosen), default=0)

        def show(lines: Iterable[tuple[str, str, str]]) -> None:
            for when, name, text in lines:
                if options.output is Form.JSON:
                    typer.echo(json.dumps({"time": when, "container": name, "text": text}))
                else:
                    typer.echo(f"{when[:23]} {name:{width}} {text}")

        if not follow:
            show(heapq.merge(*sources))
            return
        # To wait for the others would hold back what one says.
        threads = [threading.Thread(target=show, args=(source,), daemon=True) for source in sources]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()


def _written(client: Any, name: str, start: int, *, follow: bool) -> Iterator[tuple[str, str, str]]:
    for piece in client.logs(name, stream=True, follow=follow, timestamps=True, since=start):
        when, _, text = piece.decode(errors="replace").rstrip("\n").partition(" ")
        yield when, name, text
