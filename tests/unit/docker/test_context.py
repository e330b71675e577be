"""The selected Docker context becomes the environment variables that Docker's libraries read."""

import hashlib
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from messaging.docker import context
from messaging.docker.daemon import Daemon
from messaging.docker.docker_engine import DockerEngineError, NoAnswerError, connected
from messaging.machine.__main__ import main

ROOT = Path(__file__).resolve().parents[3]
SOCKET = "unix:///nowhere/docker.sock"


def add_context(
    folder: Path, name: str, engine: dict[str, Any] | None, *, certificates: bool = False
) -> Path:
    """Adds a context to a Docker client's folder, and returns the path of its certificates."""
    key = hashlib.sha256(name.encode()).hexdigest()
    meta = folder / "contexts" / "meta" / key
    meta.mkdir(parents=True)
    (meta / "meta.json").write_text(json.dumps({"Name": name, "Endpoints": {"docker": engine}}))
    tls = folder / "contexts" / "tls" / key / "docker"
    if certificates:
        tls.mkdir(parents=True)
    return tls


def use_context(folder: Path, name: str) -> None:
    """Selects a context, as `docker context use` does."""
    (folder / "config.json").write_text(json.dumps({"currentContext": name}))


def changed_variables(**environment: str) -> dict[str, str]:
    """Returns the variables that `context.follow` adds or changes."""
    after = dict(environment)
    context.follow(after)
    return {name: value for name, value in after.items() if environment.get(name) != value}


def test_follow_sets_docker_host_from_the_selected_context(tmp_path: Path) -> None:
    add_context(tmp_path, "rootless", {"Host": SOCKET})
    use_context(tmp_path, "rootless")

    assert changed_variables(DOCKER_CONFIG=str(tmp_path)) == {"DOCKER_HOST": SOCKET}


def test_follow_reads_the_home_folder_without_docker_config(tmp_path: Path) -> None:
    (tmp_path / ".docker").mkdir()
    add_context(tmp_path / ".docker", "rootless", {"Host": SOCKET})
    use_context(tmp_path / ".docker", "rootless")

    assert changed_variables(HOME=str(tmp_path)) == {"DOCKER_HOST": SOCKET}


def test_docker_context_variable_overrides_the_selected_context(tmp_path: Path) -> None:
    add_context(tmp_path, "rootless", {"Host": SOCKET})
    add_context(tmp_path, "site", {"Host": "tcp://docker.example:2376"})
    use_context(tmp_path, "rootless")

    variables = changed_variables(DOCKER_CONFIG=str(tmp_path), DOCKER_CONTEXT="site")

    assert variables == {"DOCKER_HOST": "tcp://docker.example:2376"}
    assert changed_variables(DOCKER_CONFIG=str(tmp_path), DOCKER_CONTEXT="default") == {}


@pytest.mark.parametrize(
    ("unverified", "variables"),
    [(False, {"DOCKER_TLS_VERIFY": "1"}), (True, {})],
    ids=["verified", "unverified"],
)
def test_follow_sets_the_tls_variables_of_a_context_with_certificates(
    tmp_path: Path, unverified: bool, variables: dict[str, str]
) -> None:
    engine = {"Host": "tcp://docker.example:2376", "SkipTLSVerify": unverified}
    certificates = add_context(tmp_path, "site", engine, certificates=True)
    use_context(tmp_path, "site")

    expected = {"DOCKER_HOST": "tcp://docker.example:2376", "DOCKER_CERT_PATH": str(certificates)}
    assert changed_variables(DOCKER_CONFIG=str(tmp_path)) == expected | variables


def test_docker_host_variable_overrides_every_context(tmp_path: Path) -> None:
    add_context(tmp_path, "rootless", {"Host": SOCKET})
    use_context(tmp_path, "rootless")

    assert (
        changed_variables(
            DOCKER_CONFIG=str(tmp_path), DOCKER_HOST="tcp://127.0.0.1:1", DOCKER_CONTEXT="rootless"
        )
        == {}
    )


@pytest.mark.parametrize("content", ["", "{", "[]", '{"currentContext": 1}', "{}"])
def test_follow_changes_nothing_if_the_docker_config_is_invalid_or_missing(
    tmp_path: Path, content: str
) -> None:
    (tmp_path / "config.json").write_text(content)

    assert changed_variables(DOCKER_CONFIG=str(tmp_path)) == {}
    assert changed_variables(DOCKER_CONFIG=str(tmp_path / "missing")) == {}


@pytest.mark.parametrize("engine", [None, {}, {"Host": ""}])
def test_connecting_is_refused_if_the_context_is_missing_or_has_no_engine(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, engine: dict[str, Any] | None
) -> None:
    add_context(tmp_path, "other", engine)
    for name in ("other", "gone"):
        use_context(tmp_path, name)
        for key, value in changed_variables(DOCKER_CONFIG=str(tmp_path)).items():
            monkeypatch.setenv(key, value)

        with pytest.raises(DockerEngineError, match=name) as refused, connected():
            pass
        assert not isinstance(refused.value, NoAnswerError), "a preview would go on without the engine"


@pytest.mark.parametrize(
    ("variable", "path"),
    [
        ("XDG_RUNTIME_DIR", "docker.sock"),
        ("XDG_RUNTIME_DIR", "podman/podman.sock"),
        ("HOME", ".docker/run/docker.sock"),
        ("HOME", ".colima/default/docker.sock"),
    ],
)
def test_the_users_own_engine_is_found_only_where_no_other_is_chosen_or_usable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, variable: str, path: str
) -> None:
    monkeypatch.setattr(context, "SOCKET", f"unix://{tmp_path}/system.sock")
    monkeypatch.setattr(Daemon, "answers", lambda daemon: daemon.socket == tmp_path / path)
    environment = {"DOCKER_CONFIG": str(tmp_path), variable: str(tmp_path)}

    assert changed_variables(**environment) == {"DOCKER_HOST": f"unix://{tmp_path / path}"}
    assert changed_variables(**environment, DOCKER_CONTEXT="default") == {}

    (tmp_path / "system.sock").touch()
    assert changed_variables(**environment) == {}


def test_certificate_path_defaults_to_the_docker_config_folder(tmp_path: Path) -> None:
    variables = changed_variables(
        DOCKER_CONFIG=str(tmp_path), DOCKER_HOST="tcp://127.0.0.1:1", DOCKER_TLS_VERIFY="1"
    )
    assert variables == {"DOCKER_CERT_PATH": str(tmp_path)}


def test_docker_start_starts_no_daemon_if_a_context_is_selected(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    add_context(tmp_path, "rootless", {"Host": SOCKET})
    use_context(tmp_path, "rootless")
    for name, value in {"DOCKER_CONFIG": str(tmp_path), "DOCKER_CONTEXT": "", "DOCKER_HOST": ""}.items():
        monkeypatch.setenv(name, value)

    def ensure(_: Daemon) -> bool:
        raise AssertionError("the local engine is looked for")

    monkeypatch.setattr(Daemon, "ensure", ensure)

    assert main(["docker", "start"]) == 0
    assert capsys.readouterr().out == "running\n"


PULUMI = "#!/bin/sh\ncase $1 in version) echo v3.259.0;; stack) echo {};; *) echo asks $DOCKER_HOST;; esac\n"
"""A fake Pulumi CLI that prints the DOCKER_HOST which its plugins would get."""


@pytest.mark.parametrize(
    ("command", "says"),
    [
        (("-m", "images", "list"), SOCKET.removeprefix("unix://")),
        (
            ("-c", "from messaging.cli.main import main; main()", "stop", "--stack", "dev"),
            f"engine at {SOCKET} does not answer",
        ),
        (
            ("-c", "from messaging.wrapper.command import main; main()", "preview", "--stack", "dev"),
            f"asks {SOCKET}",
        ),
    ],
    ids=["images", "messaging", "pulumi"],
)
def test_every_command_uses_the_engine_of_the_selected_context(
    tmp_path: Path, command: tuple[str, ...], says: str
) -> None:
    add_context(tmp_path, "rootless", {"Host": SOCKET})
    use_context(tmp_path, "rootless")
    cli = tmp_path / "bin" / "pulumi"
    cli.parent.mkdir()
    cli.write_text(PULUMI)
    cli.chmod(0o755)
    kept = {name: value for name, value in os.environ.items() if not name.startswith(("DOCKER_", "PULUMI_"))}
    own = {
        "DOCKER_CONFIG": str(tmp_path),
        "PATH": f"{cli.parent}:{os.environ['PATH']}",
        "PULUMI_HOME": str(tmp_path / "home"),
        "MESSAGING_ENGINE": "cli",
    }

    done = subprocess.run(
        [sys.executable, *command], cwd=ROOT, env=kept | own, capture_output=True, text=True, check=False
    )

    assert says in done.stdout + done.stderr
