"""An existing Kafka with data and a registry, and a project that deploys to it."""

import shutil
import ssl
from contextlib import closing, contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler
from typing import TYPE_CHECKING, Any

import requests
import yaml
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from messaging.security import certificates
from messaging.security.credentials import load
from tests.support import foreign_cluster, harness
from tests.support.foreign_cluster import PASSWORD, USER
from tests.support.http_server import serving

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from messaging.security.certificates import Pair
    from tests.support.foreign_cluster import ForeignCluster
    from tests.support.harness import Workspace

ADOPTED = "sensor-data"
IMPORTED = "payments"
STRANGE = "orders"
NEW = "notifications"
BEFORE = [f"written before {number}".encode() for number in range(20)]
KEY = "REGISTRYKEY"
SECRET = "registry-secret-0123456789"
PAYMENT = """{"type": "record", "name": "Payment", "doc": "A payment.",
    "fields": [{"name": "amount", "type": "long", "doc": "In cents."}]}"""


@contextmanager
def registry(cluster: ForeignCluster, authority: Pair) -> Iterator[str]:
    """A Schema Registry for the cluster, behind a TLS proxy that requires an API key."""

    class Door(BaseHTTPRequestHandler):
        def answer(self) -> None:
            content = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            asks = requests.auth.HTTPBasicAuth(KEY, SECRET)(requests.Request("GET", inside).prepare())
            status = 401
            body = b'{"error_code": 40101, "message": "Unauthorized"}'
            if self.headers.get("Authorization") == asks.headers["Authorization"]:
                kind = {name: text for name, text in self.headers.items() if name.lower() == "content-type"}
                response = requests.request(
                    self.command, inside + self.path, data=content, headers=kind, timeout=30
                )
                status = response.status_code
                body = response.content
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_POST = do_PUT = do_DELETE = answer  # noqa: N815 - the server's names

        def log_message(self, *_: object) -> None:
            pass

    with foreign_cluster.registry(cluster) as inside:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        pair = certificates.issue(authority, "registry", [cluster.host], days=2)
        load(context, pair.key + pair.certificate)
        with serving(Door, cluster.host, context) as port:
            yield f"https://{cluster.host}:{port}"


@dataclass
class Elsewhere:
    """An existing cluster with its data, and a project that deploys to it."""

    cluster: ForeignCluster
    project: Workspace

    @property
    def settings(self) -> dict[str, Any]:
        return {**self.cluster.settings("scram"), "log_level": 0}

    def messages(self, topic: str) -> list[bytes]:
        """The values of a topic with one partition, from its beginning."""
        values: list[bytes] = []
        with closing(Consumer(self.settings | {"group.id": "judge", "enable.partition.eof": True})) as reader:
            reader.assign([TopicPartition(topic, 0, 0)])
            while (record := reader.poll(30)) and not record.error():
                values.append(record.value())
        return values

    def topics(self) -> set[str]:
        return {*AdminClient(self.settings).list_topics(timeout=20).topics}

    def catalogue(self, change: Any) -> None:
        """Edits schemas/streams.yaml."""
        file = self.project.root / "schemas" / "streams.yaml"
        document = yaml.safe_load(file.read_text())
        change(document)
        file.write_text(yaml.safe_dump(document, sort_keys=False))

    def configure(self, section: str = "kafka", **changes: Any) -> None:
        """Edits a section of the stack's file; None takes a key out."""
        file = self.project.root / "Pulumi.dev.yaml"
        document = yaml.safe_load(file.read_text())
        values = document["config"].get(f"messaging:{section}", {}) | changes
        document["config"][f"messaging:{section}"] = {
            key: value for key, value in values.items() if value is not None
        }
        file.write_text(yaml.safe_dump(document, sort_keys=False))


@contextmanager
def prepared(tmp_path: Path) -> Iterator[Elsewhere]:
    """The cluster already has a topic of the catalogue, one to import, and one of another team."""
    project = harness.new_workspace(tmp_path, environment={"PULUMI_OPTION_POLICY_PACK": ""})
    signer = certificates.authority("the registry's authority", days=2)
    with foreign_cluster.running() as cluster, registry(cluster, signer) as address:
        existing = Elsewhere(cluster, project)
        admin = AdminClient(existing.settings)
        for future in admin.create_topics(
            [NewTopic(name, 1, 1) for name in (ADOPTED, IMPORTED, STRANGE)]
        ).values():
            future.result(30)
        producer = Producer(existing.settings)
        for topic in (ADOPTED, STRANGE):
            for text in BEFORE:
                producer.produce(topic, text)
        assert producer.flush(30) == 0

        def only_two(document: dict[str, Any]) -> None:
            for name in document["streams"].keys() - {ADOPTED, NEW}:
                del document["streams"][name]
                for file in (project.root / "schemas").glob(f"{name}*.avsc"):
                    file.unlink()
                for folder in (project.root / "schemas" / "history").glob(f"{name}-*"):
                    shutil.rmtree(folder)

        existing.catalogue(only_two)
        (project.root / "ca.pem").write_text(cluster.authority.certificate)
        existing.configure(
            brokers=cluster.brokers("scram"), login="scram-sha-512", user=USER, authority="ca.pem"
        )
        (project.root / "registry.pem").write_text(signer.certificate)
        requests.post(
            f"{address}/subjects/{IMPORTED}-value/versions",
            json={"schema": PAYMENT},
            auth=(KEY, SECRET),
            verify=str(project.root / "registry.pem"),
            timeout=30,
        ).raise_for_status()
        existing.configure("schemaRegistry", url=address, user=KEY, authority="registry.pem")
        for name, secret in (("kafkaPassword", PASSWORD), ("schemaRegistryPassword", SECRET)):
            project.set_secret(f"messaging:{name}", text=secret)
        with project:
            yield existing
