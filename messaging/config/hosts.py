"""The Docker hosts of a stack, and the addresses of their published ports. Pure."""

import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace

from messaging.config.fields import Fields, Section
from messaging.config.keys import PROXY
from messaging.config.security import DONE, Security
from messaging.conventions import ports
from messaging.texts.phrases import phrase, stack_key

_EVERYWHERE = "0.0.0.0"  # noqa: S104 - only compared with the stack's setting
_LOOPBACK = re.compile(r"(.*\.)?localhost|127(\.\d+)+|::1", re.ASCII)
_IPV4 = re.compile(r"\d{1,3}(\.\d{1,3}){3}", re.ASCII)
_NAME = re.compile(r"[a-z]([a-z0-9-]{0,18}[a-z0-9])?", re.ASCII)
_MACHINE = re.compile(r"(ssh|tcp|https?)://([^@/]*@)?(?P<machine>[^:/]+)")


@dataclass(frozen=True, kw_only=True, slots=True)
class Host:
    """One machine with a Docker engine."""

    name: str = ""
    """Its name in ``hosts``; empty if the stack has only one host."""
    engine: str = ""
    """The engine's address; empty for the one that the environment names."""
    address: str = "localhost"
    """Where clients and other hosts reach the ports that it publishes."""
    bind_address: str = "127.0.0.1"
    """The address on which it publishes them."""
    suffix: str = ""
    """The suffix of its resources' and containers' names; empty for the stack's first host."""
    data_folder: str = ""
    """Where its Kafka nodes keep their data; empty for the cluster's choice."""
    advertised_host: str = ""
    """The name for applications and people, if any. The platform's own programs never use it."""

    @property
    def advertised(self) -> str:
        """Where applications and people reach it."""
        return self.advertised_host or self.address

    @property
    def has_dns_name(self) -> bool:
        """Whether applications know it by a name."""
        return bool(self.advertised_host) and not _IPV4.fullmatch(self.advertised_host)


def is_loopback(host: str) -> bool:
    """Whether an address is one that only the host itself reaches."""
    return bool(_LOOPBACK.fullmatch(host.casefold()))


def read_hosts(values: Section, config: Fields, *, site_host: str) -> tuple[Host, ...]:
    """Read the hosts from ``hosts``, ``docker`` and ``listeners``, the stack's first host first."""
    engine = values["docker"]["host"]
    listeners = values["listeners"]
    advertised = listeners["advertisedHost"]
    bind = listeners["bindAddress"]
    if named := _named_hosts(values["hosts"], config, first=engine, bind_address=bind):
        if advertised:
            problem = f"is {advertised}, but each host has its own: hosts.N.address or hosts.N.advertisedHost"
            config.fault("listeners.advertisedHost", problem)
        return named
    address = advertised or site_host
    if is_loopback(bind) and not is_loopback(address):
        advice = "Use an address that they can reach, such as 0.0.0.0"
        config.fault("listeners.bindAddress", f"is {bind}, so clients cannot reach {address}. {advice}")
    return (Host(engine=engine, address=address, bind_address=bind),)


def _named_hosts(section: Section, config: Fields, *, first: str, bind_address: str) -> tuple[Host, ...]:
    """Read the section ``hosts``; ``first`` is the engine on which the stack was created."""
    hosts = [_host(name, values, bind_address, config) for name, values in sorted(section.items())]
    counts = Counter(
        [("docker", host.engine) for host in hosts]
        + [("address", host.address) for host in hosts]
        + [("advertisedHost", host.advertised_host) for host in hosts]
    )
    for (key, value), times in counts.items():
        if value and times > 1:
            config.fault("hosts", f"has two hosts with {key}: {value}. Each must be a machine of its own")
    if first and hosts and first not in [host.engine for host in hosts]:
        config.fault(
            "docker.host",
            phrase(f"is {first}, which is none of ", stack_key("hosts"), ". Name the stack's first host"),
        )
    hosts.sort(key=lambda host: host.engine != first)
    if len(hosts) == 1:
        return (replace(hosts[0], name=""),)
    return tuple(replace(host, suffix=f"-{host.name}" if number else "") for number, host in enumerate(hosts))


def check(config: Fields, security: Security, transition: str, mode: str, *, offset: int) -> None:
    """Check the settings that are restricted on several hosts; ``mode`` is the load balancer's, if any."""
    if mode == PROXY:
        config.fault("loadBalancer.mode", "is proxy, which needs all brokers on one host. Use bootstrap")
    if offset > ports.HIGHEST_OFFSET_OF_SEVERAL_HOSTS:
        most = ports.HIGHEST_OFFSET_OF_SEVERAL_HOSTS
        config.fault("portOffset", f"is {offset}. On several hosts, it is at most {most}")
    if DONE not in (transition, security.step) and security.is_on:
        config.fault("listeners.transition", "must wait until security.transition is done")


def check_names(config: Fields, security: Security, hosts: Sequence[Host]) -> None:
    """Refuse names for applications while the platform's programs lack a listener of their own."""
    if not any(host.advertised_host for host in hosts) or (security.is_on and security.step == DONE):
        return
    config.fault(
        "hosts",
        phrase(
            "has an advertisedHost, which needs TLS: without it, the platform's own programs would use the "
            "names, too. First set ",
            stack_key("security.profile"),
            ", and finish its transition",
        ),
    )


def _host(name: str, values: Section, bind_address: str, config: Fields) -> Host:
    engine = values["docker"]
    if not _NAME.fullmatch(name):
        config.fault(f"hosts.{name}", "must have a short lower-case name, such as a or rack-1")
    machine = _MACHINE.match(engine)
    address = values["address"] or (machine["machine"] if machine else "")
    if not _IPV4.fullmatch(address) or is_loopback(address):
        config.fault(
            f"hosts.{name}.address",
            f"{f'is {address}' if address else 'is missing'}. It must be the IPv4 address at which clients "
            "and other hosts reach this one, such as 10.0.0.1",
        )
    advertised = values["advertisedHost"].lower()
    if is_loopback(advertised):
        problem = f"is {advertised}, which leads each application to its own machine"
        config.fault(
            f"hosts.{name}.advertisedHost", f"{problem}. Use a name such as kafka-{name}.example.org"
        )
    bound = bind_address if bind_address == _EVERYWHERE else address
    return Host(
        name=name,
        engine=engine,
        address=address,
        bind_address=bound,
        data_folder=values["dataFolder"],
        advertised_host="" if advertised == address else advertised,
    )
