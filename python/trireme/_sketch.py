"""Shows most changes in place at a bounded cost, and keeps no object alive.

A sketch has the plain data of a value. Large arrays and the objects of libraries count only by their addresses."""
from __future__ import annotations

import functools
import pickle
import sys
from typing import Any

from ._modules import is_users
from ._pickles import PROTOCOL

SKETCH_BYTES_MAX, ARRAY_BYTES_MAX = 8 << 10, 1 << 10
MODULES_KEPT = 1024


@functools.lru_cache(MODULES_KEPT)
def is_users_module(name: str) -> bool:
    return name == "__main__" or is_users(getattr(sys.modules.get(name), "__file__", None))


def plain_data(value: Any) -> Any:
    """What a sketch has of an object that can change in place, or else None."""
    kind = type(value)
    if kind in (dict, list, tuple, set, bytearray):
        return value
    if issubclass(kind, dict):
        return list(dict.items(value)) if len(value) <= SKETCH_BYTES_MAX else None
    if kind.__name__ == "ndarray":
        return (value.shape, value.tobytes()) if value.nbytes <= ARRAY_BYTES_MAX else None
    is_record = kind.__name__.endswith("Namespace") or is_users_module(str(kind.__module__))
    return vars(value) if is_record and kind.__dictoffset__ else None


class Page(bytearray):
    room = 0

    def write(self, data: Any) -> None:
        if len(self) + len(data) > self.room:
            raise OverflowError
        self += data


class Sketcher(pickle.Pickler):
    def reducer_override(self, value: Any) -> Any:
        if value is tuple:
            return NotImplemented
        data = plain_data(value)
        return tuple, (), id(value) if data is None else data


def sketch(value: Any, room: int = SKETCH_BYTES_MAX) -> bytearray | None:
    """None if it has no plain data, or too much."""
    page = Page()
    page.room = room
    try:
        if plain_data(value) is None:
            return None
        Sketcher(page, PROTOCOL).dump(value)
    except Exception:  # another thread may be changing it
        return None
    return page
