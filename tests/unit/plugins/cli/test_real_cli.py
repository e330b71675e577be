"""The wrapper with the real CLI and its language host: environments, shims, and unreadable states."""

import os
import subprocess
import tomllib

import pytest
from packaging.requirements import Requirement

from messaging.plugins.cli import find
from tests.support import package
from tests.support.harness import BIN, ROOT

pytestmark = pytest.mark.skipif(not find.DECIDED.exists(), reason="takes the Pulumi CLI: make tools")
PROGRAM = "import sys, pulumi\npulumi.export('prefix', sys.prefix)\n"
RELEASED = "name: shop\nruntime:\n  name: python\n  options:\n    virtualenv: .venv\n"
UV = '#!/bin/sh\n[ "$1" = --version ] && exec echo uv 0.13.0\necho "$@" >>"$0.called"\n'
"""Notes what it is asked to do. The real one would change the packages that these tests share."""


class Shop:
    """A project as earlier releases wrote it, inside an application's repository."""

    def __init__(self, repository):
        self.repository = repository
        self.folder = repository / "platform"
        self.folder.mkdir()
        (self.folder / "Pulumi.yaml").write_text(RELEASED)
        (self.folder / "Pulumi.dev.yaml").write_text("config:\n  messaging:environment: dev\n")
        (self.folder / "__main__.py").write_text(PROGRAM)
        (self.folder / "requirements.txt").write_text("pulumi\n")
        self.variables = {
            "PATH": f"{repository}:{os.environ['PATH']}",
            "HOME": str(repository),
            "PULUMI_BACKEND_URL": self.folder.as_uri(),
            "PULUMI_CONFIG_PASSPHRASE": "",
            "PULUMI_SKIP_UPDATE_CHECK": "true",
            "PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION": "true",
            "PIP_NO_INDEX": "1",
        }

    def lend(self, *names):
        """Links `.venv` to an environment with these packages."""
        environment = package.environment(self.repository / "venv", lent=package.needed(names))
        (self.folder / ".venv").symlink_to(environment)

    def script(self, name, text):
        (self.repository / name).write_text(text)
        (self.repository / name).chmod(0o755)
        return self.repository / name

    def pulumi(self, line, cli=BIN / "pulumi", **variables):
        words = [cli, *line.split(), "--non-interactive"]
        variables = self.variables | variables
        return subprocess.run(
            words, cwd=self.folder, env=variables, capture_output=True, text=True, check=False
        )


@pytest.fixture
def shop(tmp_path):
    shop = Shop(tmp_path)
    created = shop.pulumi("stack init dev")
    assert created.returncode == 0, created.stderr
    return shop


def test_a_lock_file_above_takes_the_environment_until_the_wrapper_has_run(shop):
    shop.lend("pulumi", "pip")
    (shop.repository / "pyproject.toml").write_text('[project]\nname = "app"\nversion = "1"\n')
    (shop.repository / "uv.lock").write_text("version = 1\n")
    called = shop.script("uv", UV).with_suffix(".called")

    shop.pulumi("preview --stack dev", cli=find.chosen({}))
    assert "sync" in called.read_text()
    called.unlink()

    for cli in (BIN / "pulumi", find.chosen({})):
        preview = shop.pulumi("preview --stack dev", cli=cli)
        assert preview.returncode == 0, preview.stdout + preview.stderr
        assert str(shop.folder / ".venv") in preview.stdout
    assert not called.exists()


def test_no_program_starts_without_pip_so_the_package_depends_on_it(shop):
    shop.lend("pulumi")

    preview = shop.pulumi("preview")

    assert preview.returncode
    assert "pip list" in preview.stdout + preview.stderr
    dependencies = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["dependencies"]
    assert "pip" in {Requirement(line).name for line in dependencies}


def test_install_keeps_a_linked_environment_and_reports_what_pip_lacks(shop):
    shop.lend("pulumi", "pip")
    shop.script("python3", "#!/bin/sh\nexit 1\n")

    installed = shop.pulumi("install --no-plugins")
    assert installed.returncode == 0, installed.stdout + installed.stderr

    (shop.folder / "requirements.txt").write_text("./absent.whl\n")
    assert shop.pulumi("install --no-plugins").returncode == 1


@pytest.mark.parametrize("line", ["refresh --skip-preview --yes", "destroy --yes", "up --yes"])
def test_a_command_is_refused_if_only_the_export_fails(shop, line):
    passed_on = f'[ "$1" = stack ] && echo "error: timeout" >&2 && exit 3\ntouch {shop.repository}/ran\n'
    shop.script("pulumi", f"#!/bin/sh\n{passed_on}")

    refused = shop.pulumi(line, MESSAGING_ENGINE="cli")

    assert (refused.returncode, "error: timeout" in refused.stderr) == (3, True), refused.stderr
    assert not (shop.repository / "ran").exists()


def test_the_cli_itself_answers_for_a_stack_that_is_missing_or_not_chosen(shop):
    missing = shop.pulumi("destroy --yes --stack absent")
    assert (missing.returncode, "cannot be checked" in missing.stderr) == (6, False), missing.stderr

    shop.pulumi("stack unselect")
    unchosen = shop.pulumi("preview").stderr
    assert ("no stack selected" in unchosen, "cannot be checked" in unchosen) == (True, False), unchosen
    # In a terminal, the CLI would offer all stacks, and refresh the chosen one unchecked.
    assert "cannot be checked" in shop.pulumi("refresh --yes").stderr


def test_a_shim_that_leads_back_to_the_wrapper_is_an_error_and_its_advice_helps(shop):
    shop.script("pulumi", f'#!/bin/sh\nexec {BIN}/pulumi "$@"\n')

    looped = shop.pulumi("version", MESSAGING_ENGINE="cli")

    assert (looped.returncode, "MESSAGING_ENGINE=embedded" in looped.stderr) == (1, True), looped.stderr
    if find.own_cli(os.environ):
        home = {name: os.environ[name] for name in ("HOME", "XDG_CACHE_HOME") if name in os.environ}
        own = {"MESSAGING_ENGINE": "embedded", "PULUMI_HOME": str(shop.repository / ".pulumi")}
        assert find.VERSION in shop.pulumi("version", **home, **own).stdout
