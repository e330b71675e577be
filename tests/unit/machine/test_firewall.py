"""When the firewall's rules are set. tests/system/hosts/test_neighbours.py shows what they do."""

import os

import pytest

from messaging.machine import firewall


@pytest.mark.parametrize(("version", "warns"), [("20.10.24+dfsg1", True), ("28.0.1", False)])
def test_only_an_old_engine_needs_rules_and_their_failure_only_warns(
    tmp_path, monkeypatch, capsys, version, warns
):
    for name, script in {
        "dockerd": f"echo Docker version {version}, build 1",
        "iptables-restore": "exit 1",
    }.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.defpath}")
    monkeypatch.setattr(os, "geteuid", lambda: 0)

    firewall.protect()

    assert ("Docker 28" in capsys.readouterr().err) == warns


def test_systemd_gets_a_script_that_outlasts_the_checkout(tmp_path):
    firewall.protect_service(tmp_path)
    assert not list(tmp_path.iterdir())
    (tmp_path / "run/systemd/system").mkdir(parents=True)

    firewall.protect_service(tmp_path)

    (drop_in,) = tmp_path.glob("etc/systemd/system/docker.service.d/*.conf")
    assert "iptables" in (tmp_path / drop_in.read_text().split()[-1].lstrip("/")).read_text()
