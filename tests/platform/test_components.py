"""The example of a user's own program, run from the installed package."""

import json
import shutil

import pytest

from tests.support import harness, programs

EXAMPLE = harness.ROOT / "examples" / "pulumi"


@pytest.fixture(scope="module")
def shop(installed, tmp_path_factory):
    """The example, deployed: one broker with logins, a stream and an application."""
    root = tmp_path_factory.mktemp("components") / "shop"
    shutil.copytree(EXAMPLE, root, ignore=shutil.ignore_patterns(".pulumi"))
    workspace = programs.project(root, installed, (EXAMPLE / "__main__.py").read_text(), stack="dev")
    try:
        workspace.command("python", "-m", "messaging.plugins.cli", timeout=280)
        workspace.up("--skip-preview", timeout=280)
        yield workspace
    finally:
        workspace.remove()


def test_the_applications_order_arrives_with_its_schema(shop):
    harness.wait_for(lambda: b"placed order" in shop.container("checkout").logs(), "a first order")
    order = shop.container("checkout").logs().decode().partition("placed order ")[2].split()[0]

    assert "orders-value" in shop.command("messaging", "schema", "list").out
    assert order in shop.command("messaging", "topic", "consume", "orders", "--tail", "100").out


def test_the_password_is_in_a_file_and_not_in_docker_inspect(shop):
    password = shop.execute("checkout", "sh", "-c", 'cat "$KAFKA_SASL_PASSWORD_FILE"').strip()

    assert password
    assert password in shop.command("messaging", "client-config", "--for", "env", "--user", "checkout").out
    assert password not in json.dumps(shop.container("checkout").attrs)


def test_the_command_line_finds_the_platform_through_the_state(shop):
    assert "orders" in shop.command("messaging", "topic", "list").out
    assert shop.name("kafka-dev") in shop.command("messaging", "logs").out
    assert shop.outputs()["bootstrapServers"] in shop.command("messaging", "endpoints").out

    shop.container("kafka-ui-dev").kill()
    assert shop.name("kafka-ui-dev") in shop.command("messaging", "repair").out
    assert shop.command("messaging", "health", "-o", "json").json()["stack"] == "dev"


def test_a_destroy_leaves_nothing(shop):
    shop.pulumi("destroy", "--yes", "--skip-preview")

    assert shop.remains() == []
