"""Shows most changes in place at a bounded cost, and keeps no object alive.

A sketch has the plain data of a value. Large arrays count by a sample, and other objects by their addresses."""
from __future__ import annotations

import functools
import gc
import pickle
import sys
from collections import OrderedDict
from typing import Any

from ._modules import is_users
from ._pickles import PROTOCOL

SKETCH_BYTES_MAX, ARRAY_BYTES_MAX = 8 << 10, 1 << 10
SAMPLED_CELLS = 8
KINDS_KEPT = 1024
SCALARS = {"complex", "range", "generic", "Decimal", "Fraction", "PurePath", "date", "time", "timedelta"}
ATOM_BASES: tuple[Any, ...] = int, float, str, bytes


@functools.lru_cache(KINDS_KEPT)
def is_record(kind: type) -> bool:
    if kind.__name__.endswith("Namespace") or kind.__module__ == "__main__":
        return True
    return is_users(getattr(sys.modules.get(kind.__module__), "__file__", None))


@functools.lru_cache(KINDS_KEPT)
def is_scalar(kind: type) -> bool:
    return any(base.__name__ in SCALARS for base in kind.__mro__)


def plain_data(value: Any) -> Any:
    """What a sketch has of this object, or None for only its address."""
    kind: Any = type(value)
    if kind in (dict, list, tuple, set, bytearray):
        return value
    if issubclass(kind, dict):
        if len(value) > SKETCH_BYTES_MAX:
            return None
        items = OrderedDict.items(value) if issubclass(kind, OrderedDict) else dict.items(value)
        return list(items), vars(value) if kind.__dictoffset__ else None
    if kind.__name__ == "ndarray":
        if value.nbytes <= ARRAY_BYTES_MAX:
            return value.shape, value.dtype.str, value.tobytes()
        return id(value), value.shape, value.dtype.str, value.flat[::value.size // SAMPLED_CELLS + 1].tobytes()
    if is_scalar(kind):
        return repr(value)
    if not is_record(kind):
        return None
    return [base.__getnewargs__(value) for base in ATOM_BASES if issubclass(kind, base)], gc.get_referents(value)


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
