"""Counts each sensor's readings in five-minute windows, exactly once, and writes the counts as metrics."""

import json
import os
import socket
import tempfile
from pathlib import Path
from typing import Any

from quixstreams import Application
from quixstreams.kafka import ConnectionConfig
from quixstreams.models import SchemaRegistryClientConfig, SchemaRegistrySerializationConfig
from quixstreams.models.serializers.avro import AvroDeserializer, AvroSerializer

SERVICE = "windows"
INSTANCE = f"{SERVICE}-{socket.gethostname()}"
"""Each instance needs its own. The service's ACLs allow transactional ids that begin with its name."""
WINDOW_MS = 5 * 60_000
GRACE_MS = 30_000


def connection() -> ConnectionConfig:
    """The brokers and the login, from the variables of `messaging client-config --for env`."""
    settings = {
        name.removeprefix("KAFKA_").lower().replace("_", "."): value
        for name, value in os.environ.items()
        if name.startswith("KAFKA_") and value
    }
    return ConnectionConfig.from_librdkafka_dict(settings, ignore_extras=True)


def registry(folder: Path) -> SchemaRegistryClientConfig:
    """The Schema Registry, from the same variables. Quix takes its CA only as a file, here in `folder`."""
    authority = folder / "ca.pem"
    if pem := os.environ.get("SCHEMA_REGISTRY_SSL_CA_PEM") or os.environ.get("KAFKA_SSL_CA_PEM"):
        authority.write_text(pem)
    return SchemaRegistryClientConfig(
        url=os.environ["SCHEMA_REGISTRY_URL"],
        basic_auth_user_info=os.environ.get("SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO") or None,
        ssl_ca_location=str(authority) if pem else None,
    )


def serializer(file: str, schemas: SchemaRegistryClientConfig) -> AvroSerializer:
    """Writes with a schema of the catalogue. The stack has registered it; an application may not."""
    return AvroSerializer(
        json.loads(Path("schemas", file).read_text(encoding="utf-8")),
        schema_registry_client_config=schemas,
        schema_registry_serialization_config=SchemaRegistrySerializationConfig(
            auto_register_schemas=False, use_latest_version=True
        ),
    )


def metric(window: dict[str, Any]) -> dict[str, Any]:
    """The message for a closed window."""
    return {
        "service": SERVICE,
        "name": "sensor.readings",
        "kind": "GAUGE",
        "value": window["value"]["count"],
        "measured_at": window["end"],
        "labels": {"sensor_id": window["value"]["sensor_id"]},
    }


def run(schemas: SchemaRegistryClientConfig) -> None:
    """Runs until SIGTERM or Ctrl-C."""
    app = Application(
        connection(),
        consumer_group=SERVICE,
        auto_offset_reset="earliest",
        processing_guarantee="exactly-once",
        producer_extra_config={"transactional.id": INSTANCE},
        consumer_extra_config={"group.instance.id": INSTANCE},  # a restart takes its partitions back at once
    )
    readings = app.topic(
        "sensor-data",
        value_deserializer=AvroDeserializer(schema_registry_client_config=schemas),
        timestamp_extractor=lambda reading, *_: reading["timestamp"],
    )
    metrics = app.topic(
        "metrics",
        key_serializer=serializer("metrics-key.avsc", schemas),
        value_serializer=serializer("metrics.avsc", schemas),
    )
    (
        app.dataframe(readings)  # the key's bytes stand for the sensor
        .tumbling_window(WINDOW_MS, grace_ms=GRACE_MS)
        .reduce(
            initializer=lambda reading: {"sensor_id": reading["sensor_id"], "count": 1},
            reducer=lambda total, _: total | {"count": total["count"] + 1},
        )
        .final()
        .apply(metric)
        .to_topic(metrics, key=lambda value: {"service": value["service"], "name": value["name"]})
    )
    app.run()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        run(registry(Path(scratch)))
