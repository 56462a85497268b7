"""Follows the variables of the user's modules in the script, so that a worker can name those that it lacks.

Each look compares their addresses and sketches. Other changes show only in a digest, which costs more than many calls.
The clock therefore decides when such a change is named, but not whether, as long as the change lasts."""
from __future__ import annotations

import os
import sys
from itertools import chain
from time import monotonic
from typing import Any

from ._fingerprints import sized_setting
from ._modules import import_mark, variables_in
from ._pickles import ATOMS
from ._sketch import SKETCH_BYTES_MAX, sketch

DIGESTS_SHARE, DIGESTS_CREDIT_SECONDS = 0.02, 0.1  # of the script's time
CHANGED_BYTES_MAX = 64 << 20  # then a variable counts as unlike any worker's, and is not read again
CHANGE_COST_BYTES = 256 << 10
VARIES = b"varies"


class Variable:
    def __init__(self, module: str, value: Any) -> None:
        self.module, self.digest, self.room = module, b"", CHANGED_BYTES_MAX
        self.read(value)

    def read(self, value: Any) -> None:
        digest, size = sized_setting(self.module, value)
        if self.digest not in (b"", digest):
            self.room -= size + CHANGE_COST_BYTES
        if self.room < 0:
            value, digest = None, VARIES
        self.is_atom = type(value) in ATOMS or type(value) is str
        self.atom = value if self.is_atom else None  # the next one must not get its address
        is_own_class = issubclass(type(value), type) and value.__module__ == self.module
        members = vars(value) if is_own_class else {}
        self.members = members.values() if members else ()
        self.data_members = [name for name, part in list(members.items()) if name[:2] != "__" and sketch(part)]
        self.digest, self.addresses = digest, [id(value), *map(id, self.members)]
        self.sketch = sketch(self.data_of(value))

    def data_of(self, value: Any) -> Any:
        """A class counts by the attributes that have plain data, because its methods would slow down each look."""
        if not self.data_members or not issubclass(type(value), type):
            return value
        return list(map(vars(value).get, self.data_members))

    def follow(self, value: Any, is_thorough: bool) -> bool:
        """Returns whether it has changed in a way that only the digest shows."""
        if self.digest == VARIES:
            return False
        seems_same, before = self.addresses == [id(value), *map(id, self.members)], self.digest
        if seems_same and self.sketch:
            seems_same = self.sketch == sketch(self.data_of(value))
        if is_thorough or not seems_same:
            self.read(value)
        return seems_same and self.digest != before


class Module:
    def __init__(self, names: dict[str, Any]) -> None:
        self.names, self.spec = names, names.get("__spec__")
        self.variables: dict[str, Variable] = {}
        self.views: list[Any] = []
        self.sketched: list[str] = []
        self.seen: Any = None

    def glance(self) -> Any:
        """Does for all variables at once what `Variable.follow` does for one."""
        values = [self.variables[name].data_of(self.names.get(name)) for name in self.sketched]
        data = values and sketch(values, 2 * SKETCH_BYTES_MAX * len(values))
        return list(map(id, chain(*self.views))), object() if data is None else data

    def follow(self, is_thorough: bool) -> list[str]:
        """Returns the variables for which `Variable.follow` is true."""
        known, self.variables, unseen = self.variables, {}, []
        for name, value in variables_in(self.names):
            self.variables[name] = known.get(name) or Variable(self.names["__name__"], value)
            if name in known and known[name].follow(value, is_thorough):
                unseen.append(name)
        self.views = [self.names.values(), *(one.members for one in self.variables.values() if one.members)]
        self.sketched = [name for name, one in self.variables.items() if one.sketch]
        self.seen = self.glance()
        return unseen

    def digests(self) -> dict[str, bytes]:
        return {name: variable.digest for name, variable in self.variables.items()}


class Settings:
    """`inputs` is the directory that all workers share."""

    def __init__(self, inputs: str) -> None:
        self.inputs, self.due, self.has_skipped = inputs, 0.0, False
        self.modules: dict[str, Module] = {}
        self.digests: dict[str, dict[str, bytes]] = {}  # by file and name; replaced, but never changed
        self.missed: set[tuple[str, str]] = set()  # files and names whose change a call may have missed
        self.named: set[tuple[str, str]] = set()

    def watch(self, loaded: dict[str, dict[str, Any]]) -> None:
        """Takes the result of `_modules.loaded`."""
        kept = {path: module for path, module in self.modules.items()
                if module.names is loaded.get(path) and module.spec is module.names.get("__spec__")}
        self.modules = {path: kept.get(path) or Module(names) for path, names in loaded.items()}
        self.digests = {path: self.digests.get(path, {}) for path in loaded}

    def look(self) -> None:
        if not self.modules:
            return
        began = monotonic()
        is_thorough = began >= self.due
        for path, module in self.modules.items():
            if is_thorough or module.glance() != module.seen:
                self.follow(path, is_thorough)
        self.has_skipped = not is_thorough
        if is_thorough:
            self.warn()
            earliest = began - DIGESTS_CREDIT_SECONDS / DIGESTS_SHARE
            self.due = max(self.due, earliest) + (monotonic() - began) / DIGESTS_SHARE

    def follow(self, path: str, is_thorough: bool) -> None:
        unseen = self.modules[path].follow(is_thorough)
        if self.has_skipped:
            self.missed.update((path, name) for name in unseen)
        digests = self.modules[path].digests()
        if digests != self.digests[path]:
            self.digests = {**self.digests, path: digests}

    def finish(self) -> None:
        """For after the last call. A visible change since then may hide an earlier one, unless it is an atom's."""
        for path, module in self.modules.items() if self.has_skipped else ():
            before = {(name, one.digest) for name, one in module.variables.items() if not one.is_atom}
            module.follow(is_thorough=True)
            self.missed.update((path, name) for name, _ in before - module.digests().items())
        self.warn()

    def warn(self) -> None:
        for path, name in sorted(self.missed - self.named):
            if os.path.isdir(import_mark(self.inputs, path)):
                self.named.add((path, name))
                print(f"trireme: warning: {name} of {path} has changed in the script, but tasks import it anew: if "
                      "they need that change, make it inside the function or an initializer", file=sys.stderr)
