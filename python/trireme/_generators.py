"""A random generator that starts alike in every worker draws the same numbers. Only a call that draws from it fails."""
from __future__ import annotations

import pickle
from typing import Any

unpickled: list[Any] = []  # in a worker, until the variables that have them are complete


def is_generator(value: Any) -> bool:
    kind = type(value)
    is_named = kind.__name__ in ("Random", "RandomState", "Generator")
    return is_named and (kind.__module__ == "random" or kind.__module__.startswith("numpy.random"))


def watched_copy(pickled: bytes) -> Any:
    unpickled.append(pickle.loads(pickled))
    return unpickled[-1]


class Generators:
    def __init__(self) -> None:
        self.watched: dict[str, tuple[Any, bytes]] = {}  # by their descriptions, with their states

    def watch(self, what: str, generator: Any) -> None:
        self.watched[what] = generator, pickle.dumps(generator)

    def watch_unpickled(self, what: str) -> None:
        """Several generators in one variable may be one for each item."""
        self.watched.pop(what, None)
        if len(unpickled) == 1:
            self.watch(what, unpickled[0])
        unpickled.clear()

    def take_used(self) -> list[str]:
        used = [what for what, (generator, state) in self.watched.items() if pickle.dumps(generator) != state]
        for what in used:
            self.watch(what, self.watched[what][0])
        return used
