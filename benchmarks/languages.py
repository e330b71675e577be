"""What decoding a record takes in Protobuf and JSON Schema: our clients beside Confluent's deserializers.

Needs a running platform, node and npm; it deletes its subjects.
"""

import argparse
import json
import shutil
import subprocess
import tempfile
import time
import uuid
from collections.abc import Callable
from contextlib import closing
from functools import partial

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.json_schema import JSONDeserializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pool, message_factory
from rich.console import Console

from benchmarks.figures import Figures
from messaging import languages
from messaging.client.codec import Codec
from messaging.registry.client import RegistryClient
from tests.support import harness
from tests.support.course import build_node_client

READING = {
    "sensor_id": "sensor-1",
    "timestamp": 1_797_720_000_000,
    "value": 21.5,
    "unit": "celsius",
    "metadata": {"floor": "2"},
}
PROTO = """syntax = "proto3";
message Reading {
  string sensor_id = 1; int64 timestamp = 2; double value = 3; string unit = 4;
  map<string, string> metadata = 5;
}"""
TYPES = {
    "sensor_id": "string",
    "timestamp": "integer",
    "value": "number",
    "unit": "string",
    "metadata": "object",
}
JSON = json.dumps(
    {
        "$schema": "http://json-schema.org/draft-07/schema#",
        "properties": {name: {"type": kind} for name, kind in TYPES.items()},
    }
)


def main() -> None:
    """Prints the processor time per record, in microseconds."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="how often each figure is measured")
    parser.add_argument("--records", type=int, default=50_000, help="how many records a round decodes")
    parser.add_argument("--port-offset", type=int, default=0, help="the platform's portOffset")
    options = parser.parse_args()
    url = f"http://localhost:{8081 + options.port_offset}"
    figures = Figures()
    confluent = SchemaRegistryClient({"url": url})
    build_node_client()
    with closing(RegistryClient(url)) as registry, tempfile.TemporaryDirectory() as folder:
        shutil.copytree(harness.ROOT / "tests/applications/confluent", folder, dirs_exist_ok=True)
        subprocess.run(["npm", "ci", "--ignore-scripts", "--silent"], cwd=folder, check=True)
        shutil.copy(harness.ROOT / "benchmarks/languages.js", folder)
        for source in (PROTO, JSON):
            topic = f"benchmark-{uuid.uuid4().hex[:6]}"
            schema = languages.of_text(source).read(source)
            registry.register(f"{topic}-value", schema.text, kind=schema.kind)
            codec = Codec(registry)
            title = languages.TITLES[schema.kind]
            data = codec.write(topic, READING, None)[0] or b""
            bare = JSONDeserializer(None, schema_registry_client=confluent)
            if source == PROTO:
                file = descriptor_pool.DescriptorPool().AddSerializedFile(
                    schema.descriptor.SerializeToString()
                )
                bare = ProtobufDeserializer(
                    message_factory.GetMessageClass(file.message_types_by_name["Reading"]), None, confluent
                )
            node = [
                "node",
                "languages.js",
                str(harness.ROOT / "clients/node"),
                url,
                topic,
                schema.kind,
                data.hex(),
                str(options.records),
            ]
            for _ in range(options.rounds):
                figures.note(
                    f"Python, {title}: µs",
                    _microseconds(partial(bare, data, SerializationContext(topic, "value")), options.records),
                    "bare",
                )
                figures.note(
                    f"Python, {title}: µs",
                    _microseconds(partial(codec.value, topic, data), options.records),
                    "messaging",
                )
                for side, microseconds in json.loads(subprocess.check_output(node, cwd=folder)).items():
                    figures.note(f"Node.js, {title}: µs", microseconds, side)
            registry.delete(f"{topic}-value")
    Console(width=140).print(figures.table())


def _microseconds(read: Callable[[], object], records: int) -> float:
    read()
    began = time.process_time()
    for _ in range(records):
        read()
    return (time.process_time() - began) / records * 1e6


if __name__ == "__main__":
    main()
