"""Whether applications reach a recovered platform with the settings that they have. Pure."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from messaging.cluster.dns_names import DnsName
from messaging.conventions import tokens
from messaging.stack import platforms
from messaging.stack.state_file import outputs_in


def former(resources: platforms.Resources, secrets: platforms.Resources) -> list[str]:
    """Return the lost platform's bootstrap servers. Without its state, certificates still name its hosts."""
    if isinstance(servers := outputs_in(resources).get("bootstrapServers"), str):
        return servers.split(",")
    certificates = (item.get("inputs") or {} for item in secrets if item["type"] == tokens.CERTIFICATE)
    return sorted({name for inputs in certificates for name in inputs.get("names") or ()})


def are_new(before: Collection[str], outputs: Mapping[str, Any]) -> bool | None:
    """Whether applications need other addresses; None if the former ones are not known."""
    if not before:
        return None
    servers = str(outputs["bootstrapServers"]).split(",")
    with_ports = {address for address in before if ":" in address}
    if with_ports:
        return with_ports != {*servers}
    return any(server.rpartition(":")[0] not in before for server in servers)


def last_lines(
    before: Sequence[str], outputs: Mapping[str, Any], stack: str, names: Sequence[DnsName] = ()
) -> Iterator[str]:
    """Yield what applications need before they start."""
    registry = outputs.get("schemaRegistryUrls") or outputs.get("schemaRegistryUrl")
    now = f"Kafka at {outputs['bootstrapServers']}, and the Schema Registry at {registry}"
    how = f"`messaging client-config --stack {stack}` prints their settings"
    match are_new(before, outputs):
        case True:
            yield f"applications need NEW addresses: {now}. A former one may lead to the old site. {how}"
        case False:
            yield f"applications keep their addresses: {now}"
        case None:
            yield f"the former addresses are not known. Check that applications look for {now}. {how}"
    if wrong := [name for name in names if not name.is_right]:
        yield "change these DNS records. Until then, applications may reach the old site:"
        for name in wrong:
            yield f"  {name.name}  A  {name.address}  (now: {', '.join(name.leads_to) or 'unknown'})"
        yield f"`messaging health --stack {stack}` reports each name that still leads elsewhere"
    yield f"{'then ' if wrong else ''}start the applications, and restart those that were running"
