"""Replaces a node's damaged checkpoint and index files while it is stopped. It changes no log segment."""

import logging
from collections.abc import Iterable, Sequence

from messaging.cluster import data_folder, stored_files
from messaging.cluster.stored_files import IDENTITY_FILE, INDEXES, METADATA_FOLDER, TOPIC_ID_FILE
from messaging.docker.node_files import NodeFiles
from messaging.errors import CommandError
from messaging.kafka import segments
from messaging.operations.health.stored_data import BATCH_RUNBOOK, FILES_RUNBOOK
from messaging.operations.repair import curing, replica_order
from messaging.operations.restart import RollingRestart
from messaging.stack import Stack
from messaging.stack.containers import StackContainers

log = logging.getLogger(__name__)

_METADATA = f"shopt -s nullglob; cat {METADATA_FOLDER}/*.checkpoint {METADATA_FOLDER}/*.log </dev/null"


def mend_and_start(name: str, containers: StackContainers) -> None:
    """Replaces the damaged files of a node that cannot start, and starts it without waiting."""
    files = replica_order.files_of(containers, name)
    containers.confirm()
    containers.engine(name).client.stop(name, curing.GRACE_SECONDS)
    _mend(files, containers)
    containers.start([name], wait=False)


def mend_in_restart(name: str, indexes: Sequence[str], stack: Stack, containers: StackContainers) -> None:
    """Replaces the damaged files of a node that serves, in a restart by the rules of a rolling one."""
    files = replica_order.files_of(containers, name)
    stems = sorted({path.rpartition(".")[0] for path in indexes})
    for stem in stems:
        _require_sound(files, stem, containers.stack)

    def while_stopped() -> None:
        _mend(files, containers)
        if stems:
            log.info("removing the damaged indexes of %s", name)
            files.remove(*(f"{stem}.{kind}" for stem in stems for kind in INDEXES))

    RollingRestart(stack, containers, [name], while_stopped).run()


def _require_sound(files: NodeFiles, stem: str, stack: str) -> None:
    """Raises an error if a segment has a damaged batch: Kafka would cut it there to make its index."""
    partition, _, base = stem.partition("/")
    log.info("checking %s.log on %s", stem, files.node)
    if damaged := segments.scan(
        files.stream('[ ! -e "$1" ] || cat -- "$1"', f"{stem}.log"), int(base)
    ).damaged:
        raise CommandError(
            f"the index of {partition} on {files.node} was not replaced: the batch at offset "
            f"{segments.offsets_text(damaged)[0]} is damaged, too, and Kafka would delete the messages after "
            f"it. Rebuild the replica: `messaging repair --replica {partition} --stack {stack}`. "
            f"If it is the only one, see {BATCH_RUNBOOK}"
        )


def _mend(files: NodeFiles, containers: StackContainers) -> None:
    # Listed again, because a node rewrites some files when it stops.
    paths = data_folder.read(files.run(data_folder.LISTING)).unreadable
    contents = dict(_replacements(files, paths, containers))
    for path in paths:
        log.info("%s %s on %s", "rewriting" if path in contents else "removing", path, files.node)
    for path, content in contents.items():
        files.write(path, content)
    if derived := [path for path in paths if path not in contents]:
        files.remove(*derived)


def _replacements(
    files: NodeFiles, paths: Iterable[str], containers: StackContainers
) -> Iterable[tuple[str, str]]:
    """Yields the content of the files that Kafka does not make again by itself."""
    for path in paths:
        folder, _, name = path.rpartition("/")
        if name == IDENTITY_FILE:
            variables = containers.nodes(broker=False).containers[files.node].settings
            yield (
                path,
                f"version=1\ncluster.id={variables['CLUSTER_ID']}\nnode.id={variables['KAFKA_NODE_ID']}\n",
            )
        elif name == TOPIC_ID_FILE:
            topic = folder.rpartition("-")[0]
            if not (content := stored_files.topic_id_file(topic, files.stream(_METADATA))):
                raise CommandError(
                    f"{path} on {files.node} was not replaced, and the node stays stopped: its metadata "
                    f"has no topic {topic}. See {FILES_RUNBOOK}"
                )
            yield path, content
