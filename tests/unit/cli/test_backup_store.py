"""`backup status` and `backup verify`, on a real folder, and how they find a store's keys."""

import json
import time
from types import SimpleNamespace

import pytest
from typer.testing import CliRunner

from messaging.backup.store import Gap, Location, Notes, Point, Span, Store
from messaging.cli import context, store_options
from messaging.cli.main import app
from messaging.config.backup_settings import StoreAccess
from messaging.conventions import tokens
from messaging.errors import MessagingError
from tests.support.harness import ROOT
from tests.support.stores import MINUTE, steady
from tests.unit.configured import allowing


def run(*words):
    return CliRunner().invoke(app, ["backup", *map(str, words)], catch_exceptions=False)


def test_status_shows_the_range_of_points_and_ends_with_3_for_a_gap(tmp_path):
    store = Store.open(Location(str(tmp_path)))
    last = steady(store, 3)
    result = run("status", tmp_path, "-o", "json")
    facts = json.loads(result.stdout)
    assert result.exit_code == 0
    assert facts["newest"] == {"number": 3, "time": "1970-01-01T00:03:00.000Z"}
    assert (facts["oldest"]["number"], facts["topics"], facts["gaps"]) == (1, ["orders"], [])
    assert facts["bytes"] == sum(path.stat().st_size for path in tmp_path.rglob("*") if path.is_file())

    store.add_point(Point(4, 4 * MINUTE, last.spans, gaps=[Gap("orders", 0, 6, 9)]), last)
    result = run("status", tmp_path)
    assert result.exit_code == 3
    assert "orders-0 lacks offsets 6 to 8" in result.stdout


@pytest.mark.parametrize(
    ("settings", "minutes", "named", "is_behind"),
    [
        ({}, 9, None, False),
        ({}, 11, None, True),
        ({"every": "1h"}, 170, None, False),
        ({"behind": "2m"}, 3, None, True),
        ({}, 11, "own", True),
        ({}, 11, "former", None),
        (None, 4, None, False),  # a user's program: the service's limit counts
        (None, 6, None, True),
    ],
)
def test_status_of_the_stacks_store_ends_with_3_if_a_partition_is_older_than_the_limit(
    tmp_path, monkeypatch, settings, minutes, named, is_behind
):
    own = {"to": str(tmp_path / "own")}
    stack = SimpleNamespace(
        component="platform" if settings is None else "",
        config={"backup": own | (settings or {})},
        section=lambda name: stack.config[name],
        folder=tmp_path,
        outline=None,
        resources=[{"type": tokens.BACKUP_STORE, "inputs": own}],
    )
    monkeypatch.setattr(context, "stack", lambda _: stack)
    folder = tmp_path / (named or "own")
    folder.mkdir()
    now = int(time.time() * 1000)
    span = Span("orders", 0, "", 1, 0, 0, complete_at=now - minutes * MINUTE)
    Store.open(Location(str(folder))).add_point(Point(1, now, [span], notes={Notes.BEHIND: 300}), None)

    result = run("status", *([f"{folder}/"] if named else []), "-o", "json")

    assert (json.loads(result.stdout)["behind"], result.exit_code) == (is_behind, 3 if is_behind else 0)


def test_a_mistyped_stack_is_not_said_to_have_no_backup(monkeypatch):
    monkeypatch.chdir(ROOT)
    with pytest.raises(MessagingError, match="no stack dve"):
        run("status", "--stack", "dve")


def test_verify_exits_4_for_a_missing_piece_and_with_deep_for_a_corrupt_one(tmp_path):
    steady(Store.open(Location(str(tmp_path))), 3)
    assert run("verify", tmp_path, "--deep").exit_code == 0
    piece = min(path for path in tmp_path.glob("records/**/*") if path.is_file())
    piece.write_bytes(piece.read_bytes()[::-1])
    assert run("verify", tmp_path).exit_code == 0
    result = run("verify", tmp_path, "--deep", "-o", "json")
    assert result.exit_code == 4
    assert piece.name in json.loads(result.stdout)["damage"][0]
    piece.unlink()
    assert run("verify", tmp_path).exit_code == 4


@pytest.mark.parametrize("command", ["status", "verify"])
def test_status_and_verify_refuse_an_empty_folder_and_an_archive(tmp_path, command):
    with pytest.raises(MessagingError, match="has no restore point"):
        run(command, tmp_path)
    (tmp_path / "platform.backup").touch()
    with pytest.raises(MessagingError, match="backup inspect"):
        run(command, tmp_path / "platform.backup")


@pytest.mark.parametrize(
    ("words", "variables", "expected"),
    [
        ((), True, ("http://127.0.0.1:1", "stack")),
        (("s3://acme/old",), True, ("http://127.0.0.1:1", "stack")),
        (("s3://other/prod",), False, ("http://127.0.0.1:1", "stack")),
        (("s3://other/prod",), True, ("http://127.0.0.1:2", "variable")),
        (("s3://acme/prod", "--endpoint", "http://127.0.0.1:3"), True, ("http://127.0.0.1:3", "stack")),
        (("--endpoint", "http://127.0.0.1:3"), True, ("http://127.0.0.1:3", "stack")),
    ],
)
def test_keys_come_from_the_stack_for_its_bucket_and_else_from_the_variables(
    monkeypatch, words, variables, expected
):
    own = StoreAccess(to="s3://acme/prod", endpoint="http://127.0.0.1:1", access_key="stack", secret="s")
    monkeypatch.setattr(store_options.backup, "store_of", lambda _: own)
    monkeypatch.setenv("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:2")
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        monkeypatch.setenv(name, "variable" if variables else "")

    def refuse(location):
        raise MessagingError(location.endpoint, location.access_key)

    monkeypatch.setattr(Store, "open", refuse)
    with pytest.raises(MessagingError) as raised:
        run("status", *words)
    assert raised.value.args == expected


@pytest.mark.parametrize("place", ["project", "elsewhere", "override"])
def test_no_key_goes_to_an_http_store_on_the_network_without_an_override(
    project, tmp_path, monkeypatch, place
):
    monkeypatch.setattr(store_options.backup, "store_of", lambda _: None)
    monkeypatch.setenv("PULUMI_BACKEND_URL", project.folder.as_uri())
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        monkeypatch.setenv(name, "variable")
    if place == "elsewhere":
        monkeypatch.chdir(tmp_path)
    elif place == "override":
        with (project.folder / "Pulumi.dev.yaml").open("a") as file:
            file.write(f"  messaging:overrides: {json.dumps(allowing('plain http to store.invalid'))}\n")

    def stop(_):
        raise MessagingError("opened")

    monkeypatch.setattr(Store, "open", stop)
    with pytest.raises(
        MessagingError, match="opened" if place == "override" else "plain http to store.invalid"
    ):
        run("status", "s3://acme/prod", "--endpoint", "http://store.invalid:9000")
