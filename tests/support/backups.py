"""Topics of one test on a real Kafka, their archives, and restores that are killed."""

import logging
import uuid
from contextlib import closing, contextmanager
from unittest.mock import patch

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.backup.archive import snapshot
from messaging.backup.archive.archive import ArchiveReader, ArchiveWriter
from messaging.backup.log.reader import LogReader, watermarks
from messaging.backup.log.writer import LogWriter
from messaging.backup.restore.job import RestoreJob
from messaging.backup.restore.restoring import Restore
from messaging.backup.restore.source import of_archive
from messaging.kafka import cluster as nodes
from messaging.kafka import configs
from messaging.registry.client import RegistryClient
from tests.support import harness, site_images

KILLED_AFTER_A_BATCH = """
import os, signal
from messaging.cli.main import main
from messaging.backup.log.writer import LogWriter

write = LogWriter.write
LogWriter.write = lambda *given: (write(*given), os.kill(os.getpid(), signal.SIGKILL))
main()
"""
"""For `python -c`: the command `messaging`, which is killed once it has restored one batch."""


@contextmanager
def progress(listener):
    """Passes each line of progress to a function."""
    log = logging.getLogger("messaging.backup")
    handler = logging.Handler()
    handler.emit = lambda record: listener(record.getMessage())
    log.setLevel(logging.INFO)
    log.addHandler(handler)
    try:
        yield
    finally:
        log.removeHandler(handler)


class Kafka:
    """Topics of one test."""

    def __init__(self, bootstrap, folder):
        self.cluster = KafkaReader(bootstrap, None, call_seconds=20)
        self.servers = {"bootstrap.servers": bootstrap}
        self.admin = AdminClient(self.servers)
        self.folder = folder
        self.names = []

    def topic(self, settings=None, suffix="", name="", partitions=1):
        name = name or f"backup-{uuid.uuid4().hex[:8]}{suffix}"
        self.admin.create_topics([NewTopic(name, partitions, 1, config=settings or {})])[name].result()
        self.names.append(name)
        harness.wait_for(
            lambda: name in self.cluster.metadata(Deadline(20), fresh=True).topics, name, 30, pause=0.05
        )
        watermarks(self.cluster, [(name, number) for number in range(partitions)])
        return name

    def write(self, topic, messages, settings=None):
        producer = Producer(self.servers | (settings or {}))
        errors = []
        for message in messages:
            producer.produce(topic, **message, on_delivery=lambda error, _: errors.append(error))
        assert not producer.flush(30)
        assert not any(errors)

    def stored(self, topic, partition=0):
        messages = []
        marks = watermarks(self.cluster, [(topic, partition)])[topic, partition]
        with closing(LogReader(self.cluster)) as log:
            at = marks.low
            while at < marks.high:
                fetched = log.read((topic, partition), at)
                committed = fetched.committed()
                at = fetched.following(at)
                records = (record for batch in committed for record in batch.records())
                messages += [
                    (r.timestamp, r.key, r.value, r.headers) for r in records if r.offset >= marks.low
                ]
        return messages

    def settings(self, topic):
        (broker, *_) = self.cluster.addresses(Deadline(20))
        return nodes.configuration(broker, configs.TOPIC, [topic], dynamic=True, timeout=20)[topic]

    def back_up(self, *topics, registry=None, **options):
        file = self.folder / f"{uuid.uuid4().hex}.backup"
        with closing(ArchiveWriter(file)) as writer:
            snapshot.take(self.cluster, registry, writer, topics, records=True, **options)
            writer.complete()
        return file

    def delete(self, *topics):
        for future in self.admin.delete_topics([*{*topics}]).values():
            future.exception()
        harness.wait_for(
            lambda: not {*topics} & self.cluster.metadata(Deadline(20), fresh=True).topics.keys(),
            "deletion",
            30,
            pause=0.05,
        )

    def restore(self, file, registry=None, parts=("topics", "records"), chosen=(), **more):
        remarks = []
        with closing(ArchiveReader(file)) as archive, progress(remarks.append):
            job = RestoreJob(
                of_archive(archive), self.cluster, self.admin, registry, parts=parts, chosen=chosen, **more
            )
            work = Restore(job)
            work.plan()
            work.execute()
        return remarks


def rewritten(file, name, change):
    """A copy of a backup, with one document changed."""
    copy = file.with_suffix(".changed")
    with closing(ArchiveReader(file)) as archive, closing(ArchiveWriter(copy)) as writer:
        for member in [member for member in archive.members if member != "checksums.json"]:
            writer.add(member, change(archive.document(member)) if member == name else archive.read(member))
        writer.complete()
    return copy


@contextmanager
def killed_after(batches):
    """Interrupts a restore in this process, as Ctrl-C does, after it has written `batches` batches."""
    write = LogWriter.write
    written = []

    def write_and_end(*arguments):
        written.append(write(*arguments))
        if len(written) >= batches:
            raise KeyboardInterrupt
        return written[-1]

    with patch.object(LogWriter, "write", write_and_end):
        yield


@contextmanager
def empty_registry(platform):
    """The address of one more Schema Registry on a development platform's broker, without schemas."""
    like = platform.container(f"schema-registry-dev{'-server' * site_images.registry_is_confluent()}").attrs
    name = f"registry-{uuid.uuid4().hex[:8]}"
    own = {"KAFKASTORE_TOPIC": f"_schemas-{name}", "SCHEMA_REGISTRY_GROUP_ID": name, "HOST_NAME": name}
    own["LISTENERS"] = "http://0.0.0.0:8081"
    variables = dict(entry.split("=", 1) for entry in like["Config"]["Env"])
    container = harness.client().containers.run(
        like["Config"]["Image"],
        name=platform.name(name),
        hostname=name,
        detach=True,
        network=platform.name("iot-platform-dev"),
        ports={8081: ("127.0.0.1", None)},
        environment=variables | {f"SCHEMA_REGISTRY_{key}": value for key, value in own.items()},
    )
    try:
        container.reload()
        url = f"http://127.0.0.1:{container.ports['8081/tcp'][0]['HostPort']}"
        with closing(RegistryClient(url)) as registry:
            harness.wait_for(lambda: registry.subjects() is not None, "a new registry", 180)
        yield url
    finally:
        container.remove(force=True, v=True)
