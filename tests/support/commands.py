"""A call of each command of `messaging`. A unit test fails for a command that has none; a proof runs them."""

from dataclasses import dataclass

QUEUE = "drafts.dlq.processing_error"
_NEW_FIELD = (
    "python -c \"import json, sys; file = 'schemas/sensor-data.avsc'; schema = json.load(open(file)); "
    "schema['fields'].append(dict(name=sys.argv[1], type='int', default=0, doc='New.')); "
    "json.dump(schema, open(file, 'w'))\""
)


@dataclass(frozen=True)
class Change:
    """A call that changes something, on the platform that the calls before it have left."""

    arguments: str = ""
    names: str = ""
    """A text in the output of its dry run."""
    before: str = ""
    """A shell line that gives it something to do."""
    asks: bool = False
    """Whether it asks on a terminal."""
    needs_yes: bool = False
    """Whether it refuses without a terminal, unless it has --yes."""
    is_idle: bool = False
    """Whether a checkout with one broker leaves it nothing to do."""


CHANGING = {
    "topic create": Change(f"drafts {QUEUE} -p 1", "drafts"),
    "topic alter": Change("drafts -p 2 -c segment.ms=1d", '"partitions": 2', asks=True),
    "topic config": Change("drafts --set retention.ms=1h", "3600000", asks=True, needs_yes=True),
    "topic produce": Change("drafts -v hello", '"written": 1'),
    "dlq replay": Change("drafts --execute", QUEUE, before=f"messaging topic produce {QUEUE} -v letter"),
    "dlq dismiss": Change("drafts --execute", QUEUE, before=f"messaging topic produce {QUEUE} -v letter"),
    "dlq purge": Change("drafts", '"deleted": 2', asks=True, needs_yes=True),
    "group reset-offsets": Change("readers --to end -t drafts --execute", "drafts"),
    "backup create": Change("drafts.backup --records -t drafts", "drafts.backup"),
    "group delete": Change("readers", "readers", asks=True, needs_yes=True),
    "topic trim": Change("drafts --before end", "drafts", asks=True, needs_yes=True),
    "topic delete": Change("drafts", "drafts", asks=True, needs_yes=True),
    "restore": Change("drafts.backup --execute", "drafts"),
    "schema register": Change("notes schemas/sensor-data.avsc", "notes-value"),
    "schema config": Change(
        "notes --level FULL --brokers localhost:9092 --registry http://localhost:8081", "FULL", asks=True
    ),
    "schema delete": Change("notes", "notes-value", asks=True, needs_yes=True),
    "topic create-iot-topics": Change(names="metrics", before="messaging topic delete metrics -y"),
    "schema register-iot-schemas": Change(names="metrics-value", before="messaging schema delete metrics -y"),
    "apply": Change(
        "--brokers localhost:9092 --registry http://localhost:8081", "a stack owns", is_idle=True
    ),
    "device add": Change("s-1", "no list of devices", is_idle=True),
    "device revoke": Change("s-1", "no list of devices", is_idle=True),
    "device sync": Change(names="no list of devices", is_idle=True),
    "hold": Change(names="sensor-data"),
    "resume": Change(names="sensor-data", asks=True),
    "upgrade-metadata": Change(
        names="group.version",
        before="docker exec -e KAFKA_HEAP_OPTS=-Xmx64m kafka-dev kafka-features "
        "--bootstrap-server localhost:29092 disable --feature group.version",
        asks=True,
    ),
    "tool": Change("kafka-topics -- --delete --topic drafts", "kafka-topics", asks=True, needs_yes=True),
    "rebalance": Change("--execute", '"executed": false', is_idle=True),
    "reclaim": Change("--volumes", "left-over", asks=True, needs_yes=True),
    "self-test": Change("--duration 1s", "partitions", is_idle=True),
    "repair": Change(names="kafka-ui-dev", before="docker stop kafka-ui-dev"),
    "restart": Change(names="kafka-dev"),
    "stop": Change(names="kafka-dev"),
    "start": Change(names="kafka-dev"),
    "recover": Change(names="no continuous backup", is_idle=True),
    "prepare-restore": Change(names="changed", is_idle=True),
    "backup drill": Change(names="no continuous backup", is_idle=True),
    "backup stranded": Change("old-store stranded.backup", "old-store", is_idle=True),
    "ready": Change(names="Docker", is_idle=True),
    "new": Change("another", "checkout", is_idle=True),
    "schema record": Change(names="2.avsc", before=f"{_NEW_FIELD} quality"),
    "docs": Change(names="README.md"),
    "generate": Change("--python streams.py", "streams.py"),
    "schema docs": Change(names="README.md", before=f"{_NEW_FIELD} accuracy"),
    "import": Change(
        "found --owner shop --write --brokers localhost:9092", "found", before="messaging topic create found"
    ),
    "topic release": Change("notifications", "notifications", asks=True),
    "copy-policies": Change(names="already", is_idle=True),
    "remove-streams": Change("user-activity", "user-activity.avsc", asks=True, needs_yes=True),
}

READING = {
    "topic list": "",
    "topic describe": "samples",
    "topic consume": "samples",
    "schema check": "",
    "schema list": "",
    "schema get": "points",
    "schema versions": "sensor-data",
    "schema check-compatibility": "sensor-data schemas/sensor-data.avsc",
    "schema diff": "sensor-data",
    "group list": "",
    "group describe": "samplers",
    "group lag": "samplers",
    "acl list": "",
    "device list": "",
    "dlq list": "",
    "dlq show": "notifications",
    "backup inspect": "samples.backup",
    "backup status": "",
    "backup verify": "",
    "health": "",
    "logs": "--since 1h",
    "doctor": "",
    "endpoints": "",
    "client-config": "--for env",
    "ci preview": "HEAD",
    "ci drift": "",
    "preview-report": """- <<< '{"summaryEvent": {"resourceChanges": {}}}'""",
}
"""The arguments of the commands that change nothing."""

JSON_LINES = {"topic consume", "dlq show", "logs"}
"""These print one document a line."""
