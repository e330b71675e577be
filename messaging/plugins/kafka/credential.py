"""SCRAM credentials, by which Kafka checks passwords. Kafka shows everything but the password."""

from typing import Any

from messaging.plugins.kafka.cluster import Entry
from messaging.plugins.provider.resource import ProviderError
from messaging.plugins.provider.values import UNKNOWN, Values

_ABSENT = "RESOURCE_NOT_FOUND"


class UserScramCredential(Entry):
    """The resource ``kafka:index/userScramCredential:UserScramCredential``."""

    def preview(self, news: Values) -> None:
        """Refuses a password that a preview does not know. The official plugin crashes on it."""
        if news.get("password") == UNKNOWN:
            raise ProviderError("the password is not known in this preview: give it a stand-in")

    def identify(self, inputs: Values) -> str:
        """User and mechanism."""
        return f"{inputs['username']}|{inputs['scramMechanism']}"

    def request_change(self, olds: Values, news: Values) -> None:
        """Sets the password, unless the state has it already. The official plugin trusts the state, too."""
        from confluent_kafka.admin import ScramCredentialInfo, UserScramCredentialUpsertion

        if olds and not self.diff(olds, news):
            return
        info = ScramCredentialInfo(_mechanism(news["scramMechanism"]), news["scramIterations"])
        self._alter(UserScramCredentialUpsertion(news["username"], info, news["password"].encode()), "set")

    def read(self, identifier: str, known: Values) -> Values | None:
        """Reads the iterations. The password cannot be read, so the last known one is kept."""
        user, mechanism = identifier.rsplit("|", 1)
        problem = f"cannot look up the credentials of {user}"
        answer = self.system.ask(problem, "describe_user_scram_credentials", [user], unless=_ABSENT)
        if not answer:
            return None
        for info in answer[user].scram_credential_infos:
            if info.mechanism == _mechanism(mechanism):
                facts = {"username": user, "scramMechanism": mechanism, "scramIterations": info.iterations}
                return known | facts
        return None

    def request_deletion(self, identifier: str, outputs: Values) -> None:  # noqa: ARG002 - the id is enough
        """Deletes the credential."""
        from confluent_kafka.admin import UserScramCredentialDeletion

        user, mechanism = identifier.rsplit("|", 1)
        self._alter(UserScramCredentialDeletion(user, _mechanism(mechanism)), "remove")

    def _alter(self, alteration: Any, verb: str) -> None:
        problem = f"cannot {verb} the credential of {alteration.user}"
        self.system.ask(problem, "alter_user_scram_credentials", [alteration], unless=_ABSENT)


def _mechanism(name: str) -> Any:
    from confluent_kafka.admin import ScramMechanism

    return ScramMechanism[name.replace("-", "_")]
