"""What a task loads before its first call: the search path, the user's modules and the main script's definitions."""
from __future__ import annotations

import atexit
import contextlib
import os
import sys
import warnings
import weakref
from typing import Any

from . import _hashing, _memmaps, _modules
from ._pickles import Pickler, variables_of

IN_TASK = "TRIREME_PYTHON_TASK"


def remove_file(path: str) -> None:
    with contextlib.suppress(OSError):
        os.remove(path)


class Input:
    """The name of a file for tasks, which is removed with this object."""

    def __init__(self, directory: str) -> None:
        self.path = os.path.join(directory, os.urandom(8).hex())
        weakref.finalize(self, remove_file, self.path).atexit = False


class Context(Input):
    """A copy of `functions`, and of the definitions in `names`, with the variables that they use."""

    def __init__(self, directory: str, functions: dict[str, Any], names: dict[str, Any],
                 sources: dict[str, bytes], is_saved: bool = False) -> None:
        super().__init__(directory)
        self.functions, self.names, self.is_saved = functions, dict(names), is_saved
        kind = _hashing.SetPickler if is_saved and not _hashing.users_seed() else Pickler
        settings = _modules.settings()
        self.sources = {**{path: _modules.read_file(path) for path in settings if path.endswith(".py")}, **sources}
        with open(self.path, "wb") as file:
            pickler = kind(file, self.names, defines=True)
            pickler.dump((sys.path, sys.argv, self.sources, settings))
            for role, function in functions.items():
                pickler.dump_or_explain(function, f"the {role}")
            written: dict[str, Any] = {}
            while written != self.names:  # each may need others
                written = dict(self.names)
                for name, definition in written.items():
                    pickler.dump_or_explain(definition, name)
            pickler.dump((functions, written))
        self.globals = [(user.__globals__, name, value) for user in pickler.functions
                        for name, value in variables_of(user) if name not in user.__code__.co_freevars]
        if pickler.has_generator:
            warnings.warn("every task gets a copy of the function's random generator, and so draws the same "
                          "numbers: create it inside the function, from a seed in the item", RuntimeWarning)

    def including(self, names: dict[str, Any]) -> Context:
        is_current = all(owner.get(name) is value for owner, name, value in self.globals)
        if is_current and all(self.names.get(name) is definition for name, definition in names.items()):
            return self
        return Context(os.path.dirname(self.path), self.functions, {**self.names, **names}, self.sources, self.is_saved)


def load(path: str) -> Any:
    """Makes this process a task, and returns the context's functions."""
    os.environ[IN_TASK] = "1"
    _memmaps.task_inputs = os.path.dirname(path)
    with open(path, "rb") as file:
        unpickler = _hashing.SetUnpickler(file)
        sys.path[:], sys.argv[:], sources, settings = unpickler.load()
        atexit.register(_modules.warn_of_settings, settings, _modules.import_from(sources), os.path.dirname(path))
        while file.peek(1):
            last = unpickler.load()
    functions, names = last
    vars(sys.modules["__main__"]).update(names)
    return functions
