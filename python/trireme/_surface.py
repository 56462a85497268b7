"""Shows most changes in place at a small part of a pickle's cost: by what the outer objects of a value refer to."""
from __future__ import annotations

import gc
import operator
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Any

REFERENCES_MAX = 512  # of one value
ARRAY_BYTES_MAX = 4 << 10
NOT_DATA = ModuleType, FunctionType, BuiltinFunctionType


def array_bytes(part: Any) -> bytes | None:
    """None unless it is a small array of numbers."""
    try:
        with memoryview(part) as view:
            return view.tobytes() if view.nbytes <= ARRAY_BYTES_MAX else None
    except (TypeError, ValueError):
        return None


class Surface:
    """Keeps the objects alive that it compares, so that no other can take their identity."""

    def __init__(self, holders: list[Any], arrays: list[Any]) -> None:
        self.holders, self.arrays = holders, arrays
        self.held, self.numbers = gc.get_referents(*holders), list(map(array_bytes, arrays))

    def is_same(self) -> bool:
        held = gc.get_referents(*self.holders)
        if len(held) != len(self.held) or any(map(operator.is_not, held, self.held)):
            return False
        return not self.arrays or self.numbers == list(map(array_bytes, self.arrays))


def surface_of(value: Any, module: str) -> Surface:
    """Of all classes, it enters only those of `module`. Pickle the value first, because that may add attributes."""
    holders, arrays, room = [], [], REFERENCES_MAX
    parts, met = [value], set()
    for part in parts:
        kind = type(part)
        is_foreign = issubclass(kind, type) and getattr(part, "__module__", None) != module
        if id(part) in met or is_foreign or issubclass(kind, NOT_DATA):
            continue
        met.add(id(part))
        if kind.__name__ in ("ndarray", "bytearray", "array") and array_bytes(part) is not None:
            arrays.append(part)
        held = gc.get_referents(part)
        if len(held) <= room and (held or kind in (dict, list, set)):
            holders.append(part)
            parts += held
            room -= len(held)
    return Surface(holders, arrays)
