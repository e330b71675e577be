"""How the command line finds a stack's backup."""

import json

import pytest

from messaging.config.backup_settings import StoreAccess
from messaging.errors import CommandError
from messaging.stack import Stack, backup

BUCKET = {"to": "s3://acme/prod", "accessKey": "key"}
ENCRYPTED = {"secure": "v1:..."}


def stack_with(folder, secrets=None, **config):
    (folder / "Pulumi.yaml").write_text("name: messaging\n")
    values = {f"messaging:{key}": value for key, value in ({"environment": "dev"} | config).items()}
    (folder / "Pulumi.dev.yaml").write_text(json.dumps({"config": values}))
    stack = Stack(folder, "dev")
    stack.secrets = secrets  # None fails a test that would start Pulumi
    return stack


def test_a_stack_without_a_bucket_decrypts_nothing(tmp_path):
    assert backup.store_of(stack_with(tmp_path)) is None
    assert backup.secret_of(stack_with(tmp_path)) == ""
    assert backup.store_of(stack_with(tmp_path, backup={"to": "/srv/backup/"})) == StoreAccess(
        to="/srv/backup"
    )


@pytest.mark.parametrize("access_key", ["key", ENCRYPTED])
def test_a_bucket_has_its_keys_before_the_first_update(tmp_path, access_key):
    secrets = {"backup": json.dumps(BUCKET), "backupSecret": "word"}
    stack = stack_with(tmp_path, secrets, backup=BUCKET | {"accessKey": access_key}, backupSecret=ENCRYPTED)

    assert backup.store_of(stack) == StoreAccess(to="s3://acme/prod", access_key="key", secret="word")


def test_a_missing_secret_is_named(tmp_path):
    with pytest.raises(CommandError, match="--secret messaging:backupSecret"):
        backup.store_of(stack_with(tmp_path, backup=BUCKET))
