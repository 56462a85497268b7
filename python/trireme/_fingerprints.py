"""Tells cheaply whether a value has changed. Unlike those of `_digest`, these digests follow no global variable."""
from __future__ import annotations

import hashlib
import os
import pickle
from types import CodeType, FunctionType, ModuleType
from typing import Any

from ._pickles import CACHED, NOT_OF_CLASS, OF_CODE, Pickler, closure_of, globals_of, is_imported, variables_of

COMPARED_BYTES_MIN = 256 << 10
KEPT_BYTES_MAX = 64 << 20


class Sink:
    def __init__(self) -> None:
        self.hash, self.bytes = hashlib.sha256(), 0

    def write(self, data: Any) -> None:
        data = data.raw() if type(data) is pickle.PickleBuffer else data
        self.add(data)
        self.bytes += len(data)

    def add(self, data: Any) -> None:
        self.hash.update(data)


class KeptBuffers:
    """Copies of the large buffers of variables, with their digests. Comparing is several times as fast as hashing."""

    def __init__(self) -> None:
        self.kept: dict[tuple[str, int], tuple[bytes, bytes]] = {}

    def digest(self, place: tuple[str, int], data: Any) -> bytes:
        copy, digest = self.kept.pop(place, (b"", b""))
        if len(copy) != len(data) or not copy.startswith(data):  # == would compare a view item by item
            if len(data) + sum(len(other) for other, _ in self.kept.values()) > KEPT_BYTES_MAX:
                return hashlib.sha256(data).digest()
            copy = bytes(data)
            digest = hashlib.sha256(copy).digest()
        self.kept[place] = copy, digest
        return digest

    def forget(self, name: str) -> None:
        self.kept = {place: kept for place, kept in self.kept.items() if place[0] != name}


class ComparingSink(Sink):
    def __init__(self, name: str, buffers: KeptBuffers) -> None:
        super().__init__()
        self.name, self.buffers, self.count = name, buffers, 0

    def add(self, data: Any) -> None:
        if len(data) >= COMPARED_BYTES_MIN:
            self.count += 1
            data = self.buffers.digest((self.name, self.count), data)
        super().add(data)


class Clearing:
    """Replaces `cache_clear` of a script's function. Only the workers' caches may be full, so nothing else shows it."""

    def __init__(self, function: Any) -> None:
        self.clear, self.count = function.cache_clear, 0

    def __call__(self) -> None:
        self.count += 1
        self.clear()


class Fingerprint(Pickler):
    """Of the script's variable `name`, within this process. `names` gets the others that it needs."""

    watches_memmaps = False

    def __init__(self, name: str, buffers: KeptBuffers | None = None) -> None:
        self.sink = ComparingSink(name, buffers) if buffers else Sink()
        self.codes: list[CodeType] = []  # of the script's functions in it
        super().__init__(self.sink, {}, {name})

    def is_copied(self, definition: Any) -> bool:
        return not self.goes_by_name(definition) and not is_imported(definition)

    def parts(self, function: FunctionType) -> Any:
        if function.__globals__ is not self.script:
            return hash(function.__code__), variables_of(function)
        self.names.update(globals_of(function))
        self.codes.append(function.__code__)
        return hash(function.__code__), closure_of(function)

    def reducer_override(self, value: Any) -> Any:
        if type(value) is FunctionType and self.is_copied(value):
            return tuple, (), (self.parts(value), value.__defaults__, value.__kwdefaults__, vars(value) or None)
        if type(value) is CACHED and self.is_copied(value):
            return tuple, (), (value.__wrapped__, vars(value).setdefault("cache_clear", Clearing(value)).count)
        if isinstance(value, type) and self.is_copied(value):
            body = [pair for pair in sorted(vars(value).items()) if pair[0] not in NOT_OF_CLASS]
            members = [vars(member) for member in vars(value).get("_member_map_", {}).values()]
            return tuple, (), (type(value), value.__bases__, body, members)
        return super().reducer_override(value)


class Setting(Fingerprint):
    """Of a variable of the user's module `module`, and the same in every process."""

    def __init__(self, module: str) -> None:
        super().__init__("")
        self.module = module
        self.texts: dict[str, str] = {}

    def is_copied(self, definition: Any) -> bool:
        return bool(definition.__module__ == self.module) or not is_imported(definition)

    def parts(self, function: FunctionType) -> Any:
        return function.__code__, closure_of(function)

    def persistent_id(self, value: Any) -> Any:
        kind = type(value)
        if kind is str:
            return self.texts.setdefault(value, value)
        if kind is CodeType:
            return [repr(getattr(value, "co_" + part, None)) for part in OF_CODE if part != "consts"], *value.co_consts
        if kind is tuple and value:  # a .pyc file shares equal constants otherwise than the compiler
            return list(value)
        if kind.__name__ == "memmap" and getattr(value, "filename", None):  # it may be larger than the memory
            return [str(value.filename), value.offset, value.shape, str(value.dtype)]
        if kind is CACHED:
            return [value.__wrapped__]
        if kind in (set, frozenset):
            return sorted(value, key=repr)
        if issubclass(kind, (ModuleType, type(os.environ))):
            return [getattr(value, "__name__", "")]
        return stand_in(value)

    def reducer_override(self, value: Any) -> Any:
        """A part that cannot be pickled, such as a lock, must not hide the others."""
        reduced = super().reducer_override(value)
        if reduced is not NotImplemented or callable(value) or type(value) in self.dispatch_table:
            return reduced
        try:
            return value.__reduce_ex__(self.proto)
        except Exception:
            return str, (type(value).__name__,)


def stand_in(value: Any) -> Any:
    """What counts of a library's object whose pickle differs in every process, or else None."""
    library, kind = str(type(value).__module__).partition(".")[0], type(value).__name__
    if library == "numba" and hasattr(value, "py_func"):
        signatures = [] if getattr(value, "_can_compile", True) else value.nopython_signatures
        return value.py_func, repr(sorted(value.targetoptions.items())), repr(signatures)
    if library == "xarray" and kind == "CachingFileManager":
        return value._args, value._kwargs
    if library in ("xarray", "dask") and kind.endswith("Lock"):
        return [kind]
    return None


def setting(module: str, value: Any) -> bytes:
    return sized_setting(module, value)[0]


def sized_setting(module: str, value: Any) -> tuple[bytes, int]:
    """Returns the digest, and the number of bytes that it covers."""
    pickler = Setting(module)
    try:
        pickler.dump(value)
    except Exception as error:
        pickler.sink.write(f"{type(value)} {type(error)}".encode())
    return pickler.sink.hash.digest()[:8], pickler.sink.bytes
