"""A Kafka platform with logins, a stream, and an application that writes to it."""

from pathlib import Path

import image
import pulumi
import pulumi_docker as docker

from messaging.components import Client, KafkaPlatform, Stream

config = pulumi.Config()
name = config.get("name", "shop")

kafka = KafkaPlatform(
    name,
    # dev: one broker. prod: three brokers, HAProxy, two registries and monitoring.
    environment="dev" if pulumi.Config("messaging").require("environment") == "dev" else "prod",
    port_offset=config.get_int("portOffset", 1000),  # beside a development platform
    security={"profile": "tls+scram"},
    services=["checkout"],
)
orders = Stream(
    "orders",
    platform=kafka,
    owner="shop",
    purpose="Orders as placed.",
    value=Path("order.avsc").read_text(encoding="utf-8"),
    partitions=6,
    retention="30d",
)
checkout = Client("checkout", platform=kafka, produce=[orders])

application = image.for_script(Path("checkout.py"), kafka)  # stands in for an image of your own
docker.Container(
    "checkout",
    name=f"{name}-checkout",
    image=application.name,
    command=application.command,
    envs=checkout.envs,
    uploads=pulumi.Output.from_input(checkout.uploads).apply(lambda login: [*login, *application.files]),
    networks_advanced=[{"name": kafka.network}],
    restart="unless-stopped",
    opts=pulumi.ResourceOptions(provider=kafka.docker_provider, delete_before_replace=True),
)

pulumi.export("bootstrapServers", kafka.bootstrap_servers)
pulumi.export("uiUrl", kafka.ui_url)

# For the stack of another team, which passes it to SharedPlatform.
pulumi.export("billing", kafka.team("billing"))
