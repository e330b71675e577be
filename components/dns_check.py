"""Checks new DNS names of a running platform's hosts: a restarted broker sends its clients to its name."""

import pulumi

from messaging.cluster import dns_names
from messaging.components.dynamic.provider import has_stand_in
from messaging.components.plan.topology import Topology
from messaging.components.runtime import deployed
from messaging.conventions import tokens
from messaging.errors import MessagingError
from messaging.texts.phrases import phrase, stack_key


def check_new_names(cluster: Topology, prefix: str) -> None:
    """Raises if a new name does not resolve. Warns if it leads elsewhere, or if a name is removed.

    A new platform has no applications yet, and a recovered one has names that still lead to the old site.
    """
    before = deployed.outputs(tokens.KAFKA_CLUSTER, f"{prefix}kafka")
    if not before:
        return
    former = sorted(dns_names.records_in(before).keys() - cluster.dns_records.keys())
    if former and not has_stand_in([*cluster.dns_records]):
        pulumi.log.warn(
            f"the platform no longer uses {', '.join(former)}. Applications that bootstrap from there need "
            "the new output of `messaging client-config`. Keep the DNS records until the update has ended"
        )
    names = [
        dns_names.look_up(*record)
        for record in cluster.dns_records.items()
        if record not in dns_names.records_in(before).items() and not has_stand_in(record)
    ]
    if missing := [name for name in names if not name.leads_to]:
        records = "".join(f"\n  {name.name}  A  {name.address}" for name in missing)
        raise MessagingError(
            phrase(
                "this machine cannot resolve new names in ",
                stack_key("hosts"),
                ", to which the brokers would send the running applications. Create these DNS records first. "
                f"If only applications can resolve them, add them to /etc/hosts here:{records}",
            )
        )
    for name in names:
        if not name.is_right:
            pulumi.log.warn(
                f"{name.fault}. The brokers will send the running applications there: correct the record "
                "first, unless NAT forwards their ports"
            )
