"""How values travel. The main script's functions and classes go once, in a snapshot, and otherwise by name:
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
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary, WeakSet

from . import Error, RemoteError, _generators, _memmaps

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
CODES_KEPT = 4096
DEFINITIONS = type, FunctionType, CACHED
OF_CODE = "code consts names varnames freevars argcount kwonlyargcount flags exceptiontable".split()
NOT_OF_CLASS = {"__dict__", "__weakref__", "__doc__", "__slotnames__", "__firstlineno__", "_abc_impl",
                "__annotate_func__", "__annotations_cache__", "_value2member_map_"}
SCRIPT_GLOBALS: dict[str, Any] = {"__name__": "__main__"}  # of the script's functions in a worker; also "the ROLE"
LOCAL_NAMES: dict[type, str] = {}  # in a worker, of the classes that saved results must name although they are local
SENT_CLASSES: WeakSet[type] = WeakSet()  # in the script
GIVEN_ATTRIBUTES: WeakKeyDictionary[type, set[str]] = WeakKeyDictionary()


def look_up(module: str, name: str) -> Any:
    found: Any = sys.modules[module] if module == "__main__" else import_module(module)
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


def remake_local_class(name: str) -> Any:
    if name not in SCRIPT_GLOBALS.get("the classes", ()):
        raise AttributeError(f"the class {name} is no longer in use")
    return SCRIPT_GLOBALS["the classes"][name]


def remake_members(kind: Any, state: Any) -> None:
    """cloudpickle would overwrite the script's own class with a result's copy of it. In a worker, it would keep the
    attributes of an earlier version, and drop what an enum's __init__ has set."""
    if kind in SENT_CLASSES:
        return
    set_state, of_class, of_members = state
    for name in (GIVEN_ATTRIBUTES.get(kind, set()) - of_class[0].keys() - NOT_OF_CLASS) & vars(kind).keys():
        delattr(kind, name)
    GIVEN_ATTRIBUTES[kind] = set(of_class[0])
    set_state(kind, of_class)
    for name, attributes in of_members.items():
        vars(kind[name]).update(attributes)


def is_imported(definition: Any) -> bool:
    module = definition.__module__
    if module == "__main__" or module not in sys.modules:
        return False
    return module == "builtins" or look_up(module, definition.__qualname__) is definition


class ScriptGlobals:
    def __reduce__(self) -> Any:
        return look_up, (__name__, "SCRIPT_GLOBALS")


class Shared(NamedTuple):
    """Sends a lambda or closure like a definition of the main script."""

    function: Any


class Pickler(cloudpickle.CloudPickler):  # type: ignore
    """Adds the main script's definitions that it meets to `names`, and writes those whole that it `defines`.

    If that is a set of names, then the script's functions will share the worker's globals, and add theirs to `names`.
    Otherwise each takes a copy along."""

    watches_memmaps = True
    is_for_many_calls = False

    def __init__(self, file: Any, names: dict[str, Any], defines: bool | set[str]) -> None:
        super().__init__(file, PROTOCOL)
        self.names, self.defines, self.generators = names, defines, 0
        self.script = vars(sys.modules["__main__"])

    def goes_by_name(self, definition: Any) -> bool:
        name = getattr(definition, "__qualname__", "")
        if definition.__module__ != "__main__" or look_up("__main__", name) is not definition:
            return False
        outer = name.partition(".")[0]
        self.names[outer] = self.script[outer]
        return outer not in self.defines if isinstance(self.defines, set) else not self.defines

    def bind(self, function: FunctionType, reduced: Any, own: set[str]) -> Any:
        make, (code, _, *rest), (attributes, slots), *setters = reduced
        self.names.update(globals_of(function))
        slots["__globals__"] = {name: value for name, value in slots["__globals__"].items() if name in own}
        slots["__globals__"].update((name, self.script[name]) for name in ("__package__", "__file__")
                                    if name in self.script)
        return make, (code, ScriptGlobals(), *rest), (attributes, slots), *setters

    def reducer_override(self, value: Any) -> Any:
        kind: Any = type(value)
        if kind.__name__ in ("memmap", "ndarray") and self.watches_memmaps:
            if watched := _memmaps.reduce(value):
                return watched
        if isinstance(value, DEFINITIONS) and self.goes_by_name(value):
            return NotImplemented
        if LOCAL_NAMES and isinstance(value, type) and value in LOCAL_NAMES:
            return remake_local_class, (LOCAL_NAMES[value],)
        if kind is CACHED and (value.__module__ == "__main__" or "<locals>" in value.__qualname__):
            return remake_cache, (value.__wrapped__, value.cache_parameters())
        if kind is functools.cached_property:
            return kind, (value.func,), {"attrname": value.attrname}
        if kind is Shared:
            self.names["the call"] = value.function
            return look_up, ("__main__", "the call")
        if kind.__module__ in OWN_SINGLETONS:
            for name, own in vars(import_module(kind.__module__)).items():
                if own is value:
                    return look_up, (kind.__module__, name)
        if self.is_for_many_calls and _generators.is_generator(value):
            self.generators += 1
            return _generators.watched_copy, (pickle.dumps(value, PROTOCOL),)
        if isinstance(value, Exception) and isinstance(kind.__init__, FunctionType):
            if not isinstance(kind.__reduce__, FunctionType) and not hasattr(kind, "__slots__"):
                return remake_exception, value.__reduce__()[:2], vars(value)
        reduced = super().reducer_override(value)
        if reduced is NotImplemented:
            return reduced
        if kind is FunctionType and value.__globals__ is self.script and isinstance(self.defines, set):
            return self.bind(value, reduced, self.defines)
        members = {}
        if reduced[0].__name__ == "_make_skeleton_enum":
            members = {name: vars(member) for name, member in value.__members__.items()}
        elif reduced[0].__name__ == "_make_skeleton_class":
            reduced[1][3]["__module__"] = value.__module__  # cloudpickle 2 drops one that equals the base's
            if "__slots__" in vars(value):  # cloudpickle 3 drops them, and the caller's class takes no __dict__
                reduced[1][3]["__slots__"] = value.__slots__
        else:
            return reduced
        if not _memmaps.task_inputs:
            SENT_CLASSES.add(value)
        return *reduced[:2], (reduced[5], reduced[2], members), None, None, remake_members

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
            kind = type(value).__name__
            remedy = "Make it a list" if kind == "generator" else "Create and keep such an object inside the function"
            raise pickle.PicklingError(f"{path} (of type {kind}) cannot be pickled: {error}. {remedy}") from None


def fails(value: Any, skipped: dict[int, Any]) -> bool:
    class Probe(Pickler):
        def persistent_id(self, part: Any) -> int | None:
            return 0 if id(part) in skipped else None

    try:
        Probe(io.BytesIO(), {}, defines=True).dump(value)
    except Exception:
        return True
    return False


@functools.lru_cache(CODES_KEPT)
def names_in(code: CodeType, *operations: str) -> tuple[str, ...]:
    found = tuple(step.argval for step in dis.get_instructions(code) if step.opname in operations)
    return sum((names_in(inner, *operations) for inner in code.co_consts if isinstance(inner, CodeType)), found)


def globals_of(function: FunctionType) -> dict[str, Any]:
    """Those that it reads or writes."""
    code, known = function.__code__, function.__globals__
    used = names_in(code, "LOAD_GLOBAL", "LOAD_NAME", "STORE_GLOBAL", "DELETE_GLOBAL")
    if "__subclasses__" in names_in(code, "LOAD_ATTR", "LOAD_METHOD"):
        used += tuple(name for name, value in known.items() if isinstance(value, type) and not is_imported(value))
    return {name: known[name] for name in used if name in known and name != "__builtins__"}


def closure_of(function: FunctionType) -> list[tuple[str, Any]]:
    found = []
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
        with contextlib.suppress(ValueError):  # not assigned yet
            found.append((name, cell.cell_contents))
    return found


def variables_of(function: FunctionType) -> list[tuple[str, Any]]:
    """The globals and the closure that it reads."""
    known, read = function.__globals__, names_in(function.__code__, "LOAD_GLOBAL", "LOAD_NAME")
    return [(name, known[name]) for name in read if name in known] + closure_of(function)


def parts_of(value: Any) -> list[tuple[str, Any]]:
    if isinstance(value, FunctionType):
        return [(f"'s variable {name}", part) for name, part in variables_of(value)]
    if isinstance(value, (dict, list, tuple)):
        return [(f"[{key!r}]", value[key]) for key in (value if isinstance(value, dict) else range(len(value)))]
    names = [*getattr(value, "__dict__", ()), "__self__", "func", "args", "keywords", "__class__"]
    return [(f".{name}", getattr(value, name, None)) for name in names]


def encode(value: Any, names: dict[str, Any], what: str, defines: bool | set[str] = False) -> Any:
    """Returns an atom as it is, and anything else as bytes."""
    if type(value) in ATOMS:
        return value
    out = io.BytesIO()
    Pickler(out, names, defines).dump_or_explain(value, what)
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
