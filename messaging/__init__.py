"""The platform's package. Installed, it contains a checkout's other folders, as ``messaging.components``.

In a checkout, ``messaging.components`` is the same module as ``components``, so that no class exists twice.
"""

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from types import ModuleType

_FOLDERS = ("components", "guardrails", "host", "images", "plugins")


class _Checkout:
    """Imports ``messaging.components`` as the module ``components``."""

    @classmethod
    def find_spec(cls, name: str, _path: Sequence[str] | None, _target: object = None) -> ModuleSpec | None:
        """A specification for modules of these folders; programs keep their own names."""
        if name == "guardrails":  # a pack that is running has its own copy on the path
            return PathFinder.find_spec(name, [*sys.path, str(DATA / "policies")])
        package, *inner = name.split(".")
        is_ours = package == __name__ and inner and inner[0] in _FOLDERS and inner[-1] != "__main__"
        return ModuleSpec(name, cls, is_package=True) if is_ours else None  # type: ignore[arg-type]

    @staticmethod
    def create_module(_spec: ModuleSpec) -> None:
        """An empty module, which `exec_module` replaces."""

    @staticmethod
    def exec_module(module: ModuleType) -> None:
        """Puts the real module in its place."""
        sys.modules[module.__name__] = import_module(module.__name__.partition(".")[2])


DATA = Path(__file__).parent
"""The folder with data files of the platform's code, such as images/registry.yaml."""
# Installed, the package has its own `components`; one beside it then belongs to another package.
if not (DATA / "components").is_dir() and (DATA.parent / "components").is_dir():
    DATA = DATA.parent
    sys.meta_path.insert(0, _Checkout)
