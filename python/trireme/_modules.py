"""The user's own modules, which tasks import anew although the caller may have edited or configured them."""
from __future__ import annotations

import contextlib
import os
import pickle
import sys
from importlib.machinery import SourceFileLoader
from typing import Any

from ._fingerprints import setting
from ._generators import Generators, is_generator

LIBRARIES = tuple(os.path.dirname(path) + os.sep for path in (pickle.__file__, __file__))
first_read: dict[str, tuple[dict[str, Any], Any, bytes]] = {}  # by path: the module's variables, its spec, its source


def is_users(path: Any) -> bool:
    """Whether this is a module's file that the user may edit."""
    if not isinstance(path, str) or path.startswith(LIBRARIES):
        return False
    return "/site-packages/" not in path and "/dist-packages/" not in path and os.path.isfile(path)


def read_file(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def loaded() -> dict[str, dict[str, Any]]:
    """The variables of the user's modules, by their files."""
    found = (getattr(module, "__dict__", {}) for module in list(sys.modules.values()))
    return {names["__file__"]: names for names in found
            if names.get("__name__") not in ("__main__", None) and is_users(names.get("__file__"))}


def is_current(names: dict[str, Any], spec: Any) -> bool:
    """False once the module has been reloaded or replaced."""
    return getattr(sys.modules.get(names["__name__"]), "__dict__", names) is names and names.get("__spec__") is spec


def source_of(path: str) -> bytes:
    """An edit counts only after a reload, as in the script itself."""
    if path in first_read and is_current(*first_read[path][:2]):
        return first_read[path][2]
    return read_file(path)


def sources(modules: dict[str, dict[str, Any]]) -> dict[str, bytes]:
    found = {path: source_of(path) for path in modules if path.endswith(".py")}
    first_read.update((path, (modules[path], modules[path].get("__spec__"), source)) for path, source in found.items())
    return found


def variables_in(names: dict[str, Any]) -> list[tuple[str, Any]]:
    """Without a package's own submodules, which appear only in the processes that import them."""
    def is_submodule(name: str, value: Any) -> bool:
        return issubclass(type(value), type(sys)) and sys.modules.get(f"{names['__name__']}.{name}") is value

    return [(name, value) for name, value in list(names.items()) if name[:2] != "__" and not is_submodule(name, value)]


def settings_in(names: dict[str, Any]) -> dict[str, bytes]:
    return {name: setting(names["__name__"], value) for name, value in variables_in(names)}


def settings() -> dict[str, dict[str, bytes]]:
    return {path: settings_in(names) for path, names in loaded().items()}


def flat(by_file: dict[str, dict[str, bytes]]) -> dict[str, bytes]:
    return {f"{name} of {path}": digest for path, digests in by_file.items() for name, digest in digests.items()}


def import_mark(inputs: str, path: str) -> str:
    """The directory that exists once a worker has imported this file."""
    return os.path.join(inputs, "imported-" + setting("", path).hex())


class Imports:
    """Makes a worker import the script's versions of the sources, and compares what that gives."""

    def __init__(self, inputs: str) -> None:
        self.inputs = inputs
        self.imported: dict[str, dict[str, Any]] = {}
        self.first: dict[str, dict[str, bytes]] = {}
        self.generators = Generators()
        self.unlike: list[tuple[str, str]] = []  # files and names of the variables that the script has otherwise
        self.expect({}, {})
        compiled, executed = SourceFileLoader.get_code, SourceFileLoader.exec_module

        def exec_module(loader: SourceFileLoader, module: Any) -> None:
            executed(loader, module)
            if is_users(loader.path):
                self.note(loader.path, vars(module))

        def get_code(loader: SourceFileLoader, name: str) -> Any:
            source = self.sources.get(loader.path)
            return compiled(loader, name) if source is None else loader.source_to_code(source, loader.path)

        setattr(SourceFileLoader, "get_code", get_code)
        setattr(SourceFileLoader, "exec_module", exec_module)

    def expect(self, sources: dict[str, bytes], callers: dict[str, dict[str, bytes]]) -> None:
        self.sources, self.callers, self.is_compared = sources, callers, False

    def note(self, path: str, names: dict[str, Any]) -> None:
        self.imported[path], self.is_compared = names, False
        mark = import_mark(self.inputs, path)
        with contextlib.suppress(OSError):
            if not os.path.isdir(mark):  # a host's cache can answer this
                os.mkdir(mark)
        if path in self.sources:
            first_read[path] = names, names.get("__spec__"), self.sources[path]
        if path in self.callers:
            self.first[path] = settings_in(names)
            for name, digest in self.first[path].items():
                if is_generator(names[name]) and digest == self.callers[path].get(name):
                    self.generators.watch(f"{name} of {path}", names[name])

    def agreed(self) -> dict[str, bytes]:
        """The values that an import gives both here and in the script."""
        return dict(flat(self.first).items() & flat(self.callers).items())

    def now(self, path: str, name: str) -> bytes:
        return setting(self.imported[path]["__name__"], self.imported[path].get(name))

    def deleted(self, path: str) -> list[str]:
        """The variables that the import has given this worker, and that only the script has lost."""
        if path not in self.callers:
            return []
        return [name for name in self.first.get(path, ())
                if name not in self.callers[path] and name in self.imported[path]]

    def compare(self) -> None:
        """A worker that has filled a cache, or made the setting itself, had the caller's value at first or has now."""
        self.unlike, self.is_compared = [], True
        for path in list(self.imported):
            names = [name for name, digest in self.callers.get(path, {}).items()
                     if digest != self.first.get(path, {}).get(name) and digest != self.now(path, name)]
            self.unlike += [(path, name) for name in names + self.deleted(path)]

    def say(self, text: str) -> None:
        with contextlib.suppress(OSError):  # only one worker warns
            os.mkdir(os.path.join(self.inputs, "warned-" + setting("", text).hex()))
            print("trireme: warning:", text, file=sys.stderr)
