"""A user's program whose names and parents come from a layout. Tests copy this file as `__main__.py`."""

import json
import shutil
from functools import cache
from pathlib import Path

import pulumi
import pulumi_kafka

from messaging.components import Client, KafkaPlatform, SharedPlatform, Stream

CATALOGUE = "catalogue"
"""The place of a stream or service that is in the catalogue. Any other place names a parent, or is empty."""
SCHEMA = '{"type": "record", "name": "Event", "fields": [{"name": "id", "type": "string"}]}'
DESCRIBED = {"owner": "shop", "purpose": "A test."}


def declare(layout):
    @cache
    def parent(place):
        return pulumi.ComponentResource(f"acme:index:{place}", place) if place else None

    def options(place, **more):
        return pulumi.ResourceOptions(parent=parent(place), **more)

    opts = options(layout["place"], aliases=[pulumi.Alias(name=name) for name in layout["aliases"]])
    if access := layout["arguments"].get("access"):
        kafka = SharedPlatform(layout["name"], access, opts, deleted=layout["deleted"])
    else:
        more = {"catalogue": _write_catalogue(layout), "deleted": layout["deleted"]}
        kafka = KafkaPlatform(layout["name"], layout["arguments"] | more, opts)
    for topic, stream in layout["streams"].items():
        if stream["place"] != CATALOGUE:
            args = {"platform": kafka, "name": topic, "value": SCHEMA, "dead_letters": {"queues": "general"}}
            args |= {"partitions": stream["partitions"], **DESCRIBED, **_quotas(layout, topic)}
            Stream(stream["label"], args, options(stream["place"]))
    for service, client in layout["clients"].items():
        if client["place"] != CATALOGUE:
            args = {"platform": kafka, "name": service, "produce": client["produce"]}
            Client(client["label"], args, options(client["place"]))
    for number, (service, prefix) in enumerate(layout["acls"]):
        pulumi_kafka.Acl(
            f"acl-{number}",
            acl_principal=f"User:{service}",
            acl_host="*",
            acl_operation="Write",
            acl_permission_type="Allow",
            acl_resource_type="Topic",
            acl_resource_name=pulumi.Output.from_input(prefix.removesuffix("*")),
            resource_pattern_type_filter="Prefixed",
            opts=options(layout["plain_place"], provider=kafka.kafka_provider),
        )
    for number, topic in enumerate(layout["topics"]):
        opts = options(layout["plain_place"], provider=kafka.kafka_provider)
        pulumi_kafka.Topic(f"topic-{number}", name=topic, partitions=1, replication_factor=1, opts=opts)
    if layout.get("other_cluster"):
        pulumi_kafka.Provider("other", bootstrap_servers=[layout["other_cluster"]], tls_enabled=False)
    return kafka


def _quotas(layout, topic):
    quotas = {client: {"produce": "1m"} for client, entry in layout["quotas"].items() if entry == topic}
    return {"quotas": quotas} if quotas else {}


def _write_catalogue(layout):
    streams = {}
    for topic, stream in layout["streams"].items():
        if stream["place"] == CATALOGUE:
            size = {"partitions": stream["partitions"], "retention": "7d"}
            streams[topic] = DESCRIBED | _quotas(layout, topic)
            streams[topic] |= {"key": "string", "value": "event.avsc", "compatibility": "BACKWARD"}
            streams[topic] |= {"volume": "low", "deadLetters": {"queues": "general"}}
            streams[topic] |= {"environments": {"dev": size, "prod": size}}
    clients = layout["clients"].items()
    services = {name: {"produce": item["produce"]} for name, item in clients if item["place"] == CATALOGUE}
    # A catalogue cannot be empty.
    size = {"partitions": 1, "retention": "7d"}
    topics = {f"{layout['prefix']}notes": DESCRIBED | {"environments": {"dev": size, "prod": size}}}
    files = {"streams.yaml": json.dumps({"streams": streams, "topics": topics, "services": services})}
    for topic in streams:
        files |= {"event.avsc": SCHEMA, f"history/{topic}-value/1.avsc": SCHEMA}
    shutil.rmtree("schemas", ignore_errors=True)
    for name, text in files.items():
        Path("schemas", name).parent.mkdir(parents=True, exist_ok=True)
        Path("schemas", name).write_text(text)
    return "schemas"


if __name__ == "__main__":
    layout = json.loads(Path("layout.json").read_text())
    platform = declare(layout)
    if "security" in layout["arguments"]:
        pulumi.export("platform", platform.exports())
        pulumi.export("team", platform.team("lab"))
