"""All tasks must hash alike, in every run: the order of a set may decide what a result's columns mean."""
from __future__ import annotations

import os
import pickle
import sys
from datetime import date
from pathlib import Path, PurePath
from typing import Any

from ._pickles import ATOMS, Pickler

DEFAULT_SEED = "0"


def users_seed() -> str:
    return os.environ.get("PYTHONHASHSEED", "")


def seed() -> str:
    return users_seed() or DEFAULT_SEED


def seed_file(place: Path) -> Path:
    return place.with_name(f".{place.name}.seed")


def check_saved(place: Path) -> None:
    """Records the seed for a new directory of results, or warns if its work was done with another."""
    file = seed_file(place)
    if not any(place.glob("*")):
        file.write_text(seed() + "\n")
    saved = file.read_text().strip() if file.exists() else users_seed()  # 0.3.0 set none
    if saved != seed():
        remedy = f"; otherwise write {seed()} to '{file}'"
        if not file.exists():  # nobody chose the old seeds, so one warning is enough
            file.write_text(seed() + "\n")
            remedy = ""
        print(f"trireme: warning: the work in '{place.parent}' was done with other hash seeds: if it depends on hash() "
              f"or on the order of a set, remove the directory{remedy}", file=sys.stderr)


def is_plain(value: Any) -> bool:
    """Whether its repr is the same in every run, and it cannot refer back to its set, as a user's class could."""
    if type(value) is tuple:
        return all(map(is_plain, value))
    is_standard = type(value).__module__.partition(".")[0] in ("builtins", "datetime", "pathlib", "numpy")
    return type(value) in ATOMS or (is_standard and isinstance(value, (str, bytes, date, PurePath)))


class SetPickler(Pickler):
    """Sorts sets. Members that collide keep the order of their insertion, which follows the script's own seed.

    Only `persistent_id` sees a set. It is called for every object, so this serves only work that can resume."""

    def __init__(self, file: Any, names: dict[str, Any], defines: bool | set[str]) -> None:
        super().__init__(file, names, defines)
        self.sets: dict[int, Any] = {}

    def persistent_id(self, value: Any) -> Any:
        if type(value) not in (set, frozenset):
            return None
        if id(value) not in self.sets:
            if not all(map(is_plain, value)) or not any(map(needs_seed, value)):
                return None
            self.sets[id(value)] = (len(self.sets), type(value), sorted(value, key=repr)), value
        return self.sets[id(value)][0]


def needs_seed(value: Any) -> bool:
    if isinstance(value, tuple):
        return any(map(needs_seed, value))
    return not isinstance(value, (int, float))


class SetUnpickler(pickle.Unpickler):
    def __init__(self, file: Any) -> None:
        super().__init__(file)
        self.sets: dict[int, Any] = {}

    def persistent_load(self, sorted_set: Any) -> Any:
        number, kind, members = sorted_set
        if number not in self.sets:
            self.sets[number] = kind(members)
        return self.sets[number]
