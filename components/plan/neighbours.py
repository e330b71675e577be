"""Finds what two platforms of one program would both claim. The preflight check sees only what runs."""

from collections.abc import Iterator

from messaging.components.plan.host_requirements import claim, ports
from messaging.components.plan.platform import PlatformPlan
from messaging.config.fields import Fault


def clashes(plan: PlatformPlan, other: PlatformPlan, title: str) -> Iterator[Fault]:
    """Yields a fault if ``plan`` has names or ports of ``other``, which messages call ``title``."""
    if not (plan.containers and other.containers):
        return
    names: set[str] = set()
    taken: set[int] = set()
    for ours in (claim(plan, host) for host in plan.settings.hosts):
        for theirs in (claim(other, host) for host in other.settings.hosts):
            if ours["dockerHost"] == theirs["dockerHost"]:
                for kind in ("containers", "networks", "volumes"):
                    names |= set(ours[kind]) & set(theirs[kind])
                used = [port for port, _ in ports(theirs)]
                taken |= {port.number for port, _ in ports(ours) if any(map(port.clashes, used))}
    instance = plan.settings.owner.instance
    # On other hosts, too: the instance is part of the cluster's id.
    if instance == other.settings.owner.instance:
        yield Fault(("instance",), f"is {instance!r}, as in {title}. Choose another one")
    elif names:
        problem = f"is {instance!r}, which gives names that {title} has: {', '.join(sorted(names))}"
        yield Fault(("instance",), f"{problem}. Choose another one")
    if taken:
        offset = plan.settings.port_offset
        listed = ", ".join(map(str, sorted(taken)))
        problem = f"is {offset}, which gives ports that {title} publishes on the same host: {listed}"
        yield Fault(("port_offset",), f"{problem}. Choose another one, such as {offset + 500}")
