"""A broker, a Schema Registry and a stream with its dead letter queues, in a Pulumi program of one's own."""

import json

import pulumi
import pulumi_docker as docker

from messaging.components.event_stream import EventStream
from messaging.components.kafka_cluster import KafkaCluster
from messaging.components.schema_registry import SchemaRegistry
from messaging.components.standalone import Standalone

fields = [{"name": "id", "type": "string"}, {"name": "amount", "type": "double"}]
order = json.dumps({"type": "record", "name": "Order", "fields": fields})

config = pulumi.Config()
shop = Standalone(
    name=config.get("name", "shop"),
    brokers=1,
    port_offset=config.get_int("portOffset", 1000),  # beside a development platform
)
network = docker.Network("network", name=shop.network)
cluster = KafkaCluster("kafka", shop.cluster(network))
registry = SchemaRegistry("schema-registry", shop.registry(cluster))
EventStream(
    "orders",
    shop.stream("orders", cluster, registry, schema=order, partitions=3),
    pulumi.ResourceOptions(providers=[cluster.provider]),
)
for output, address in shop.addresses.items():
    pulumi.export(output, address)
