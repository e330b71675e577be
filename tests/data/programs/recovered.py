"""A platform on a machine that the same program creates, beside a database and an application."""

import uuid
from pathlib import Path
from urllib.parse import urlsplit

import pulumi
import pulumi_docker
import pulumi_kafka
from pulumi import dynamic

from messaging.components import Client, KafkaPlatform, Stream


class MachineProvider(dynamic.ResourceProvider):
    """A machine is a link to Docker's socket. Each one has another address."""

    def create(self, props):
        link = Path(props["folder"], uuid.uuid4().hex[:6])
        link.symlink_to(props["socket"])
        return dynamic.CreateResult(str(link), props | {"engine": f"unix://{link}"})

    def diff(self, _id, olds, news):
        replaces = ["generation"] if olds["generation"] != news["generation"] else []
        return dynamic.DiffResult(changes=bool(replaces), replaces=replaces)

    def delete(self, id_, _props):
        Path(id_).unlink(missing_ok=True)


class NotedProvider(dynamic.ResourceProvider):
    """Notes each creation in a file."""

    def create(self, props):
        with Path("created").open("a") as file:
            file.write(f"{props['name']}\n")
        return dynamic.CreateResult(uuid.uuid4().hex, props)

    def diff(self, _id, _olds, _news):
        return dynamic.DiffResult(changes=False)


class Own(dynamic.Resource):
    """A resource of this program."""


config = pulumi.Config()
store = config.require_object("store")
server = urlsplit(store.get("endpoint", "")).hostname
machine = Own(MachineProvider(), "machine", config.require_object("machine") | {"engine": None})
kafka = KafkaPlatform(
    "shop",
    environment="dev",
    instance=config.require("name"),
    port_offset=config.require_int("portOffset"),
    docker={"host": machine.engine},
    security={"profile": "tls+scram"},
    services=["checkout", "audit"],
    backup=store,
    overrides={f"plain http to {server}": {"reason": "a test", "approved_by": "its author"}},
    backup_secret=config.require_secret("storeSecret"),
)
Own(NotedProvider(), "database", {"name": "database"}, pulumi.ResourceOptions(parent=kafka))
order = '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "int"}]}'
described = {"owner": "shop", "purpose": "Orders.", "dead_letters": {"queues": "general"}}
orders = Stream("orders", platform=kafka, value=order, **described)
checkout = Client("checkout", platform=kafka, produce=[orders])
Own(
    NotedProvider(),
    "application",
    {"name": "application", "servers": kafka.bootstrap_servers},
    pulumi.ResourceOptions(protect=True),
)
pulumi_kafka.Acl(
    "audit-writes",
    acl_principal="User:audit",
    acl_host="*",
    acl_operation="Write",
    acl_permission_type="Allow",
    acl_resource_type="Topic",
    acl_resource_name="orders",
    opts=pulumi.ResourceOptions(provider=kafka.kafka_provider),
)
if volume := config.get("volume"):
    pulumi_docker.Volume("files", name=volume, opts=pulumi.ResourceOptions(provider=kafka.docker_provider))
pulumi.export("clusterId", kafka.cluster_id)
pulumi.export("lab", kafka.team("lab"))
