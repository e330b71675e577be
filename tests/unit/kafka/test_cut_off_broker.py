"""An idle consumer's question to the cluster. librdkafka's mock cluster has no controller to ask."""

import struct
import subprocess
import sys
import threading
from socketserver import StreamRequestHandler, ThreadingTCPServer

from kafka.protocol.metadata import MetadataRequest, MetadataResponse

API_VERSIONS = 18
UNSUPPORTED_VERSION = 35
WATCHING = """
import sys, time
from confluent_kafka.admin import AdminClient
from messaging.kafka.cut_off_broker import REFRESH, CutOffWatcher

admin = AdminClient({"bootstrap.servers": sys.argv[1]})
admin.list_topics("orders", 30)
print("connected", flush=True)
input()
watcher = CutOffWatcher(lambda: admin, {REFRESH: 1})
for _ in ("question", "answer"):
    while not watcher.is_due:
        time.sleep(0.01)
    assert watcher.other_brokers(None, "orders") == ""
"""


class Broker(StreamRequestHandler):
    """Answers only which requests it has, and which brokers the cluster has."""

    def handle(self):
        while head := self.rfile.read(4):
            request = self.rfile.read(*struct.unpack(">i", head))
            key, version = struct.unpack_from(">hh", request)
            body = self.versions(version) if key == API_VERSIONS else self.metadata(request, version)
            self.wfile.write(struct.pack(">i", 4 + len(body)) + request[4:8] + body)

    def versions(self, version):
        return struct.pack(">hihhhhhh", UNSUPPORTED_VERSION if version else 0, 2, API_VERSIONS, 0, 0, 3, 4, 4)

    def metadata(self, request, version):
        asked = MetadataRequest.decode(request, version=version, header=True).topics or ()
        self.server.empty_answers += not self.server.brokers
        topics = [(0, topic.name, False, []) for topic in asked]
        answer = MetadataResponse(brokers=self.server.brokers, cluster_id="c", controller_id=1, topics=topics)
        return answer.encode(version=version)


def test_the_question_survives_an_answer_without_brokers():
    """Kafka gives it while all brokers are fenced. librdkafka aborts if it has no topic either."""
    with ThreadingTCPServer(("127.0.0.1", 0), Broker) as server:
        host, port = server.server_address
        server.brokers = [(1, host, port, None)]
        server.empty_answers = 0
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        command = [sys.executable, "-c", WATCHING, f"{host}:{port}"]
        try:
            with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as watching:
                assert watching.stdout.readline() == b"connected\n"
                server.brokers = []
                watching.communicate(b"\n", timeout=60)
        finally:
            server.shutdown()

    assert (watching.returncode, server.empty_answers > 0) == (0, True)
