"""The credential that keeps Kafka from forgetting all passwords when one user is removed."""

from functools import reduce

from messaging.components import KafkaPlatform
from messaging.security.own_users import ANCHOR


def test_the_anchor_is_in_the_first_bucket_of_a_java_hash_map():
    code = reduce(lambda code, character: (31 * code + ord(character)) % 2**32, ANCHOR, 0)

    assert (code ^ code >> 16) % 65_536 == 0


def test_the_anchor_comes_before_all_other_credentials_and_has_no_acl(engine):
    arguments = {"environment": "dev", "security": {"profile": "tls+scram"}, "services": ["checkout"]}

    engine.run(lambda: KafkaPlatform("shop", arguments).team("billing"))

    anchor, *others = engine.of_type("UserScramCredential")
    assert anchor.inputs["username"] == ANCHOR
    assert [anchor.name in other.depends_on() for other in others] == [True] * 3
    assert ANCHOR not in str([engine.mocks.inputs("Acl"), engine.outputs])
