"""Follows the variables of the user's modules in the script, so that a worker can name those that it lacks.

Each look compares their surfaces. A change below those shows only in a digest, which costs more than many calls.
The clock therefore decides when such a change is named, but not whether."""
from __future__ import annotations

import sys
from time import monotonic
from typing import Any

from ._fingerprints import setting
from ._modules import variables_in
from ._surface import Surface, surface_of

DIGESTS_SHARE, DIGESTS_CREDIT_SECONDS = 0.02, 0.1  # of the script's time
CHANGES_MAX = 16  # then a variable counts as unlike any worker's, and costs nothing more


class Variable:
    def __init__(self, module: str, value: Any) -> None:
        self.module, self.digest, self.changes = module, b"", -1
        self.is_named = False
        self.read(value)

    def read(self, value: Any) -> None:
        digest = setting(self.module, value)
        self.changes += digest != self.digest
        if self.changes == CHANGES_MAX:
            value, digest = None, b"varies"
        self.value, self.digest, self.surface = value, digest, surface_of(value, self.module)

    def follow(self, value: Any, is_thorough: bool) -> bool:
        """Returns whether it has changed below its surface."""
        if self.changes == CHANGES_MAX:
            return False
        seems_same, before = value is self.value and self.surface.is_same(), self.digest
        if is_thorough or not seems_same:
            self.read(value)
        return seems_same and self.digest != before


class Module:
    def __init__(self, names: dict[str, Any]) -> None:
        self.names, self.surface = names, Surface([], [])
        self.variables: dict[str, Variable] = {}

    def follow(self, is_thorough: bool, warns: bool) -> dict[str, bytes]:
        """Returns the digests."""
        known, self.variables = self.variables, {}
        for name, value in variables_in(self.names):
            variable = self.variables[name] = known.get(name) or Variable(self.names["__name__"], value)
            was_unseen = name in known and variable.follow(value, is_thorough)
            if was_unseen and warns and not variable.is_named:
                variable.is_named = True
                print(f"trireme: warning: {name} of {self.names.get('__file__')} was changed in place, but tasks "
                      "import it anew: if they need that change, make it inside the function or an initializer",
                      file=sys.stderr)
        surfaces = [variable.surface for variable in self.variables.values()]
        self.surface = Surface([self.names, *(holder for one in surfaces for holder in one.holders)],
                               [array for one in surfaces for array in one.arrays])
        return {name: variable.digest for name, variable in self.variables.items()}


class Settings:
    def __init__(self) -> None:
        self.modules: dict[str, Module] = {}
        self.digests: dict[str, dict[str, bytes]] = {}  # by file and name; replaced, but never changed
        self.due, self.has_skipped = 0.0, False

    def watch(self, loaded: dict[str, dict[str, Any]]) -> None:
        """Takes the result of `_modules.loaded`."""
        kept = {path: module for path, module in self.modules.items() if module.names is loaded.get(path)}
        self.modules = {path: kept.get(path) or Module(names) for path, names in loaded.items()}
        self.digests = {path: self.digests[path] if path in kept else module.follow(False, False)
                        for path, module in self.modules.items()}

    def look(self) -> None:
        began = monotonic()
        self.follow(is_thorough=began >= self.due)
        if not self.has_skipped:
            earliest = began - DIGESTS_CREDIT_SECONDS / DIGESTS_SHARE
            self.due = max(self.due, earliest) + (monotonic() - began) / DIGESTS_SHARE

    def finish(self) -> None:
        """For after the last call."""
        if self.has_skipped:
            self.follow(is_thorough=True)

    def follow(self, is_thorough: bool) -> None:
        for path, module in self.modules.items():
            if is_thorough or not module.surface.is_same():
                digests = module.follow(is_thorough, warns=self.has_skipped)
                if digests != self.digests[path]:
                    self.digests = {**self.digests, path: digests}
        self.has_skipped = not is_thorough
