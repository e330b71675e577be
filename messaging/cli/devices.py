"""``messaging device``: the devices that may log in at the stack's MQTT broker."""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Annotated, Any

import typer

from messaging.cli import context, output
from messaging.cli.command_groups import verbs
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.cli.interrupts import advice_if_interrupted
from messaging.cluster.findings import with_stack
from messaging.devices import fleet_file, names, signing
from messaging.devices.key_folder import AUTHORITY_FILE, KeyFolder
from messaging.devices.records import DeviceLogin
from messaging.devices.topic_filters import Filters
from messaging.errors import CommandError, MessagingError
from messaging.operations.devices import adding
from messaging.operations.devices.fleet import Fleet
from messaging.operations.devices.revoking import Revocation
from messaging.texts.text import counted, short_list

app = verbs("device", "Add, list and revoke the devices that log in at the stack's MQTT broker.")

_UNFINISHED = "the command is not finished. Run it again"
_LONGEST_DAYS = 30 * 365

Names = Annotated[list[str] | None, typer.Argument(metavar="[NAME]...", help="The devices.")]
File = Annotated[
    Path | None,
    typer.Option("--file", "-f", metavar="FILE", help="One name a line, or CSV with a column `name`."),
]


@app.command()
def add(
    ctx: typer.Context,
    given: Names = None,
    *,
    file: File = None,
    output_folder: Annotated[
        Path, typer.Option(metavar="FOLDER", help="Gets NAME.key, NAME.pem and authority.pem.")
    ] = Path("devices"),
    publish: Annotated[
        list[str] | None,
        typer.Option(
            metavar="FILTER", help="Further topics to publish to, such as 'tele/{name}/+'. Can be repeated."
        ),
    ] = None,
    subscribe: Annotated[
        list[str] | None,
        typer.Option(metavar="FILTER", help="Further topics to subscribe to. Can be repeated."),
    ] = None,
    days: Annotated[
        int, typer.Option(min=1, max=_LONGEST_DAYS, help="How long the certificates are valid.")
    ] = signing.DAYS,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Let devices log in, and write their keys and certificates. A known device's certificate is renewed.

    A device may publish to the streams' patterns with its name, and subscribe below that name.
    A known device keeps its further filters unless you give others; '' removes them.
    """
    consent = Consent(dry_run=dry_run, yes=yes)
    wanted = fleet_file.named(given or (), file, publish, subscribe)
    stack = context.stack(ctx)
    folder = KeyFolder(output_folder.expanduser())
    with _for_stack(ctx), advice_if_interrupted(_UNFINISHED), output.working("adding devices"):
        additions = adding.add(stack, wanted, folder, days, dry_run=dry_run)
    fleet = Fleet.of_stack(stack)
    rows = [
        _row(new.entry, fleet)
        | {
            "result": new.outcome,
            "certificate": str(folder.certificate_file(new.entry.name)),
            "key": str(folder.key_file(new.entry.name)),
        }
        for new in additions
    ]
    by_outcome = {
        outcome: [row["name"] for row in rows if row["result"] == outcome]
        for outcome in (adding.ADDED, adding.RENEWED, adding.NEW_KEY)
    }
    url = stack.outputs["mqttUrl"]
    files = f"{folder.path} has each NAME.key and NAME.pem, and {AUTHORITY_FILE}"
    usage = f"{files}. Connect to {url} with the device's name as the client id, and no user name"
    if output.options.output is output.Form.NAME:
        output.show(rows)
    else:
        consent.show_result(
            "\n".join(
                (*_said(by_outcome, "added", "renewed the certificate of", "made a new key for"), usage)
            ),
            "\n".join(
                _said(by_outcome, "would add", "would renew the certificate of", "would make a new key for")
            ),
            devices=rows,
            authority=str(folder.path / AUTHORITY_FILE),
            url=url,
        )
    if rekeyed := by_outcome[adding.NEW_KEY]:
        output.note(
            f"{folder.path} lacked the key of {short_list(rekeyed)}: give such a device both files. Its "
            "earlier key works until that certificate expires, or until you revoke the device"
        )
    _note_closed_streams(rows, fleet)


@app.command("list")
def list_devices(
    ctx: typer.Context,
    expiring: Annotated[
        int | None,
        typer.Option(
            min=0, metavar="DAYS", help="Only those that need a new certificate within so many days."
        ),
    ] = None,
) -> None:
    """List the devices, when their certificates expire, and the streams to which they can write."""
    with _for_stack(ctx):
        fleet = Fleet.of_stack(context.stack(ctx))
        devices = fleet.read().devices
    authority = signing.fingerprint(fleet.authority)
    rows = [
        _row(entry, fleet)
        for _, entry in sorted(devices.items())
        if expiring is None or entry.days_left <= expiring or entry.authority != authority
    ]
    output.show(rows)
    if not rows:
        output.note("no certificate expires so soon" if devices else "no device has been added")


@app.command()
def revoke(
    ctx: typer.Context, given: Names = None, *, file: File = None, dry_run: DryRun = False, yes: Yes = False
) -> None:
    """Disconnect devices at once, and make all their keys and certificates useless for ever."""
    consent = Consent(dry_run=dry_run, yes=yes)
    wanted = [device.name for device in fleet_file.named(given or (), file)]
    stack = context.stack(ctx)
    with _for_stack(ctx):
        planned = Revocation.plan(Fleet.of_stack(stack), wanted)
        which = short_list(planned.names) or "no device"
        consent.require(
            wanted[0] if len(wanted) == 1 else stack.name,
            f"This revokes {which}. A revoked device connects again only with a new key",
        )
        broker_error, list_error = planned.broker_error, planned.list_error
        if consent.acts:
            with advice_if_interrupted(_UNFINISHED), output.working("revoking devices"):
                broker_error, list_error = planned.execute()
        if consent.acts and broker_error and list_error:
            raise CommandError(f"the revocation has failed:\n  {broker_error}\n  {list_error}")
        consent.show_result(f"revoked {which}", f"would revoke {which}", revoked=planned.names)
        if broker_error:
            raise CommandError(
                f"{broker_error}\nOnly the list of devices gets the revocation, so the broker still lets "
                "these devices in. As soon as it runs, run `messaging device sync`"
            )
        if list_error:
            unknown = sorted({*wanted} - {*planned.names})
            raise CommandError(
                f"{list_error}\nOnly the broker gets the revocation, and keeps these devices out"
                + (f"; it does not know {short_list(unknown)}" if unknown else "")
                + ". Run this command again when Kafka is back, or a recovery would admit them again"
            )


@app.command()
def sync(ctx: typer.Context, *, dry_run: DryRun = False, yes: Yes = False) -> None:
    """Bring the MQTT broker's users in line with the list of devices, as `messaging health` advises.

    It asks before it locks out devices that the list lacks.
    """
    consent = Consent(dry_run=dry_run, yes=yes)
    stack = context.stack(ctx)
    with _for_stack(ctx), advice_if_interrupted(_UNFINISHED):
        fleet = Fleet.of_stack(stack)
        with output.working("comparing the broker with the list"):
            differences = fleet.bring_in_line() if consent.acts else fleet.compare()[1]
        if strangers := differences.strangers:
            consent.require(
                stack.name,
                f"The list lacks {short_list([*map(names.stem_of, strangers)])}, so this locks them out. If "
                "the list was lost, restore it instead: docs/devices.md#the-list-of-devices",
            )
            if consent.acts:
                fleet.broker.change(suspend=strangers)
    counts = {
        "admitted": len(differences.to_admit),
        "revoked": len({*differences.to_revoke, *differences.to_record}),
        "lockedOut": len(strangers),
    }
    text = "logins: {admitted} admitted or changed, {revoked} revoked, {lockedOut} locked out".format_map(
        counts
    )
    consent.show_result(text, f"would be {text.removeprefix('logins: ')}", **counts)


@contextmanager
def _for_stack(ctx: typer.Context) -> Iterator[None]:
    """Complete the commands that an error advises."""
    target = context.target(ctx)
    try:
        yield
    except MessagingError as error:
        raise CommandError(with_stack(str(error), target.stack, target.platform)) from None


def _row(entry: DeviceLogin, fleet: Fleet) -> dict[str, Any]:
    return {
        "name": entry.name,
        "expires": entry.expires[:10],
        "streams": fleet.patterns.streams(entry.name, Filters(entry.publish, entry.subscribe)),
        "publish": entry.publish,
        "subscribe": entry.subscribe,
    }


def _said(by_outcome: dict[str, list[str]], *actions: str) -> Iterator[str]:
    for action, devices in zip(actions, by_outcome.values(), strict=True):
        if devices:
            yield f"{action} {short_list(devices)}"


def _note_closed_streams(rows: Sequence[dict[str, Any]], fleet: Fleet) -> None:
    writers = Counter(stream for row in rows for stream in row["streams"])
    for stream in fleet.patterns:
        if others := len(rows) - writers[stream]:
            who = rows[0]["name"] if len(rows) == 1 else counted(others, "device")
            output.note(f"{who} cannot write to {stream}: {fleet.patterns.why_closed(stream)}")
    if not any(fleet.patterns):
        output.note("no stream has an MQTT pattern yet. Devices get their topics when you deploy one")
