"""Certificates: everything with which containers and users of a platform prove who they are.

Containers have theirs on a volume of each. There is nothing of it for a platform that is open to everybody.
"""

import base64
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import pulumi

from components.container import volume
from components.docker_hosts import DockerHosts
from components.dynamic.certificates import DUE_DAYS, Authority, Certificate
from components.dynamic.password import Password
from components.dynamic.secret_files import SecretFiles
from components.plan.blueprint import Blueprint
from components.plan.haproxy_config import OPERATORS_FILE, USERS_FILE
from components.plan.listeners import CLIENTS_FILE, CLIENTS_TRUST_FILE, OPERATOR, SECURE
from components.plan.platform import Platform
from messaging import ports, tokens
from messaging.config.security import MTLS
from messaging.errors import MessagingError
from messaging.naming import LOAD_BALANCER, MONITORING, SECRETS
from messaging.security import certificates, own_users
from messaging.security.credentials import OWN_FILE, OWN_TRUST_FILE

DAYS = 365
"""Of what applications see and users show, which is renewed while brokers run."""
OWN_DAYS = 3650
"""Of what the platform's containers and programs show each other. Its authority signs nothing else, and no
container and no provider has to take up another one.
"""
ENDS_FILE = "certificates.prom"
"""For Prometheus: when each of those ends that are renewed."""
_REGISTRY_DOOR = ports.SCHEMA_REGISTRY + SECURE


class Certificates(pulumi.ComponentResource):
    """Authorities, a certificate for each container, logins, and the volumes with containers' files."""

    profile: str
    trust: pulumi.Output[str]
    """Whom applications are to trust, as PEM."""
    own: Authority
    """Signs what the platform's own programs show."""
    operator: Certificate
    """With which Pulumi gets in."""
    logins: dict[str, pulumi.Output[dict[str, Any]]]
    password: pulumi.Output[str] | None = None
    """The operator's, for pages in a browser; None where those ask nobody."""
    files: list[pulumi.Resource]
    """What every container waits for."""

    def __init__(self, name: str, planned: Platform, users: Iterable[str], hosts: DockerHosts) -> None:
        """Declares the certificates of all containers, and a login for each of ``users``."""
        super().__init__(tokens.CERTIFICATES, name, None, hosts.options)
        self._providers = hosts.providers
        self._planned, self._below, self.files = planned, pulumi.ResourceOptions(parent=self), []
        self._security, self.profile = planned.settings.security, planned.settings.security.profile
        self._ends: dict[str, pulumi.Output[str]] = {}
        self._signer, *others = (self._authority(authority) for authority in self._security.authorities)
        self._trusted = pulumi.Output.concat(*(one.certificate for one in (self._signer, *others)))
        self.trust = pulumi.Output.from_input(self._security.given_trust or self._trusted)
        self.own = self._authority("own")
        self.operator = self._certificate("operator", own_users.NODE, (), self.own, OWN_DAYS)
        self.logins = {user: self._login(user) for user in users}
        if self._security.has_users:
            self.password = Password("operator-password", {}, self._below).value
        # Those that watch are last, and are told of all others.
        for blueprint in planned.containers:
            if blueprint.user:
                self._give(blueprint)
        self.register_outputs({})

    @property
    def exports(self) -> dict[str, Any]:
        """The outputs that a secured stack has in addition."""
        plan = self._planned
        servers = ",".join(plan.topology.published(OPERATOR))
        logins = (
            {"logins": self.logins, "operatorPassword": self.password} if self._security.has_users else {}
        )
        operators = {"servers": servers, **plan.login.inputs, **plan.own_urls}
        return {**logins, "authorities": self.trust, "operators": operators}

    def _authority(self, name: str) -> Authority:
        common_name = f"{self._planned.topology.network} {name}"
        return Authority(f"{name}-authority", {"commonName": common_name}, self._below)

    def _certificate(
        self, name: str, common_name: str, names: Sequence[str], signer: Authority, days: int
    ) -> Certificate:
        inputs = {
            "commonName": common_name,
            "names": list(names),
            "days": days,
            "signerCertificate": signer.certificate,
            "signerKey": signer.key,
        }
        made = Certificate(f"{name}-certificate", inputs, self._below)
        if signer is self._signer:
            self._ends[name] = made.certificate
        return made

    def _login(self, user: str) -> pulumi.Output[dict[str, Any]]:
        if self._security.profile == MTLS:
            made = self._certificate(f"{user}-user", user, (), self._signer, DAYS)
            return pulumi.Output.secret({"certificate": made.certificate, "key": made.key})
        said = self._security.users.get(user)
        password: pulumi.Input[str] = (
            said.password if said and said.password else Password(f"{user}-password", {}, self._below).value
        )
        return pulumi.Output.secret({"username": user, "password": password})

    def _give(self, blueprint: Blueprint) -> None:
        """Makes a container's files; one after another, so that no two brokers take up new ones at once."""
        name, planned, suffix = blueprint.name, self._planned, blueprint.host.suffix
        node = next((broker for broker in planned.topology.brokers if broker.name == name), None)
        # Where it can be seen which certificate a container shows to applications, if it does.
        listener: dict[str, Any] | None = None
        if node:
            listener = {"host": node.advertised_host, "port": node.external_port + SECURE}
        elif blueprint.role == LOAD_BALANCER:
            # All of its doors show the same.
            listener = {"host": blueprint.host.address, "port": blueprint.ports[_REGISTRY_DOOR]}
        names = [name]
        if listener:
            settings = planned.settings
            # A node may move to each of several hosts.
            hosts = [host.address for host in settings.hosts] if settings.other_hosts else []
            names += ["localhost", "127.0.0.1", *hosts, listener["host"]]
        names = list(dict.fromkeys(names))
        own = self._certificate(name, blueprint.user, tuple(names), self.own, OWN_DAYS)
        files: dict[str, pulumi.Input[str]] = {OWN_FILE: own.together, OWN_TRUST_FILE: self.own.certificate}
        if listener:
            files |= {CLIENTS_FILE: self._shown(name), CLIENTS_TRUST_FILE: self._trusted}
        if blueprint.role == LOAD_BALANCER:
            operator = {"username": own_users.OPERATOR, "password": self.password}
            files |= {OPERATORS_FILE: _passwords([operator]), USERS_FILE: _passwords(self.logins.values())}
        if blueprint.role == MONITORING:
            files[ENDS_FILE] = pulumi.Output.all(**self._ends).apply(certificates.ends)
        kept = volume(
            f"{name}-secrets{suffix}",
            blueprint.secrets_volume,
            planned.settings.owner,
            SECRETS,
            parent=self,
            provider=self._providers.get(blueprint.host.name),
        )
        inputs = {
            **blueprint.reference,
            "volume": kept.name,
            "image": blueprint.image,
            "files": files,
            "listener": listener,
            "broker": {"id": node.id, "port": node.external_port + OPERATOR} if node else None,
        }
        options = pulumi.ResourceOptions(parent=self, depends_on=[kept, *self.files[-1:]])
        self.files.append(SecretFiles(f"{name}-files{suffix}", inputs, options))

    def _shown(self, name: str) -> pulumi.Output[str]:
        """What applications see: the certificate that the stack names, or one that is made here."""
        if given := self._security.given:
            self._ends["given"] = pulumi.Output.secret(given)
            return self._ends["given"]
        # Bootstrap goes to any broker, by any way.
        balancers = (one.name for one in self._planned.containers_of(LOAD_BALANCER))
        names = tuple(dict.fromkeys((name, "localhost", "127.0.0.1", *_hosts(self._planned), *balancers)))
        return self._certificate(f"{name}-clients", own_users.NODE, names, self._signer, DAYS).together


def _passwords(logins: Iterable[pulumi.Input[Mapping[str, Any]]]) -> pulumi.Output[str]:
    """What clients send that log in like this; certificates need no list."""
    return pulumi.Output.all(*logins).apply(
        lambda found: "".join(
            f"Basic {base64.b64encode('{username}:{password}'.format(**one).encode()).decode()}\n"
            for one in found
            if one.get("password")
        )
    )


def check_given_certificate(planned: Platform) -> None:
    """Returns if applications will take what the platform is to show them; before that ends, it warns."""
    security = planned.topology.security
    if not security.given:
        return
    if faults := list(certificates.faults(security.given, security.given_trust, _hosts(planned))):
        raise MessagingError(f"messaging:security.certificate {'; it '.join(faults)}")
    if (left := certificates.days_left(security.given)) <= DUE_DAYS:
        pulumi.warn(f"the certificate that messaging:security.certificate names ends in {left} days")


def _hosts(planned: Platform) -> tuple[str, ...]:
    """How applications beyond the Docker network call the brokers."""
    hosts = (broker.advertised_host for broker in planned.topology.brokers)
    return tuple(dict.fromkeys((*(host.address for host in planned.settings.hosts), *hosts)))
