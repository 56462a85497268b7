"""How values travel. The main script's functions and classes go once, in a `Context`, and otherwise by name:
a value is then small, and comes back as an instance of the caller's own class, also in a later run.

Saved results name `look_up` and the `remake_` functions, so those must stay in this module."""
from __future__ import annotations

import contextlib
import dis
import functools
import io
import pickle
import reprlib
import sys
import traceback
from importlib import import_module
from types import CodeType, FunctionType
from typing import Any, Iterator, NamedTuple

from . import Error, RemoteError, _memmaps

try:
    import cloudpickle  # type: ignore
except ModuleNotFoundError:
    raise ModuleNotFoundError(f"trireme needs cloudpickle: install it with `{sys.executable} -m pip install "
                              "cloudpickle`, or load a module that has it", name="cloudpickle") from None

PROTOCOL = 5
ATOMS = frozenset({int, float, bool, type(None)})  # small and immutable, so calls may share a pickle
CACHED = type(functools.lru_cache(len))
# Their own objects go by name: a copied generator would draw alike in all tasks, and sentinels count by identity.
OWN_SINGLETONS = ("random", "numpy.random.mtrand", "dataclasses")
PATH_STEPS_MAX = 8


def look_up(module: str, name: str) -> Any:
    found: Any = import_module(module)
    for part in name.split("."):
        found = getattr(found, part, None)
    return found


def remake_cache(function: Any, parameters: dict[str, Any]) -> Any:
    return functools.lru_cache(**parameters)(function)


def remake_exception(kind: Any, args: tuple[Any, ...]) -> Any:
    """pickle would call the class's own __init__, which may take other arguments than it passes on."""
    error = kind.__new__(kind, *args)
    next(base for base in kind.__mro__ if base.__module__ == "builtins").__init__(error, *args)
    return error


class Shared(NamedTuple):
    """Sends a lambda or closure like a definition of the main script."""

    function: Any


class Pickler(cloudpickle.CloudPickler):  # type: ignore
    """Adds the main script's definitions that it meets to `names`, and writes them whole if it `defines` them."""

    watches_memmaps = True

    def __init__(self, file: Any, names: dict[str, Any], defines: bool) -> None:
        super().__init__(file, PROTOCOL)
        self.names, self.defines, self.has_generator = names, defines, False
        self.functions: list[FunctionType] = []  # of the main script, also methods and lambdas

    def reducer_override(self, value: Any) -> Any:
        kind: Any = type(value)
        if kind.__name__ in ("memmap", "ndarray") and self.watches_memmaps:
            if watched := _memmaps.reduce(value):
                return watched
        if kind is FunctionType and value.__globals__.get("__name__") == "__main__":
            self.functions.append(value)
        if isinstance(value, (type, FunctionType, CACHED)) and value.__module__ == "__main__":
            name = getattr(value, "__qualname__", "")
            if look_up("__main__", name) is value:
                outer = name.partition(".")[0]
                self.names[outer] = look_up("__main__", outer)
                if not self.defines:
                    return NotImplemented
        if kind is CACHED and (value.__module__ == "__main__" or "<locals>" in value.__qualname__):
            return remake_cache, (value.__wrapped__, value.cache_parameters())
        if kind is functools.cached_property:
            return kind, (value.func,), {"attrname": value.attrname}
        if kind is Shared and not self.defines:
            self.names["<the call>"] = value
            return look_up, ("__main__", "<the call>.function")
        if kind.__module__ in OWN_SINGLETONS:
            for name, own in vars(import_module(kind.__module__)).items():
                if own is value:
                    return look_up, (kind.__module__, name)
        self.has_generator |= kind.__name__ in ("Random", "RandomState", "Generator") and "random" in kind.__module__
        if isinstance(value, Exception) and isinstance(kind.__init__, FunctionType):
            if not isinstance(kind.__reduce__, FunctionType) and not hasattr(kind, "__slots__"):
                return remake_exception, value.__reduce__()[:2], vars(value)
        reduced = super().reducer_override(value)
        if reduced is not NotImplemented and reduced[0].__name__ == "_make_skeleton_class":
            if "__slots__" in vars(value):  # cloudpickle 3 drops them, and the caller's class takes no __dict__
                reduced[1][3]["__slots__"] = value.__slots__
        return reduced

    def dump_or_explain(self, value: Any, path: str) -> None:
        """Raises PicklingError with the path to the part that cannot be pickled."""
        try:
            self.dump(value)
        except (OSError, MemoryError):
            raise
        except Exception as error:
            seen = {id(value): value}
            for _ in range(PATH_STEPS_MAX):
                culprits = (pair for pair in parts_of(value) if id(pair[1]) not in seen and fails(pair[1], seen))
                step, value = next(culprits, ("", value))
                path += step
                seen[id(value)] = value
            raise pickle.PicklingError(f"{path} (of type {type(value).__name__}) cannot be pickled: {error}. "
                                       "Create and keep such an object inside the function") from None


def fails(value: Any, skipped: dict[int, Any]) -> bool:
    class Probe(Pickler):
        def persistent_id(self, part: Any) -> int | None:
            return 0 if id(part) in skipped else None

    try:
        Probe(io.BytesIO(), {}, defines=True).dump(value)
    except Exception:
        return True
    return False


def names_in(code: CodeType, *operations: str) -> Iterator[str]:
    yield from (step.argval for step in dis.get_instructions(code) if step.opname in operations)
    for inner in code.co_consts:
        if isinstance(inner, CodeType):
            yield from names_in(inner, *operations)


def variables_of(function: FunctionType) -> list[tuple[str, Any]]:
    """The globals and the closure that it reads."""
    code, known = function.__code__, function.__globals__
    found = [(name, known[name]) for name in names_in(code, "LOAD_GLOBAL", "LOAD_NAME") if name in known]
    for name, cell in zip(code.co_freevars, function.__closure__ or ()):
        with contextlib.suppress(ValueError):  # not assigned yet
            found.append((name, cell.cell_contents))
    return found


def parts_of(value: Any) -> list[tuple[str, Any]]:
    if isinstance(value, FunctionType):
        return [(f"'s variable {name}", part) for name, part in variables_of(value)]
    if isinstance(value, (dict, list, tuple)):
        return [(f"[{key!r}]", value[key]) for key in (value if isinstance(value, dict) else range(len(value)))]
    names = [*getattr(value, "__dict__", ()), "__self__", "func", "args", "keywords", "__class__"]
    return [(f".{name}", getattr(value, name, None)) for name in names]


def encode(value: Any, names: dict[str, Any], what: str) -> Any:
    """Returns an atom as it is, and anything else as bytes."""
    if type(value) in ATOMS:
        return value
    out = io.BytesIO()
    Pickler(out, names, defines=False).dump_or_explain(value, what)
    return out.getvalue()


def decode(encoded: Any) -> Any:
    return pickle.loads(encoded) if type(encoded) is bytes else encoded


def encode_failure(error: BaseException) -> tuple[bytes, str]:
    """An exception that cannot travel, or would end the caller without a word, becomes an Error."""
    inner = error.__traceback__.tb_next if error.__traceback__ else None
    text = "".join(traceback.format_exception(type(error), error, inner))
    with contextlib.suppress(Exception):
        encoded = encode(error, {}, "")
        if isinstance(decode(encoded), Exception):
            return encoded, text
    return encode(Error(f"the function raised {error!r}", 1), {}, ""), text


def settle(outcome: Any, label: str, item: Any) -> tuple[Any, bool]:
    """Turns an encoded result or failure into a value, and whether that is an exception to raise."""
    try:
        if type(outcome) is not tuple:
            return decode(outcome), False
        error, text = decode(outcome[0]), outcome[1]
    except Exception as unreadable:
        error, text = unreadable, "its outcome cannot be unpickled"
    error.__cause__ = RemoteError(f"{label} has failed: {reprlib.repr(item)}\n{text.rstrip()}")
    error.__cause__.item = item
    return error, True
