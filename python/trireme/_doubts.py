"""Fails a call whose result differs from the one that the script itself would get, because the worker has only copies.

Where the worker cannot be sure of that, it warns."""
from __future__ import annotations

import functools
from typing import Any, Iterable

from . import Error, _memmaps
from ._modules import Imports
from ._pickles import ATOMS, SCRIPT_GLOBALS
from ._reach import Reach, differing_by_process
from ._sketch import plain_data

NAMES_SHOWN = 5
SEEDS = {"seed", "setstate", "set_state"}


class Doubts:
    def __init__(self, modules: Imports) -> None:
        self.modules = modules
        self.differing = functools.lru_cache(None)(differing_by_process)
        self.is_told = False
        self.harmless: Any = None  # the kind of the last call that has missed no variable

    def begin_anew(self) -> None:
        """For after the script's changes. An initializer may have given each worker its own seed."""
        self.harmless = None
        for what in self.modules.generators.take_used():
            del self.modules.generators.watched[what]

    def is_missed(self, path: str, name: str, reach: Reach) -> bool:
        """Whether the call has read a variable that the script has set, and that is no cache."""
        modules = self.modules
        if name not in reach.read or name in reach.written or path not in modules.sources:
            return False
        value = modules.imported[path].get(name)
        if name in reach.filled and type(value) in (dict, list, set) and not value:
            return False
        # The pickles of libraries' objects may differ in every process.
        is_plain = type(value) in ATOMS or isinstance(value, (str, bytes, type)) or plain_data(value) is not None
        if not is_plain or name in self.differing(modules.sources[path]):
            return False
        first = modules.first.get(path, {}).get(name)
        return first == modules.now(path, name) if first else name not in modules.imported[path]

    def describe(self, variables: list[tuple[str, str]]) -> list[str]:
        by_file: dict[str, list[str]] = {}
        for path, name in variables:
            by_file.setdefault(path, []).append(name)
        return [f"{', '.join(names[:NAMES_SHOWN])} of {path} is not the same in tasks, which import it anew: make "
                "settings inside the function or an initializer, and reload an edited module"
                for path, names in by_file.items()]

    def compare(self) -> None:
        if not self.modules.is_compared:
            self.modules.compare()
            self.is_told, self.harmless = False, None

    def warn(self) -> None:
        self.compare()
        for text in () if self.is_told else self.describe(self.modules.unlike):
            self.modules.say(text)
        self.is_told = True

    def check(self, roots: Iterable[Any], kind: Any = None, is_last: bool = False) -> None:
        """For after a call. `roots` are its function and its arguments. Calls of one `kind` run the same code."""
        modules = self.modules
        self.compare()
        used = modules.generators.take_used() if modules.generators.watched else []
        if lost := _memmaps.take_written(is_last):
            raise Error(lost)
        if not used and (not modules.unlike or (kind and kind == self.harmless)):
            return
        reach = Reach(roots, [SCRIPT_GLOBALS, *modules.imported.values()])
        if missed := [pair for pair in modules.unlike if self.is_missed(*pair, reach)]:
            raise Error(self.describe(missed)[0])
        self.harmless = kind
        self.warn()
        for what in used:
            text = (f"the random generator in {what} starts alike in every worker, and so draws the same numbers: "
                    "create it inside the function, from a seed in the item")
            if not SEEDS & reach.read and "state" not in reach.written:
                raise Error(text)
            del modules.generators.watched[what]
            modules.say(f"unless each call seeds it, {text}")
