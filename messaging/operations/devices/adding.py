"""Adds devices, and renews their certificates.

The steps are: the keys' files, the list, the broker, the certificates' files. A key decides its login, so a
run after a kill repeats the same steps, and a certificate's file exists only once it works.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from messaging.conventions import tokens
from messaging.devices import fleet_file, names, signing
from messaging.devices.fleet_file import NamedDevice
from messaging.devices.key_folder import AUTHORITY_FILE, KeyFolder
from messaging.devices.records import DeviceList, DeviceLogin
from messaging.errors import CommandError, MessagingError
from messaging.operations.devices import topic
from messaging.operations.devices.fleet import Fleet
from messaging.security import certificates
from messaging.stack import Stack, pulumi_cli, state_file
from messaging.stack.recovery import Recovery

ADDED, RENEWED, NEW_KEY = "added", "renewed", "new key"


@dataclass(frozen=True, kw_only=True, slots=True)
class Addition:
    """What happens to one device."""

    entry: DeviceLogin
    key: signing.Key
    has_key_file: bool
    outcome: str
    """`NEW_KEY` if the device is known, but the folder lacks its key. Its earlier keys go on working."""
    loses_topics: bool


def add(
    stack: Stack, wanted: Sequence[NamedDevice], folder: KeyFolder, days: int, *, dry_run: bool
) -> list[Addition]:
    """Admits devices and writes their files, or only returns what it would do."""
    fleet = Fleet.of_stack(stack)
    if (unfinished := Recovery.in_state(stack.all_resources)) and unfinished.restored is None:
        raise CommandError(f"nothing was changed: {unfinished.refusal}")
    ends = datetime.now(UTC).replace(microsecond=0) + timedelta(days=days)
    ends = min(ends, certificates.expires(fleet.authority))
    if dry_run:
        return _plan(fleet, fleet.compare()[0], wanted, folder, ends)
    signer = signing.Signer(_authority(stack, fleet.authority), ends)
    with folder.locked():
        users = fleet.broker.users()
        devices = fleet.read().without(login for login, user in users.items() if user.is_revoked)
        additions = _plan(fleet, devices, wanted, folder, ends)
        keys = {folder.key_file(new.entry.name): new.key for new in additions if not new.has_key_file}
        folder.write({folder.path / AUTHORITY_FILE: fleet.authority})
        folder.write({file: signing.key_text(key) for file, key in keys.items()})
        try:
            topic.write(fleet.connect().cluster, (new.entry.record for new in additions))
            fleet.bring_in_line(users, new_sessions={new.entry.name for new in additions if new.loses_topics})
        except MessagingError as error:
            raise CommandError(f"{error}. Not all devices are added: run the same command again") from None
        folder.write(
            {
                folder.certificate_file(new.entry.name): signer.certificate(new.entry.name, new.key)
                for new in additions
            }
        )
    return additions


def _plan(
    fleet: Fleet, devices: DeviceList, wanted: Sequence[NamedDevice], folder: KeyFolder, ends: datetime
) -> list[Addition]:
    authority = signing.fingerprint(fleet.authority)
    faults = [*names.look_alikes((device.name for device in wanted), devices.devices)]
    present = folder.read(folder.path / AUTHORITY_FILE)
    if present is not None and signing.fingerprint(present) != authority:
        faults.append(
            f"{folder.path} has the devices of another stack, or of an earlier authority. Choose another "
            "--output-folder"
        )
    additions = []
    for device in wanted:
        text = folder.read(folder.key_file(device.name))
        key = None if text is None else signing.read_key(text)
        if text is not None and not key:
            faults.append(
                f"{folder.key_file(device.name)} is not an unencrypted EC or RSA key in PEM. Move it away"
            )
        has_key_file = key is not None and signing.login(device.name, key) not in devices.revoked
        key = key if key and has_key_file else signing.new_key()
        known = devices.devices.get(device.name)
        publish, subscribe = (known.publish, known.subscribe) if known else ((), ())
        entry = DeviceLogin(
            login=signing.login(device.name, key),
            name=device.name,
            expires=ends.isoformat(),
            authority=authority,
            publish=publish if device.publish is None else device.publish,
            subscribe=subscribe if device.subscribe is None else device.subscribe,
        )
        additions.append(
            Addition(
                entry=entry,
                key=key,
                has_key_file=has_key_file,
                outcome=RENEWED if entry.login in devices.active else NEW_KEY if known else ADDED,
                loses_topics=not ({*publish} <= {*entry.publish} and {*subscribe} <= {*entry.subscribe}),
            )
        )
    fleet_file.refuse(faults)
    return additions


def _authority(stack: Stack, certificate: str) -> certificates.Pair:
    """Returns the authority with its key, which only the state has."""
    for item in pulumi_cli.export_state_with_secrets(stack.name)["deployment"]["resources"]:
        outputs = state_file.revealed(item.get("outputs")) if item["type"] == tokens.AUTHORITY else None
        if outputs and outputs["certificate"] == certificate:
            return certificates.Pair(certificate=certificate, key=outputs["key"])
    raise CommandError("nothing was changed: the devices' authority is being replaced. Run `pulumi up` first")
