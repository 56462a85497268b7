"""Python functions on all cores of a host or an allocation: see `map`, `mapreduce` and `Executor`."""
from __future__ import annotations

import importlib
from typing import TYPE_CHECKING, Any

__version__ = "0.7.0"
__all__ = ["Error", "Executor", "RemoteError", "map", "mapreduce"]


class Error(RuntimeError):
    """Trireme could not do the work. `status` is like that of the command: with 4, the same call can resume it."""

    def __init__(self, message: str, status: int = 3) -> None:
        super().__init__(message)
        self.status = status


class RemoteError(Exception):
    """The `__cause__` of a function's exception. Its text is the remote traceback."""

    item: Any = None
    results: list[Any]  # of all items, with exceptions in place; only if `map` has raised it


if TYPE_CHECKING:
    from ._executor import Executor
    from ._map import map
    from ._mapreduce import mapreduce
else:
    def __getattr__(name: str) -> Any:
        """Every task imports this package, and starts sooner without the caller's modules."""
        if name not in __all__:
            raise AttributeError(f"module 'trireme' has no attribute '{name}'")
        return getattr(importlib.import_module(f"trireme._{name.lower()}"), name)

    def __dir__() -> list[str]:
        return __all__
