"""Decides which producers keep the wide ACL on transactional ids, and warns of services that share ids.

A producer gets the ids ``NAME`` and ``NAME-…``. Earlier releases gave it the wide ACL: every id that begins
with ``NAME``. A deployed application may rely on that, so only an override takes it away.
"""

from collections.abc import Collection, Iterable
from typing import Self

import pulumi

from messaging.components import legacy
from messaging.components.runtime import deployed
from messaging.config.settings import Settings
from messaging.conventions import tokens
from messaging.streams import rights
from messaging.streams.rights import AclRule
from messaging.texts.phrases import for_any_program, override_example, phrase

_RECORD = "wideTransactionalIds"
_OVERRIDE = "narrow the transactional ids of {}"


class TransactionRights:
    """The rights on transactional ids of one platform's services."""

    def __init__(self, wide: Iterable[str] = (), overrides: Collection[str] = ()) -> None:
        """``wide`` are the services that have had the wide ACL so far."""
        self.wide = frozenset(name for name in wide if _OVERRIDE.format(name) not in overrides)
        self._granted: set[AclRule] = set()
        self._warned: set[tuple[str, str]] = set()

    @classmethod
    def of_existing_cluster(cls, settings: Settings) -> Self:
        """Finds the wide ACLs in the state."""
        return cls(_deployed_prefixes(), settings.overrides)

    @classmethod
    def of_own_cluster(cls, settings: Settings, services: Iterable[str], prefix: str) -> Self:
        """Reads the :attr:`record`. Without one, each deployed service is from an earlier release.

        The state's ACLs do not tell: a repair, a recovery and a refresh take lost ones out of it.
        """
        recorded = deployed.outputs(tokens.CERTIFICATES, f"{prefix}certificates").get(_RECORD)
        if recorded is not None:
            return cls({*services} & {*recorded}, settings.overrides)
        return cls(
            (name for name in services if legacy.may_have_wide_acl(name, settings, prefix)),
            settings.overrides,
        )

    @property
    def record(self) -> dict[str, list[str]]:
        """The outputs of ``Certificates``. As the secrets' parent, it is in the backup's copy of them."""
        return {_RECORD: sorted(self.wide)}

    def warn_of_shared_ids(self, rules: Iterable[AclRule]) -> None:
        """Adds rules to those granted so far, and warns of each service that can use another's ids."""
        self._granted.update(rule for rule in rules if rule.kind == rights.TRANSACTION)
        for rule, other in sorted(rights.shared_transactional_ids(self._granted)):
            if (rule.user, other) not in self._warned and (advice := _advice(rule.user, other)):
                self._warned.add((rule.user, other))
                pulumi.log.warn(
                    f"the service {rule.user} can abort the transactions of {other}, because it may use "
                    f"every transactional id that begins with {rule.name!r}. {advice}"
                )


def _advice(service: str, other: str) -> str:
    """Says how to separate two services' ids; empty if only a new name helps, and both are deployed."""
    if other.startswith(f"{service}-"):
        are_deployed = {service, other} <= {name.removesuffix("-") for name in _deployed_prefixes()}
        return "" if are_deployed else f"If {other} uses transactions, rename one of the two"
    return for_any_program(
        phrase(
            f"If it needs no ids but {service} and {service}-…, take the others away with ",
            override_example(_OVERRIDE.format(service)),
        )
    )


def _deployed_prefixes() -> set[str]:
    """Returns the prefixes of transactional ids that the state's ACLs allow."""
    wanted = {
        "aclPermissionType": "Allow",
        "aclOperation": "Write",
        "aclResourceType": rights.TRANSACTION,
        "resourcePatternTypeFilter": rights.PREFIXED,
    }
    acls = map(deployed.revealed, deployed.all_of(tokens.ACL))
    return {acl["aclResourceName"] for acl in acls if wanted.items() <= acl.items()}
