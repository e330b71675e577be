"""The whole life cycle of a stack on an existing Kafka cluster, whose earlier data must stay."""

import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Any

import requests
from confluent_kafka import Producer

from tests.support import applications, harness
from tests.support.course import build_node_client
from tests.support.elsewhere import (
    ADOPTED,
    BEFORE,
    IMPORTED,
    KEY,
    NEW,
    SECRET,
    STRANGE,
    Elsewhere,
)
from tests.support.foreign_cluster import PASSWORD, USER

if TYPE_CHECKING:
    from tests.support.harness import Workspace

READING = {"sensor_id": "s1", "timestamp": 1, "value": 21.5, "unit": "celsius"}


@harness.needs("node", "npm")
def test_a_stack_on_an_existing_cluster_works_and_its_destroy_keeps_all_topics(elsewhere: Elsewhere) -> None:
    project = elsewhere.project
    topics_before = elsewhere.topics()
    with ThreadPoolExecutor() as beside:
        built = beside.submit(build_node_client)

        # The preview refuses a topic that is not adopted, and a setting that the cluster would reject.
        elsewhere.catalogue(
            lambda document: document["streams"][NEW]["environments"]["dev"].update(replicas=3)
        )
        refused = project.pulumi("preview", check=False)
        assert refused.code != 0
        assert [word for word in (ADOPTED, "kafka.adopt", f"{NEW}.dlq") if word not in refused.text] == []
        assert elsewhere.topics() == topics_before

        elsewhere.catalogue(lambda document: document["streams"][NEW]["environments"]["dev"].pop("replicas"))
        project.command("messaging", "import", IMPORTED, "--owner", "shop", "--write")
        elsewhere.configure(adopt=[ADOPTED, IMPORTED])
        elsewhere.configure("ui", product="console")
        elsewhere.configure("monitoring", enabled=True)
        project.up("--skip-preview")
        assert elsewhere.messages(ADOPTED) == elsewhere.messages(STRANGE) == BEFORE
        assert {topic for topic in elsewhere.topics() if topic.startswith(IMPORTED)} == {IMPORTED}
        state = project.pulumi("stack", "export").out
        assert PASSWORD not in state
        assert SECRET not in state
        built.result()

    clients_work(project)
    commands_work(project)
    page_and_prometheus_work(elsewhere)

    elsewhere.catalogue(
        lambda document: document["streams"][ADOPTED]["environments"]["dev"].update(retention="9d")
    )
    elsewhere.catalogue(lambda document: document["streams"][IMPORTED].pop("deadLetters"))
    elsewhere.configure(rights=True)
    assert ("update", f"{ADOPTED}-topic") in project.change()
    assert "777600000" in project.command("messaging", "topic", "config", ADOPTED).out
    assert f"{IMPORTED}.dlq.poison" in elsewhere.topics()
    rights_are_those_of_the_catalogue(elsewhere)

    goes_on_with_a_certificate_and_without_a_stream(elsewhere)
    assert project.operations() == []

    topics_before = elsewhere.topics()
    gone = project.pulumi("destroy", "--yes", "--skip-preview")
    assert "nothing was removed" in gone.text
    assert project.remains() == []
    assert elsewhere.cluster.rules() == []
    assert elsewhere.topics() == topics_before
    assert elsewhere.messages(STRANGE) == BEFORE
    assert elsewhere.messages(ADOPTED)[: len(BEFORE)] == BEFORE


def clients_work(project: Workspace) -> None:
    """Checks that both clients write with the printed settings, and bad messages become dead letters."""
    printed = project.command("messaging", "client-config", "--for", "env", "--user", USER).out
    for placeholder, secret in {
        "YOUR-PASSWORD": PASSWORD.replace("'", "'\"'\"'"),
        "YOUR-REGISTRY-USER": KEY,
        "YOUR-REGISTRY-PASSWORD": SECRET,
    }.items():
        assert placeholder in printed
        printed = printed.replace(placeholder, secret)
    outputs = [
        applications.write_reading(language, printed, ADOPTED, READING) for language in ("python", "node")
    ]
    assert all(text.strip().isdigit() for text in outputs), outputs

    processor = subprocess.Popen(
        ["sh", "-euc", f'{printed}\nexec "$@"', "sh", sys.executable, "examples/python/processor.py"],
        cwd=harness.ROOT,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    try:
        harness.wait_for(lambda: letters(project) == len(BEFORE), "a dead letter for each message", 90)
    finally:
        harness.kill(processor)


def letters(project: Workspace) -> int:
    """How many messages were not Avro."""
    rows = project.command("messaging", "-o", "json", "dlq", "list").json()
    return sum(row["messages"] for row in rows if row["queue"].endswith(".poison"))


def commands_work(project: Workspace) -> None:
    """Checks `doctor`, `health` and `endpoints`."""
    # `doctor` passes only if the preview, every broker and the registry work.
    assert project.command("messaging", "doctor").code == 0
    assert project.command("messaging", "-o", "json", "health").json()["monitoring"] == {"blind": ""}
    assert ADOPTED in project.command("messaging", "endpoints").out


def page_and_prometheus_work(elsewhere: Elsewhere) -> None:
    """Checks that console and Prometheus show the cluster, and that `docker inspect` shows no secret."""
    project = elsewhere.project
    outputs = project.outputs()
    page = f"{outputs['uiUrl']}/api/clusters/{project.name('iot-platform-dev')}"
    subjects = requests.get(f"{page}/subjects", timeout=20)
    assert f"{ADOPTED}-value" in subjects.text

    def series(query: str) -> list[dict[str, dict[str, str]]]:
        answer = requests.get(f"{outputs['prometheusUrl']}/api/v1/query", {"query": query}, timeout=20)
        return list(answer.json()["data"]["result"])

    def measured() -> set[str]:
        return {entry["metric"]["topic"] for entry in series("kafka_topic_partition_current_offset")}

    harness.wait_for(lambda: ADOPTED in measured(), "metrics of the stack's topics")
    assert STRANGE not in measured(), "it is another team's"
    harness.wait_for(lambda: series("messaging_canary_read_total > 0"), "a probe of the canary")
    names = ("kafka-ui-dev", "prometheus-dev", "kafka-canary-dev")
    inspected = str([project.container(name).attrs for name in names])
    assert PASSWORD not in inspected
    assert SECRET not in inspected


def rights_are_those_of_the_catalogue(elsewhere: Elsewhere) -> None:
    """Checks that the catalogue's service may write, a stranger may not, and the stack still has access."""
    refused = {}
    for user in ("sensor-gateway", "stranger"):
        elsewhere.cluster.add_user(user)
        settings = elsewhere.cluster.settings("scram", user) | {
            "message.timeout.ms": "9000",
            "log_level": "0",
        }
        producer = Producer(settings)
        producer.produce(
            ADOPTED, b"written", on_delivery=lambda error, _, user=user: refused.update({user: error})
        )
        assert producer.flush(20) == 0
    assert refused["sensor-gateway"] is None
    assert refused["stranger"].name() == "TOPIC_AUTHORIZATION_FAILED"
    assert elsewhere.messages(ADOPTED)[-1] == b"written"


def goes_on_with_a_certificate_and_without_a_stream(elsewhere: Elsewhere) -> None:
    """Switches to the cluster's mTLS listener, and deletes one stream with its messages."""
    project = elsewhere.project
    cluster = elsewhere.cluster

    def remove(document: dict[str, Any]) -> None:
        del document["streams"][NEW]
        document["deleted"] = [NEW]

    elsewhere.catalogue(remove)
    for file in (project.root / "schemas").glob(f"{NEW}*.avsc"):
        file.unlink()
    for folder in (project.root / "schemas" / "history").glob(f"{NEW}-*"):
        shutil.rmtree(folder)
    (project.root / "client.pem").write_text(cluster.client.certificate)
    elsewhere.configure(
        brokers=cluster.brokers("certificate"),
        login="certificate",
        user=None,
        rights=None,
        certificate="client.pem",
    )
    project.pulumi("config", "rm", "messaging:kafkaPassword")
    project.set_secret("messaging:kafkaKey", text=cluster.client.key)
    project.up("--skip-preview")
    assert ADOPTED in project.command("messaging", "topic", "list").out
    assert not {topic for topic in elsewhere.topics() if topic.startswith(NEW)}
