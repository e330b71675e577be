"""What SecretFiles says about a failed pull and about a reload."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from messaging.components.dynamic import secret_files
from messaging.components.dynamic.provider import Refusal
from messaging.components.dynamic.secret_files import SecretFilesProvider
from messaging.components.plan.listeners import CLIENTS_FILE
from messaging.security import certificates
from tests.fakes.docker_images import DISK_FULL, WithoutImages


def test_failed_pull_names_the_image_the_reason_and_the_fix(monkeypatch):
    monkeypatch.setattr(secret_files, "connected", lambda _: nullcontext(WithoutImages(DISK_FULL)))
    inputs = {"container": "kafka-1", "volume": "kafka-1-secrets", "image": "example/kafka:1", "files": {}}

    with pytest.raises(Refusal, match="no space left on device") as refused:
        SecretFilesProvider().create({**inputs, "dockerHost": ""})

    assert "example/kafka:1" in str(refused.value)
    assert "docker load" in str(refused.value)


@pytest.mark.parametrize(("changed", "is_announced"), [(CLIENTS_FILE, True), ("passwords", False)])
def test_a_reload_announces_a_new_certificate_only_if_there_is_one(
    monkeypatch, capsys, changed, is_announced
):
    engine = SimpleNamespace(containers=lambda **_: ["kafka-lb"])
    monkeypatch.setattr(secret_files, "connected", lambda _: nullcontext(engine))
    for step in ("write", "reload", "until"):
        monkeypatch.setattr(secret_files, step, lambda *_, **__: True)
    monkeypatch.setattr(certificates, "first_as_der", str.encode)
    files = {CLIENTS_FILE: "old", "passwords": "old"}
    listener = {"host": "localhost", "port": 9190}
    olds = {"container": "kafka-lb", "volume": "v", "dockerHost": "", "listener": listener, "files": files}

    SecretFilesProvider().update("", olds, olds | {"files": files | {changed: "new"}})

    assert ("certificate" in capsys.readouterr().out) is is_announced
