"""What hosts need of each other: clocks that agree, and open ports. Pure."""

from collections.abc import Iterable, Mapping

from messaging.components.plan.host_requirements import Claim

_CLOCK_WARNING_SECONDS = 1
_CLOCK_FAULT_SECONDS = 30
_FIREWALL = "docs/hosts.md#before-the-first-pulumi-up"


def clocks_apart(clocks: Mapping[str, tuple[float, float]]) -> tuple[list[str], list[str]]:
    """Returns errors and warnings about hosts whose clocks differ from the median.

    ``clocks`` maps host names to :attr:`HostFacts.clock`.
    """
    median = sorted(clocks, key=lambda name: sum(clocks[name]))[len(clocks) // 2] if clocks else ""
    errors: list[str] = []
    warnings: list[str] = []
    for name, (least, most) in clocks.items():
        ahead = least - clocks[median][1]
        behind = clocks[median][0] - most
        seconds = max(ahead, behind)
        if seconds <= _CLOCK_WARNING_SECONDS:
            continue
        message = (
            f"the clock of host {name} is {seconds:.0f} s {'ahead of' if ahead > 0 else 'behind'} that of "
            f"host {median}. Synchronize both by NTP: `timedatectl` shows whether they are"
        )
        (errors if seconds > _CLOCK_FAULT_SECONDS else warnings).append(message)
    return errors, warnings


def unreached(claims: Iterable[Claim], filtered: Mapping[str, Iterable[tuple[str, int]]]) -> list[str]:
    """Returns a message for each blocked route. ``filtered`` has the unreachable endpoints by source host."""
    messages = []
    addresses = {claim["address"]: claim["host"] for claim in claims}
    for name, endpoints in filtered.items():
        silent: dict[str, list[int]] = {}
        for address, port in endpoints:
            silent.setdefault(address, []).append(port)
        for address, closed in silent.items():
            messages.append(
                f"host {name} gets no answer from host {addresses[address]} at {address}, TCP ports "
                f"{', '.join(map(str, sorted(closed)))}. Open them in the firewalls between the two "
                f"({_FIREWALL}), and check that hosts.{addresses[address]}.address is right"
            )
    return messages
