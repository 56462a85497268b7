"""The script's definitions and variables, cut into pieces so that a warm worker gets only what has changed.

Variables form one piece if they share an object, or need each other. A piece is renewed with any that it needs, so
nothing in the worker keeps what it has derived from an old value."""
from __future__ import annotations

import contextlib
import io
import itertools
import operator
import pickle
import sys
import warnings
from types import BuiltinFunctionType, CodeType, FunctionType, ModuleType
from typing import IO, Any, NamedTuple

from ._fingerprints import Fingerprint, KeptBuffers
from ._pickles import ATOMS, DEFINITIONS, Pickler, closure_of, globals_of, names_in
from ._places import Input
from ._sketch import sketch

INLINE_BYTES_MAX = 64 << 10
SMALL_BYTES_MAX = 4 << 10  # such a variable is compared at every call
ROUND_BYTES_MAX = 64 << 20  # of comparing a larger one; then ever fewer calls of the round do so
OBJECT_COST_BYTES = 256
NEVER_SHARED = str, bytes, tuple, frozenset, type, ModuleType, CodeType, BuiltinFunctionType, pickle.PickleBuffer
serials = itertools.count(1)


class Blob:
    """Bytes for many workers. Its `value` is those, or the path of a file that is removed with it."""

    def __init__(self, directory: str) -> None:
        self.directory, self.serial = directory, next(serials)
        self.file: IO[bytes] = io.BytesIO()
        self.value: bytes | str = b""

    def write(self, data: Any) -> None:
        data = pickle.PickleBuffer(data).raw()
        if isinstance(self.file, io.BytesIO) and self.file.tell() + len(data) > INLINE_BYTES_MAX:
            self.place, start = Input(self.directory), self.file.getvalue()
            self.value, self.file = self.place.path, open(self.place.path, "wb")
            self.file.write(start)
        self.file.write(data)

    def fill(self, pickler: Pickler, value: Any, what: str) -> None:
        pickler.is_for_many_calls = True
        try:
            pickler.dump_or_explain(value, what)
            if isinstance(self.file, io.BytesIO):
                self.value = self.file.getvalue()
        finally:
            self.file.close()
        if pickler.generators > 1:  # a worker watches a single one
            warnings.warn("every task gets copies of the function's random generators: two calls that use the same one "
                          "may draw the same numbers", RuntimeWarning)


class Piece(NamedTuple):
    names: frozenset[str]
    blob: Blob


class Variable:
    """One version of it."""

    def __init__(self, value: Any, pickler: Fingerprint) -> None:
        self.value, self.serial = value, next(serials)
        self.digest, self.bytes, self.needs = pickler.sink.hash.digest(), pickler.sink.bytes, pickler.names.keys()
        self.codes, self.is_shallow, self.outline = pickler.codes, is_shallow(value), outline(value)
        self.sketch = sketch_of(value) if self.bytes > SMALL_BYTES_MAX else None
        parts = [part for _, part in pickler.memo.copy().values()]
        kinds = set(filter(has_identity, set(map(type, parts))))
        self.objects = {id(part): part for part in parts
                        if type(part) in kinds and (type(part) is not FunctionType or pickler.is_copied(part))}

    def is_same(self, pickler: Fingerprint) -> bool:
        return (self.digest, self.needs) == (pickler.sink.hash.digest(), pickler.names.keys())

    def has_same_outline(self, begins_round: bool) -> bool:
        """Once a round, a class is pickled after all, and a function's globals are looked up."""
        if begins_round and (isinstance(self.value, type) or globals_of(self.value).keys() - self.needs):
            return False
        now = outline(self.value)
        return now[0] == self.outline[0] and all(map(operator.is_, now[1], self.outline[1]))


def sketch_of(value: Any) -> bytearray | None:
    return sketch(list(vars(value).values()) if isinstance(value, type) else value)


def has_identity(kind: type) -> bool:
    return not issubclass(kind, NEVER_SHARED) and not kind.__name__.lower().endswith(("dtype", "]", "ufunc"))


def is_constant(value: Any) -> bool:
    if type(value) is ModuleType:
        by_value: Any = getattr(sys.modules["cloudpickle"], "list_registry_pickle_by_value", set)()
        return value.__name__ in sys.modules and not by_value
    return type(value) in ATOMS or type(value) in (str, bytes)


def is_shallow(value: Any) -> bool:
    """Whether this is a definition without mutable data, whose `outline` shows a change much sooner than a pickle."""
    if type(value) is FunctionType:
        cells = (part for name, part in closure_of(value) if name != "__class__")
        data = *(value.__defaults__ or ()), *(value.__kwdefaults__ or {}).values(), *vars(value).values()
        is_scripts = value.__globals__ is vars(sys.modules["__main__"])
        return is_scripts and not list(cells) and all(map(is_constant, data))
    if not isinstance(value, type) or any("<" in base.__qualname__ for base in value.__mro__):
        return False
    for name, part in vars(value).items():
        part = part.__func__ if type(part) in (classmethod, staticmethod) else part
        part = part.fget if type(part) is property and not part.fset else part
        is_written = type(part) is FunctionType and not is_generated(part)
        if not (is_shallow(part) if is_written else is_constant(part) or name.startswith(("__", "_abc_"))):
            return False
    return True


def is_generated(method: Any) -> bool:
    """By `dataclasses`."""
    return bool(method.__code__.co_filename.endswith(("<string>", "/dataclasses.py", "/reprlib.py")))


def outline(value: Any) -> tuple[Any, list[Any]]:
    """Sizes, and parts that count by their identity. A new variable of the script may be one that it uses."""
    parts = list(vars(value).values()) if isinstance(value, DEFINITIONS) else []
    if type(value) is FunctionType:
        parts += value.__code__, value.__defaults__, *(value.__kwdefaults__ or {}).values()
    return (len(parts), len(vars(sys.modules["__main__"]))), parts


def reach(edges: dict[str, set[str]], start: str) -> set[str]:
    found, open_names = {start}, [start]
    while open_names:
        new = edges[open_names.pop()] - found
        found |= new
        open_names += new
    return found


class Variables:
    def __init__(self, directory: str, kind: type[Pickler]) -> None:
        self.directory, self.kind = directory, kind
        self.latest: dict[str, Variable] = {}
        self.pieces: dict[frozenset[str], tuple[set[int], Piece]] = {}  # with the versions of all that it reaches
        self.last: tuple[dict[str, Variable], list[Piece]] = {}, []
        self.looks: dict[str, int] = {}  # in this round
        self.buffers = KeptBuffers()
        self.skipped: set[str] = set()  # at their last look
        self.deleted: set[str] = set()  # snapshots share it, so it is only replaced
        self.has_changed = False

    def look_at(self, name: str, value: Any, path: str) -> Variable:
        known = self.latest.get(name)
        looks = self.looks[name] = self.looks.get(name, -1) + 1
        if known and known.value is value:
            if is_constant(value) or (known.is_shallow and known.has_same_outline(begins_round=not looks)):
                return known
            cost = (looks - 2) * (known.bytes + OBJECT_COST_BYTES * len(known.objects))
            is_costly = known.bytes > SMALL_BYTES_MAX and cost > ROUND_BYTES_MAX
            may_skip = is_costly and not known.is_shallow and looks & (looks - 1)
            if may_skip and (not known.sketch or known.sketch == sketch_of(value)):
                self.skipped.add(name)
                return known
        self.check_skipped(name)
        pickler = Fingerprint(name, self.buffers)
        pickler.dump_or_explain(value, path)
        is_same = known and known.is_same(pickler)
        if known and known.value is value and is_same:
            known.outline = outline(value)
            known.sketch = known.sketch and sketch_of(value)
            return known
        self.has_changed |= (bool(known) or name in self.deleted) and not is_same and name.isidentifier()
        self.latest[name], self.looks[name] = Variable(value, pickler), 0
        return self.latest[name]

    def check_skipped(self, name: str) -> None:
        if name not in self.skipped:
            return
        self.skipped.remove(name)
        pickler = Fingerprint(name, self.buffers)
        with contextlib.suppress(Exception):  # the script may be changing it
            pickler.dump(self.latest[name].value)
        if not self.latest[name].is_same(pickler):
            print(f"trireme: warning: {name} is too large to compare at each call, and was changed in place, so some "
                  "calls may have got its old value: assign a new object, or pass an argument", file=sys.stderr)

    def end_round(self) -> None:
        """For when no call is unfinished."""
        self.looks.clear()
        for name in list(self.skipped):
            self.check_skipped(name)

    def forget(self, name: str) -> None:
        self.check_skipped(name)
        del self.latest[name]
        self.buffers.forget(name)
        self.deleted = self.deleted | {name}
        self.pieces = {names: piece for names, piece in self.pieces.items() if name not in names}

    def renew_stores(self) -> None:
        """Calls may keep what they have derived from an old value in a variable that is unchanged in the script."""
        edges = {name: variable.needs & self.latest.keys() for name, variable in self.latest.items()}
        kept = reach(edges, "the initializer") if "the initializer" in edges else set()
        if any("globals" in code.co_names for name in kept for code in self.latest[name].codes):
            return  # any variable may be the initializer's
        assigned = {name for one in self.latest.values() for code in one.codes
                    for name in names_in(code, "STORE_GLOBAL")}
        for name, variable in self.latest.items():
            is_mutable = variable.objects and not isinstance(variable.value, DEFINITIONS)
            if name not in kept and (name in assigned or (is_mutable and variable.bytes <= INLINE_BYTES_MAX)):
                variable.serial = next(serials)

    def take(self, roots: dict[str, Any]) -> list[Piece]:
        """Returns the pieces of `roots` and of all that they need, each after its needs."""
        script, found = vars(sys.modules["__main__"]), {}
        open_names = [(name, value, name) for name, value in roots.items()]
        for name, value, path in open_names:
            if name not in found:
                found[name] = self.look_at(name, value, path)
                open_names += [(need, script[need], f"{path}'s variable {need}") for need in found[name].needs
                               if need in script and need not in found]
        for name in filter(str.isidentifier, self.latest.keys() - found.keys()):
            if name not in script:
                self.forget(name)
        if self.has_changed:
            self.renew_stores()
            self.has_changed, self.last = False, ({}, [])
        if found != self.last[0]:
            self.last, self.deleted = (found, self.cut(found)), self.deleted - found.keys()
        return self.last[1]

    def cut(self, found: dict[str, Variable]) -> list[Piece]:
        edges = {name: variable.needs & found.keys() for name, variable in found.items()}
        for (name, one), (other_name, other) in itertools.combinations(found.items(), 2):
            if not one.objects.keys().isdisjoint(other.objects.keys()):
                edges[name].add(other_name)
                edges[other_name].add(name)
        groups: dict[frozenset[str], list[str]] = {}
        for name in dict.fromkeys(name for name in (*vars(sys.modules["__main__"]), *found) if name in found):
            groups.setdefault(frozenset(reach(edges, name)), []).append(name)
        return [self.piece({name: found[name].value for name in groups[reached]},
                           {found[name].serial for name in reached}) for reached in sorted(groups, key=len)]

    def piece(self, values: dict[str, Any], versions: set[int]) -> Piece:
        names = frozenset(values)
        if names not in self.pieces or self.pieces[names][0] != versions:
            blob = Blob(self.directory)
            blob.fill(self.kind(blob, {}, set(names)), values, "the variables")
            self.pieces[names] = versions, Piece(names, blob)
        return self.pieces[names][1]
