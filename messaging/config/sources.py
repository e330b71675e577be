"""The files that settings come from, and the faults found in each."""

from collections.abc import Mapping, Sequence
from pathlib import Path

import pulumi
from pulumi.runtime.config import is_config_secret

from messaging.config import arguments, keys, rules
from messaging.config.environments import ENVIRONMENT_DEFAULTS
from messaging.config.fields import Fault, Fields, describe
from messaging.config.rules import Key, choice
from messaging.config.site import LOCALHOST
from messaging.texts.documents import DocumentError, read_yaml_file
from messaging.texts.phrases import for_platform
from messaging.workspace.stack_files import PREFIX, PROJECT_FILE, file_name

SITE_FILE = ".site.yaml"
"""Defaults of this machine; written by ``make``, not in git."""
PINS_FILE = "images/registry.yaml"
"""The public images, by role. A project without this file uses the package's."""

SITE_KEYS = rules.nested(
    [
        Key("imageSource", choice(keys.LOCAL, keys.REGISTRY), "", keys.REGISTRY),
        Key("advertisedHost", keys.HOST, "", LOCALHOST),
        *(Key(f"images.{role}", keys.IMAGE, "") for role in (*keys.ROLES, "monitoring", keys.MOSQUITTO)),
    ]
)


class Sources:
    """A stack's configuration and the files of its project. Collects the faults of each."""

    def __init__(self, values: Mapping[str, object], root: Path, stack: str, project: str = PREFIX) -> None:
        self.root = self._site = root
        self._project = project
        self._stack_file = file_name(stack)
        self._faults: dict[str, list[Fault]] = {
            file: [] for file in (self._stack_file, PROJECT_FILE, SITE_FILE, PINS_FILE)
        }
        environment = choice(*ENVIRONMENT_DEFAULTS).read(Fields(values, []), "environment", None)
        self.config = Fields(values, self._faults[self._stack_file], environment=environment)

    def add(self, file: str, faults: Sequence[Fault]) -> None:
        """Add faults that were found before."""
        self._faults[file] += faults

    def is_secret(self, key: str) -> bool:
        """Whether a key's value is encrypted where it is stored."""
        return is_config_secret(f"{pulumi.get_project()}:{key}")

    def open(self, file: str, fallback: Path | None = None) -> Fields:
        """Return the keys of a project file, or those of ``fallback`` if it is missing or empty."""
        document = None
        try:
            document = read_yaml_file(self._site / file) if (self._site / file).exists() else None
        except DocumentError as error:
            self._faults[file].append(Fault((), f"cannot be read: {error}"))
        return Fields(read_yaml_file(fallback) if fallback and not document else document, self._faults[file])

    def report(self) -> str:
        """Describe all faults, file by file; empty if there are none."""
        return "\n\n".join(self._describe(file, faults) for file, faults in self._faults.items() if faults)

    def _describe(self, file: str, faults: list[Fault]) -> str:
        return describe(file, faults, f"{self._project}:" if file in (self._stack_file, PROJECT_FILE) else "")


class ArgumentSources(Sources):
    """A component's arguments, with the keys of a stack's file. Faults name the component."""

    def __init__(self, component: str, values: Mapping[str, object], root: Path, faults: list[Fault]) -> None:
        """``faults`` are those that were found in the arguments before."""
        super().__init__(values, root, "")
        self._site = site_folder(root)
        self._component = component
        self._earlier = faults

    def is_secret(self, key: str) -> bool:
        """True: arguments are not stored, and resources get passwords as secrets."""
        del key
        return True

    def report(self) -> str:
        """Describe all faults; empty if there are none."""
        faults = self._faults[self._stack_file]
        refused = {".".join(fault.path) for fault in self._earlier}
        absent = f"has no effect in the environment {self.config.environment}. Remove it"
        faults[:] = self._earlier + [
            Fault((name,), absent if fault.has_no_effect else for_platform(fault.problem))
            for fault in faults
            # An argument that was refused is left out, which is no second fault.
            if (name := arguments.argument(fault.path)) not in refused
        ]
        return super().report()

    def _describe(self, file: str, faults: list[Fault]) -> str:
        if file == self._stack_file:
            return arguments.report(self._component, faults)
        return super()._describe(file, faults)


def site_folder(start: Path) -> Path:
    """Return the nearest folder, going up, that has a site file; ``start`` if there is none."""
    return next((folder for folder in (start, *start.parents) if (folder / SITE_FILE).is_file()), start)
