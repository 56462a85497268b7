"""Guesses which variables of the user's modules a call reads and writes, from the names in the code that it can reach.

A variable that the script has changed matters only to a call that reads it, and does not set it itself."""
from __future__ import annotations

import ast
import gc
import re
from types import CodeType, FunctionType, ModuleType
from typing import Any, Iterable

from ._pickles import closure_of, names_in

OBJECTS_MAX, PARTS_MAX = 4096, 64  # of one look, and of each object in it
DIFFERS_BY_PROCESS = re.compile(r"time|perf_counter|monotonic|u?random|secrets|uuid|tempfile|now|today|getpid|environ|"
                                r"getenv|getcwd|cwd|socket|platform|uname|cpu_count|sched_getaffinity|cuda|argv|"
                                r"parse_args|isatty|set|MPI")


class Reach:
    """`spaces` are the globals of the script and of the user's modules."""

    def __init__(self, roots: Iterable[Any], spaces: list[dict[str, Any]]) -> None:
        self.spaces, self.modules = spaces, {space.get("__name__") for space in spaces}
        self.read: set[str] = set()
        self.written: set[str] = set()
        self.filled: set[str] = set()  # read by a function that stores into some container
        seen = {id(root): root for root in roots}
        waiting = list(seen.values())
        for value in waiting:
            new = {id(part): part for part in self.parts_of(value) if gc.is_tracked(part) and id(part) not in seen}
            if len(seen) < OBJECTS_MAX:
                seen.update(new)
                waiting += new.values()

    def take(self, code: CodeType) -> list[Any]:
        """Returns the values of the names that are new."""
        read = set(names_in(code, "LOAD_GLOBAL", "LOAD_NAME", "LOAD_ATTR", "LOAD_METHOD", "IMPORT_FROM"))
        self.written.update(names_in(code, "STORE_GLOBAL", "STORE_ATTR"))
        if names_in(code, "STORE_SUBSCR") or read & {"setdefault", "append", "add"}:
            self.filled |= read
        new, self.read = read - self.read, self.read | read
        return [space[name] for space in self.spaces for name in new & space.keys()]

    def parts_of(self, value: Any) -> list[Any]:
        kind = type(value)
        if kind is FunctionType:
            parts = [value.__defaults__, value.__kwdefaults__, *(part for _, part in closure_of(value))]
            is_users = value.__globals__.get("__name__") in self.modules
            return parts + self.take(value.__code__) if is_users else parts
        if issubclass(kind, type):
            return [*vars(value).values(), *value.__bases__] if value.__module__ in self.modules else []
        return [] if issubclass(kind, ModuleType) else [kind, *gc.get_referents(value)[:PARTS_MAX]]


def differing_by_process(source: bytes) -> set[str]:
    """The variables that an import may give another value each time, such as `START = time.time()`."""
    found: set[str] = set()
    for statement in ast.parse(source).body:
        if isinstance(statement, (ast.FunctionDef, ast.ClassDef)):
            nodes = [node for part in statement.body for node in ast.walk(part)]
            stored = {statement.name}
        else:
            nodes = list(ast.walk(statement))
            stored = {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
        words = {getattr(node, "id", "") or getattr(node, "attr", "") for node in nodes
                 if isinstance(getattr(node, "ctx", None), ast.Load)}
        if words & found or any(map(DIFFERS_BY_PROCESS.fullmatch, words)):
            found |= stored
    return found
