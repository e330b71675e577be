"""`manage` in a user's program: its prefix stays the service's own, in any order of declarations."""

import pulumi
import pytest

from messaging.components import Client, KafkaPlatform, SharedPlatform, Stream
from tests.unit.components.test_client import declare, granted
from tests.unit.components.test_team import exported, run

pytestmark = pytest.mark.usefixtures("configure")


def manager(kafka):
    Client("app", platform=kafka, manage=["app-*"])


def stream(kafka):
    Stream("app-totals", platform=kafka, owner="shop", purpose="Totals.")


def test_a_managing_client_and_its_second_user_get_the_same_rights(engine):
    security = {"profile": "tls+scram", "users": {"app-2": {"as": "app"}}}

    engine.run(lambda: manager(declare(None, security=security)[0]))

    assert granted(engine) == granted(engine, "app-2") >= {("Create", "app-"), ("Delete", "app-")}


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize(
    ("other", "words"),
    [
        (stream, "could delete declared topics .app-totals"),
        (lambda kafka: Client("app-eu", platform=kafka), "topics of the service app-eu"),
        (lambda kafka: Client("loader", platform=kafka, produce=["app-in*"]), "topics of the service loader"),
    ],
)
def test_a_prefix_that_covers_the_topics_of_others_is_refused(engine, order, other, words):
    def program():
        kafka = KafkaPlatform("shop", environment="dev")
        for part in (manager, other)[::order]:
            part(kafka)

    with pytest.raises(pulumi.RunError, match=words):
        engine.run(program)


@pytest.mark.parametrize(
    ("services", "later", "words"),
    [
        ([], stream, "could delete declared topics"),
        ([], manager, "Give all in one place"),
        ([], lambda kafka: kafka.team("app-eu"), "does not begin with app"),
        (["app-eu"], lambda _: None, "topics of the service app-eu"),
    ],
)
def test_a_program_cannot_declare_under_the_catalogues_prefix(engine, tmp_path, services, later, words):
    folder = tmp_path / "own"
    folder.mkdir()
    (folder / "streams.yaml").write_text(
        "services: {app: {manage: [app-*]}}\n"
        "topics: {raw: {owner: shop, purpose: Bytes., environments: "
        "{dev: {partitions: 1, retention: 1d}, prod: {partitions: 1, retention: 1d}}}}"
    )

    with pytest.raises(pulumi.RunError, match=words):
        engine.run(lambda: later(declare(catalogue=folder, services=services)[0]))


@pytest.mark.parametrize(
    ("manage", "words"), [(True, "must be a list"), (["app-x"], "end with"), (["app*"], "name and a dash")]
)
def test_a_wrong_value_is_refused(engine, manage, words):
    with pytest.raises(pulumi.RunError, match=words):
        engine.run(lambda: Client("app", platform=declare(None)[0], manage=manage))


@pytest.mark.usefixtures("engine")
def test_a_teams_client_cannot_manage_topics():
    _, access = exported()

    with pytest.raises(pulumi.RunError, match="manage is not for teams"):
        run(lambda: manager(SharedPlatform("kafka", access)))


@pytest.mark.parametrize(
    ("name", "prefix", "words"), [("a.b", "a.b-*", "set application.id"), ("ksql", "_ksql*", "kafka-acls")]
)
def test_names_that_an_application_brings_are_refused_with_a_way_on(engine, name, prefix, words):
    with pytest.raises(pulumi.RunError, match=words):
        engine.run(lambda: Client(name, platform=KafkaPlatform("shop", environment="dev"), manage=[prefix]))


def test_a_quix_client_reads_the_settings_of_its_streams(engine):
    def program():
        kafka = declare(None, security={"profile": "tls+scram"})[0]
        totals = Stream("totals", platform=kafka, owner="shop", purpose="Totals.")
        Client("app", platform=kafka, produce=[totals], manage=["changelog__app--*"])

    engine.run(program)

    assert granted(engine) >= {("DescribeConfigs", "totals"), ("Create", "changelog__app--")}
