"""Plans a team's ACLs, and finds the reasons to refuse a team or its streams."""

from collections.abc import Iterable, Iterator

from messaging.config.security import DONE
from messaging.config.settings import Settings
from messaging.security import own_users, teams
from messaging.streams.model import Catalogue
from messaging.streams.rights import GROUP, PREFIXED, TOPIC, TRANSACTION, AclRule

_MANAGE = ("Create", "Delete", "Alter", "AlterConfigs")
"""These operations imply Describe and DescribeConfigs."""
_USE = ((TOPIC, "Read"), (TOPIC, "Write"), (GROUP, "Read"), (TRANSACTION, "Write"))


def rules(team: str) -> tuple[AclRule, ...]:
    """Returns the team's ACLs. None is on the cluster, so the team can grant no rights and set no quotas."""
    prefix = teams.prefix(team)
    return (
        *(AclRule(teams.stack_user(team), TOPIC, prefix, operation, PREFIXED) for operation in _MANAGE),
        *(
            AclRule(teams.application_user(team), kind, prefix, operation, PREFIXED)
            for kind, operation in _USE
        ),
    )


def faults(team: object, settings: Settings, users: Iterable[str]) -> Iterator[str]:
    """Yields why a platform with these users cannot have the team."""
    if not isinstance(team, str) or not teams.NAME.fullmatch(team):
        yield "the name must begin with a-z and have at most 40 of a-z, 0-9 and -. The dot is added for you"
    elif team in own_users.RESERVED:
        yield f"the name {own_users.reserved(team)}"
    else:
        # A producer from an earlier release may use every transactional id that begins with its name.
        yield from (
            f"the service {user} could take over the team's transactional ids. Choose a name that does not "
            f"begin with {user}"
            for user in sorted(users)
            if team.startswith(user)
        )
    if settings.existing:
        yield "the cluster in `kafka` is somebody else's, so this stack cannot create logins there"
    elif not settings.security.has_users:
        yield "Kafka cannot limit a team without logins. Use security.profile tls+scram or mtls"
    elif settings.security.step != DONE:
        yield "during security.transition, clients without a login have all rights. Finish it first"


def stream_faults(team: str, declared: Catalogue) -> Iterator[str]:
    """Yields what a team's login may not do for a stream. ``team`` is empty while it is unknown."""
    prefix = teams.prefix(team) if team else ""
    for stream in declared.entries:
        if not stream.name.startswith(prefix):
            yield f"name is {stream.name}, but the team may use only names that begin with {prefix!r}"
        if stream.quotas:
            yield "quotas apply to the whole cluster, so a team cannot set them. Remove them"
    for subject in (*(type_.name for type_ in declared.types), *(pin.subject for _, pin in declared.pinned)):
        if not subject.startswith(prefix):
            yield f"types has the subject {subject}, outside the prefix {prefix!r}. Use the namespace {team}"


def names_in(catalogue: Catalogue) -> list[str]:
    """Returns a catalogue's topics and subjects."""
    topics = (topic for entry in catalogue.entries for topic in entry.topic_names)
    return [*topics, *(subject.name for subject in catalogue.registered)]


def taken(team: str, names: Iterable[str]) -> Iterator[str]:
    """Yields a fault if topics or subjects of the platform's own stack have the team's prefix."""
    prefix = teams.prefix(team)
    if inside := sorted({name for name in names if name.startswith(prefix)}):
        yield (
            f"the team {team} owns all that begins with {prefix!r}, so it could change and delete "
            f"{', '.join(inside)} of this stack. Choose another name for the team or the stream"
        )
