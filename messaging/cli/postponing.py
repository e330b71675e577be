"""Postpones imports that a library makes for features that most commands do not use."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from types import ModuleType
from typing import Any


class _Postponed(ModuleType):
    """Imports the real module when it is used. Unlike Python 3.11's `LazyLoader`, it is safe with threads."""

    def __getattr__(self, attribute: str) -> Any:
        _withdraw(self)
        return getattr(import_module(self.__name__), attribute)


@contextmanager
def postponed(*names: str) -> Iterator[None]:
    """Code that imports one of these modules in this block loads it when it first uses it."""
    modules = [sys.modules.setdefault(name, _Postponed(name)) for name in names]
    try:
        yield
    finally:
        for module in modules:
            _withdraw(module)


def _withdraw(module: ModuleType) -> None:
    if isinstance(module, _Postponed) and sys.modules.get(module.__name__) is module:
        del sys.modules[module.__name__]
