"""`messaging endpoints`: the addresses and commands that it prints."""

import json

from typer.testing import CliRunner

from messaging.cli.main import app
from tests.fakes.pulumi_cli import CONTAINER, docker


def test_endpoints_lists_all_addresses_and_the_login_only_behind_a_load_balancer(pulumi):
    addresses = {
        "bootstrapServers": "localhost:10095",
        "schemaRegistryUrl": "http://localhost:9081",
        "prometheusUrl": "http://localhost:10090",
        "loadBalancerUrl": "http://localhost:9404/stats",
        "brokers": "localhost:10092,localhost:10093",
        "jmx": "localhost:10101,localhost:10102",
    }
    broker = docker(CONTAINER, "kafka-dev", "broker")

    def printed(**outputs):
        pulumi.knows(broker, {"type": "pulumi:pulumi:Stack", "urn": "urn:dev", "outputs": outputs})
        run = CliRunner()
        return run.invoke(app, ["endpoints"]).output, run.invoke(app, ["endpoints", "-o", "json"]).output

    text, document = printed(**addresses, clusterId="x")
    assert json.loads(document)["addresses"] == addresses
    assert all(address in text for address in addresses.values())
    assert "operator" not in text

    assert "operatorPassword --show-secrets" in printed(**addresses, operatorPassword="a secret")[0]
    assert "operatorPassword" in printed(bootstrapServers="localhost:9192", operatorPassword="a secret")[0]
