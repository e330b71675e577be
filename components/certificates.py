"""Certificates: the certificate authorities, certificates and passwords of a secured platform."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import pulumi

from messaging.components.container import volume
from messaging.components.docker_hosts import DockerHosts
from messaging.components.dynamic.certificates import DUE_DAYS, Authority, Certificate
from messaging.components.dynamic.password import Password
from messaging.components.dynamic.provider import has_stand_in
from messaging.components.dynamic.secret_files import SecretFiles
from messaging.components.plan import service_logins
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.haproxy_config import OPERATORS_FILE, USERS_FILE
from messaging.components.plan.listeners import CLIENTS_FILE, CLIENTS_TRUST_FILE, OPERATOR, SECURE
from messaging.components.plan.platform import PlatformPlan
from messaging.components.runtime import deployed
from messaging.config.security import MTLS, SCRAM
from messaging.conventions import ports, tokens
from messaging.conventions.naming import (
    BRIDGE,
    DEVICES_AUTHORITY,
    DNS_RECORDS,
    GIVEN_CERTIFICATE,
    GIVEN_EXPIRES,
    LOAD_BALANCER,
    MONITORING,
    MQTT,
    SECRETS,
)
from messaging.devices import rabbit_rules
from messaging.errors import MessagingError
from messaging.security import certificates, own_users
from messaging.security.credentials import OWN_FILE, OWN_TRUST_FILE
from messaging.security.service_login import ServiceLogin
from messaging.texts.phrases import phrase, stack_key

DAYS = 365
"""Validity of the certificates that applications see or present. They are renewed while brokers run."""
OWN_DAYS = 3650
"""Validity of the internal certificates, which are never renewed. Their authority signs nothing else."""
DEVICES_DAYS = 30 * 365
"""Validity of the devices' authority. Replacing it means visiting every device, so it must outlive them."""
ENDS_FILE = "certificates.prom"
"""Prometheus metrics with the expiry time of each certificate that is renewed."""
AUTHORITY_ENDS_FILE = "authorities.prom"
_REGISTRY_TLS_PORT = ports.SCHEMA_REGISTRY + SECURE


class Certificates(pulumi.ComponentResource):
    """The authorities, the logins, and a volume with keys and certificates for each container."""

    profile: str
    trust: pulumi.Output[str]
    """The certificate authorities that applications must trust, as PEM."""
    own: Authority
    """Signs the internal certificates."""
    devices: Authority | None = None
    """Signs the certificates of the MQTT broker, its bridge and its devices. Nothing else trusts it."""
    mqtt_certificate: pulumi.Output[str] | None = None
    """The certificate that devices see."""
    operator: Certificate
    """The client certificate with which Pulumi logs in."""
    logins: dict[str, pulumi.Output[dict[str, Any]]]
    password: pulumi.Output[str] | None = None
    """The operator's password for the web pages; None if they require no login."""
    anchor_password: pulumi.Output[str] | None = None
    """The password of ``own_users.ANCHOR``, which nobody gets; None without SCRAM."""
    generated: list[tuple[pulumi.Resource, pulumi.Output[str]]]
    """Each resource whose secret only the state has, with that secret."""
    files: list[pulumi.Resource]
    """Every container depends on these."""

    def __init__(
        self,
        name: str,
        plan: PlatformPlan,
        users: Iterable[str],
        hosts: DockerHosts,
        prefix: str = "",
        *,
        record: Mapping[str, Any],
    ) -> None:
        """Declares the certificates of all containers, and a login for each of ``users``.

        ``record`` becomes the component's outputs, which a recovery brings back with the secrets.
        """
        options = pulumi.ResourceOptions.merge(hosts.options, pulumi.ResourceOptions(depends_on=hosts.ready))
        super().__init__(tokens.CERTIFICATES, name, None, options)
        self._providers = hosts.providers
        self._prefix = prefix
        self._plan = plan
        self._child = pulumi.ResourceOptions(parent=self)
        self.files = []
        self.generated = []
        self._security = plan.settings.security
        self.profile = plan.settings.security.profile
        self._expiring: dict[str, pulumi.Output[str]] = {}
        self._authorities: dict[str, pulumi.Output[str]] = {}
        self._signer, *others = (self._authority(authority) for authority in self._security.authorities)
        self._trusted = pulumi.Output.concat(*(ca.certificate for ca in (self._signer, *others)))
        self.trust = pulumi.Output.from_input(self._security.given_trust or self._trusted)
        self.own = self._authority("own")
        if plan.containers_of(MQTT):
            # As with the broker's volume: a switch that is set by mistake must not lock all devices out.
            protect = plan.settings.deployment.protect_data or None
            self.devices = self._authority(DEVICES_AUTHORITY, {"days": DEVICES_DAYS}, protect=protect)
        self.operator = self._certificate("operator", own_users.NODE, (), self.own, OWN_DAYS)
        self.logins = {user: self._login(user) for user in users}
        self._service_files: pulumi.Output[dict[str, str]] | None = None
        if self._security.has_users:
            self.password = self._password("operator")
            self._service_files = self._password(own_users.SERVICES).apply(service_logins.files)
        if self.profile == SCRAM:
            self.anchor_password = self._password(own_users.ANCHOR)
        # Monitoring comes last, so its metrics include the expiry of all other certificates.
        for blueprint in plan.containers:
            if blueprint.user:
                self._write_files(blueprint)
        self.register_outputs(record)

    @property
    def exports(self) -> dict[str, Any]:
        """The additional outputs of a secured stack."""
        plan = self._plan
        servers = ",".join(plan.topology.published(OPERATOR))
        logins = (
            {"logins": self.logins, "operatorPassword": self.password} if self._security.has_users else {}
        )
        operators = {"servers": servers, **plan.login.inputs, **plan.own_urls}
        return {**logins, **self._for_browsers(), "authorities": self.trust, "operators": operators}

    def _for_browsers(self) -> dict[str, pulumi.Output[str]]:
        """Returns the output with the signing authority, limited to the names of the load balancers."""
        balancers = self._plan.containers_of(LOAD_BALANCER)
        if self._security.given or not balancers:
            return {}
        names = [name for balancer in balancers for name in self._server_names(balancer.name)]
        signer = pulumi.Output.all(certificate=self._signer.certificate, key=self._signer.key)
        limited = signer.apply(lambda pair: certificates.limited(certificates.Pair(**pair), names))
        return {"browserAuthority": pulumi.Output.unsecret(limited)}

    def client_certificate(self, user: str) -> Certificate:
        """Declares the certificate with which an application logs in as ``user``."""
        return self._certificate(f"{user}-user", user, (), self._signer, DAYS)

    def _authority(
        self, name: str, inputs: Mapping[str, int] | None = None, *, protect: bool | None = None
    ) -> Authority:
        inputs_with_name = {"commonName": f"{self._plan.topology.network} {name}", **(inputs or {})}
        options = pulumi.ResourceOptions(parent=self, protect=protect)
        authority = Authority(f"{self._prefix}{name}-authority", inputs_with_name, options)
        self.generated.append((authority, authority.key))
        self._authorities[name] = authority.certificate
        return authority

    def _authority_metrics(self, generated: Mapping[str, str]) -> str:
        """Returns the expiry of the generated authorities, and of those behind a configured certificate."""
        ends = {name: certificates.expires(text) for name, text in generated.items()}
        security = self._security
        if security.given and not has_stand_in((security.given, security.given_trust)):
            ends[GIVEN_CERTIFICATE] = certificates.issuers_expire(security.given, security.given_trust)
        return certificates.authority_metrics(ends)

    def _password(self, user: str) -> pulumi.Output[str]:
        password = Password(f"{self._prefix}{user}-password", {}, self._child)
        self.generated.append((password, password.value))
        return password.value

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
        issued = Certificate(f"{self._prefix}{name}-certificate", inputs, self._child)
        self.generated.append((issued, issued.key))
        if signer in (self._signer, self.devices):
            self._expiring[name] = issued.certificate
        return issued

    def _login(self, user: str) -> pulumi.Output[dict[str, Any]]:
        if self._security.profile == MTLS:
            issued = self.client_certificate(user)
            return pulumi.Output.secret({"certificate": issued.certificate, "key": issued.key})
        configured = self._security.users.get(user)
        password: pulumi.Input[str] = (
            configured.password if configured and configured.password else self._password(user)
        )
        return pulumi.Output.secret({"username": user, "password": password})

    def _write_files(self, blueprint: Blueprint) -> None:
        """Writes a container's secret files, after the previous one's: brokers reload one at a time."""
        name = blueprint.name
        plan = self._plan
        suffix = blueprint.host.suffix
        node = next((broker for broker in plan.topology.brokers if broker.name == name), None)
        # The address at which applications see this container's certificate, if there is one.
        listener: dict[str, Any] | None = None
        if node:
            listener = {"host": node.operator_host, "port": node.external_port + SECURE}
        elif blueprint.role == LOAD_BALANCER:
            # All of its TLS ports present the same certificate.
            listener = {"host": blueprint.host.address, "port": blueprint.ports[_REGISTRY_TLS_PORT]}
        names = [name]
        if listener:
            settings = plan.settings
            # A node can move to any of the hosts.
            hosts = [host.address for host in settings.hosts] if settings.other_hosts else []
            names += ["localhost", "127.0.0.1", *hosts, listener["host"]]
            names += [node.advertised_host] if node else []
        names = list(dict.fromkeys(names))
        own = self._certificate(name, blueprint.user, tuple(names), self.own, OWN_DAYS)
        files: dict[str, pulumi.Input[str]] = {OWN_FILE: own.together, OWN_TRUST_FILE: self.own.certificate}
        if listener:
            files |= {CLIENTS_FILE: self._server_certificate(name), CLIENTS_TRUST_FILE: self._trusted}
        if blueprint.role == LOAD_BALANCER:
            operator = {"username": own_users.OPERATOR, "password": self.password}
            files |= {OPERATORS_FILE: _passwords([operator]), USERS_FILE: _passwords(self.logins.values())}
        if self.devices and blueprint.role in {MQTT, BRIDGE}:
            files |= self._mqtt_files(blueprint, self.devices)
        if blueprint.role == MONITORING:
            files[ENDS_FILE] = pulumi.Output.all(**self._expiring).apply(certificates.expiry_metrics)
            files[AUTHORITY_ENDS_FILE] = pulumi.Output.all(**self._authorities).apply(self._authority_metrics)
        secrets = volume(
            f"{self._prefix}{name}-secrets{suffix}",
            blueprint.secrets_volume,
            plan.settings.owner,
            SECRETS,
            parent=self,
            provider=self._providers.get(blueprint.host.name),
        )
        inputs = {
            **blueprint.reference,
            "volume": secrets.name,
            "image": blueprint.image,
            "files": self._with_service_login(files),
            "listener": listener,
            "broker": {"id": node.id, "port": node.external_port + OPERATOR} if node else None,
        }
        if listener and (given := self._security.given) and not has_stand_in(given):
            inputs[GIVEN_EXPIRES] = certificates.expires(given).timestamp()
        options = pulumi.ResourceOptions(parent=self, depends_on=[secrets, *self.files[-1:]])
        self.files.append(SecretFiles(f"{self._prefix}{name}-files{suffix}", inputs, options))

    def _mqtt_files(self, blueprint: Blueprint, signer: Authority) -> dict[str, pulumi.Output[str]]:
        """Returns the files with which the MQTT broker and the bridge know each other, and devices."""
        name = f"{blueprint.name}-mqtt"
        if blueprint.role == BRIDGE:
            issued = self._certificate(name, rabbit_rules.BRIDGE, (rabbit_rules.BRIDGE,), signer, DAYS)
        else:
            host = blueprint.host
            names = dict.fromkeys((blueprint.name, "localhost", "127.0.0.1", host.address, host.advertised))
            issued = self._certificate(name, blueprint.name, tuple(names), signer, DAYS)
            self.mqtt_certificate = issued.certificate
        return {rabbit_rules.PAIR_FILE: issued.together, rabbit_rules.AUTHORITY_FILE: signer.certificate}

    def _with_service_login(self, files: Mapping[str, pulumi.Input[str]]) -> Mapping[str, pulumi.Input[str]]:
        """Adds the files of the services' login."""
        if (login := self._service_files) is None:
            return files
        return {**files, **{name: login[name] for name in service_logins.NAMES}}

    def _server_certificate(self, name: str) -> pulumi.Output[str]:
        """Returns the certificate that applications see: the configured one, or a new one."""
        if given := self._security.given:
            self._expiring[GIVEN_CERTIFICATE] = pulumi.Output.secret(given)
            return self._expiring[GIVEN_CERTIFICATE]
        names = self._server_names(name)
        return self._certificate(f"{name}-clients", own_users.NODE, names, self._signer, DAYS).together

    def _server_names(self, name: str) -> tuple[str, ...]:
        """Returns the names in a container's certificate for applications."""
        # A client can bootstrap from any broker, through any of these names.
        for_kafka = self._plan.containers_of(LOAD_BALANCER) if self._plan.settings.load_balancer else ()
        balancers = (balancer.name for balancer in for_kafka)
        # Applications that began before the hosts had names still bootstrap from the addresses.
        addresses = (host.address for host in self._plan.settings.hosts)
        hosts = (*addresses, *_hosts(self._plan))
        return tuple(dict.fromkeys((name, "localhost", "127.0.0.1", *hosts, *balancers)))


def _passwords(logins: Iterable[pulumi.Input[Mapping[str, Any]]]) -> pulumi.Output[str]:
    """Returns the ``Authorization`` header of each login that has a password, one on each line."""
    return pulumi.Output.all(*logins).apply(
        lambda resolved: "".join(
            f"{ServiceLogin(login['username'], login['password']).header}\n"
            for login in resolved
            if login.get("password")
        )
    )


def check_given_certificate(plan: PlatformPlan, prefix: str) -> None:
    """Raises if applications would reject the configured certificate. Warns if it expires soon."""
    security = plan.topology.security
    if not security.given or has_stand_in(_hosts(plan)):
        return
    if faults := list(certificates.faults(security.given, security.given_trust, _hosts(plan))):
        raise MessagingError(phrase(stack_key("security.certificate"), f" {'; it '.join(faults)}"))
    if plan.topology.dns_records:
        _refuse_locking_out(plan, prefix)
    if (days := certificates.days_left(security.given)) <= DUE_DAYS:
        pulumi.warn(f"the certificate in messaging:security.certificate expires in {days} days")


def _refuse_locking_out(plan: PlatformPlan, prefix: str) -> None:
    """Raises if brokers would present the configured certificate at addresses that it is not valid for."""
    security = plan.topology.security
    before = deployed.outputs(tokens.KAFKA_CLUSTER, f"{prefix}kafka")
    if not before or DNS_RECORDS in before:
        return
    hosts = [server.rpartition(":")[0] for server in before["bootstrapServers"].split(",")]
    if any(certificates.faults(security.given, security.given_trust, hosts)):
        raise MessagingError(
            phrase(
                stack_key("security.certificate"),
                f" is not valid for {', '.join(dict.fromkeys(hosts))}, where applications reach the brokers "
                "now. First deploy the names with a certificate that is valid for both, such as the "
                "platform's own, and give applications the names: docs/hosts.md#dns-names",
            )
        )


def _hosts(plan: PlatformPlan) -> tuple[str, ...]:
    """Returns the brokers' host names outside the Docker network."""
    hosts = (broker.advertised_host for broker in plan.topology.brokers)
    return tuple(dict.fromkeys((*(host.advertised for host in plan.settings.hosts), *hosts)))
