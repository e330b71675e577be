"""Reads the files of a project, and a stack's configuration from them."""

import os
import re
import shutil
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import chdir, contextmanager, suppress
from functools import cached_property
from pathlib import Path
from typing import Any

from messaging.conventions import recovered
from messaging.conventions.naming import Owner
from messaging.conventions.recovered import Recovered
from messaging.errors import CommandError
from messaging.stack import pulumi_cli
from messaging.texts.documents import DocumentError, read_yaml_file
from messaging.texts.text import read_text
from messaging.workspace.stack_files import (
    PREFIX,
    PROJECT_FILE,
    configuration,
    file_name,
    short_name,
    with_prefixes,
)

_BACKEND = "PULUMI_BACKEND_URL"


class StackFiles:
    """The configuration of one stack of the project in a folder. Each file is read once."""

    def __init__(self, folder: Path, name: str) -> None:
        self.folder = folder
        self.name = name
        """The name by which Pulumi finds the stack; it may include organization and project."""
        self.file = folder / file_name(name)

    @cached_property
    def _project(self) -> Mapping[str, Any]:
        return read_mapping(self.folder / PROJECT_FILE)

    @cached_property
    def _stack(self) -> Mapping[str, Any]:
        return read_mapping(self.file) if self.file.exists() else {}

    @property
    def project(self) -> str:
        """The project's name."""
        return str(self._project.get("name"))

    @property
    def config(self) -> Mapping[str, Any]:
        """The platform's settings."""
        return self._file_config

    @cached_property
    def _file_config(self) -> Mapping[str, Any]:
        """The configuration by keys without prefix; only the project's if the stack has no file."""
        from messaging.config import keys, rules  # loaded late: short commands do not need them

        values = configuration(self._project, self._stack)
        return mapping(rules.tidied(values, keys.TREE))

    @cached_property
    def _checked_config(self) -> Mapping[str, Any]:
        """The same, unless a key would have no effect. The keys of a user's own program are not checked."""
        from messaging.config import misplaced
        from messaging.config.fields import describe

        config = with_prefixes(self._project, self._stack)
        if self.project == PREFIX or f"{self.project}:environment" in config:
            checked = misplaced.sort(self.project, self.name, self._project, self._stack, config)
            by_file = {self.file.name: checked.stack_faults, PROJECT_FILE: checked.project_faults}
            reports = [
                describe(file, faults, f"{self.project}:") for file, faults in by_file.items() if faults
            ]
            if reports and not declares_platform(self.folder):
                raise CommandError("\n\n".join(reports))
        return self._file_config

    @property
    def overrides(self) -> Mapping[str, Any]:
        """The overrides in the stack's file, by name."""
        return mapping(self._file_config.get("overrides"))

    def section(self, key: str) -> Mapping[str, Any]:
        """Return a structured configuration value; empty if it is not set."""
        return mapping(self.config.get(key))

    @cached_property
    def secrets(self) -> Mapping[str, str]:
        """The configuration with its secrets decrypted. This starts Pulumi, which is slow."""
        try:
            return pulumi_cli.configuration(self.name, self.owner.project)
        except pulumi_cli.PulumiError as error:
            if error.code != pulumi_cli.NO_SUCH_STACK and not self._has_own_key():
                raise
        # The state or its backend is lost, but the keys for the backup are in the stack's file.
        with self.scratch() as name:
            return pulumi_cli.configuration(name, self.owner.project)

    def _has_own_key(self) -> bool:
        """Whether the file's secrets can be decrypted without the backend."""
        return self.file.exists() and bool(
            read_mapping(self.file).keys() & {"encryptionsalt", "encryptedkey"}
        )

    def create(self, name: str = "") -> None:
        """Create the stack's empty state. Unless it is told, Pulumi takes a key service out of the file."""
        provider = read_mapping(self.file).get("secretsprovider")
        options = ["--secrets-provider", str(provider)] if provider else []
        pulumi_cli.ask("stack", "init", name or self.name, "--no-select", *options)

    @contextmanager
    def scratch(self) -> Iterator[str]:
        """Let Pulumi work on an empty stack with a copy of the stack's file. Yield that stack's name."""
        before = os.environ.get(_BACKEND)
        with tempfile.TemporaryDirectory() as folder, chdir(folder):
            for file in (self.folder / PROJECT_FILE, self.file):
                shutil.copy(file, folder)
            os.environ[_BACKEND] = Path(folder).as_uri()
            try:
                self.create(short_name(self.name))
                yield short_name(self.name)
            finally:
                del os.environ[_BACKEND]
                os.environ.update({} if before is None else {_BACKEND: before})

    def require_file(self) -> None:
        """Raise an error that lists the project's stacks, unless this stack has a file."""
        _ = self._file_config  # an unreadable project file is reported first
        if not self.file.exists():
            stacks = ", ".join(sorted(path.name.split(".")[1] for path in self.folder.glob("Pulumi.*.yaml")))
            raise CommandError(f"there is no stack {self.name}: {self.file} is missing. Known: {stacks}")

    @cached_property
    def owner(self) -> Owner:
        """The owner of the stack's Docker objects, as their labels name it."""
        self.require_file()
        project = self.project
        instance = self.config.get("instance")
        if not isinstance(instance, str | None):
            raise CommandError(f"{project}:instance is {instance!r}: a text is needed, such as team-a")
        return Owner(project=project, stack=short_name(self.name), instance=instance or "")

    @property
    def recovered(self) -> Recovered | None:
        """What the stack's file says of the platform's last recovery; None if there was none."""
        try:
            return Recovered.find(self._file_config.get(recovered.KEY), self.owner)
        except ValueError as error:
            raise CommandError(str(error)) from None

    @property
    def docker_host(self) -> str:
        """The address of the stack's Docker engine; empty for the one that the environment names."""
        address = self.section("docker").get("host", "")
        if not isinstance(address, str):
            key = f"{self.owner.project}:docker.host"
            raise CommandError(f"{key} is {address!r}: an address is needed, such as tcp://HOST:2375")
        return address

    @property
    def uses_existing_cluster(self) -> bool:
        """Whether the stack uses an existing cluster instead of running its own brokers."""
        return bool(self.section("kafka").get("brokers", "") != "")


def declares_platform(folder: Path) -> bool:
    """Whether a Python file in a project's folder names `KafkaPlatform` or `SharedPlatform`."""
    for file in folder.glob("*.py"):
        with suppress(OSError, ValueError):
            if re.search(r"\b(Kafka|Shared)Platform\b", read_text(file)):
                return True
    return False


def text_in(file: Path) -> str:
    """Read a user's text file."""
    try:
        return read_text(file)
    except (OSError, ValueError) as error:
        raise CommandError(f"{file} cannot be read: {error}") from None


def mapping(value: object) -> Mapping[str, Any]:
    """Return the value if it is a mapping, otherwise an empty one."""
    return value if isinstance(value, dict) else {}


def read_mapping(file: Path) -> Mapping[str, Any]:
    """Read the mapping in a YAML file; empty if it holds something else."""
    try:
        return mapping(read_yaml_file(file))
    except DocumentError as error:
        raise CommandError(f"{file} cannot be read: {error}") from None
