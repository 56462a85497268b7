"""Snapshots of what the script sees at a call, for all three interfaces, and what a worker lacks of one."""
from __future__ import annotations

import os
import sys
from typing import Any, NamedTuple

from . import _hashing, _modules
from ._pickles import Pickler
from ._settings import Settings
from ._variables import Blob, Piece, Variables

OF_WORKER = {b"CUDA_VISIBLE_DEVICES", b"ROCR_VISIBLE_DEVICES", b"PWD"}
DEFAULT_DECIMALS = 28, "ROUND_HALF_EVEN"


class Snapshot(NamedTuple):
    surroundings: dict[str, Any]
    environment: dict[bytes, bytes]
    reloads: int  # a worker serves only one number
    modules: Blob
    pieces: list[Piece]
    deleted: set[str]


class Script:
    """Takes snapshots, in one thread at a time. `roles` are further variables, such as "the function"."""

    def __init__(self, directory: str, roles: dict[str, Any], sources: dict[str, bytes] | None = None) -> None:
        """Work that can resume gives the `sources` that its digest covers."""
        self.directory, self.roles, self.sources = directory, roles, sources or {}
        sorts_sets = sources is not None and not _hashing.users_seed()
        self.variables = Variables(directory, _hashing.SetPickler if sorts_sets else Pickler)
        self.count = self.reloads = 0
        self.specs: list[tuple[dict[str, Any], Any]] = []
        self.described: Any = None
        self.settings = Settings(directory)
        self.last: Any = None

    def look_at_modules(self) -> None:
        was_reloaded = not all(_modules.is_current(*pair) for pair in self.specs)
        if was_reloaded or self.count != len(sys.modules):
            self.count, loaded = len(sys.modules), _modules.loaded()
            self.specs = [(names, names.get("__spec__")) for names in loaded.values()]
            self.texts = {**_modules.sources(loaded), **self.sources}
            self.reloads += was_reloaded
            self.settings.watch(loaded)
        self.settings.look()
        described = self.texts, self.settings.digests
        if described != self.described:
            self.modules = Blob(self.directory)
            self.modules.fill(Pickler(self.modules, {}, False), described, "the modules")
        self.described = described  # the next comparison then ends at their identity

    def snapshot(self, names: dict[str, Any]) -> Snapshot:
        """With the definitions in `names`. Returns the last one again if nothing has changed."""
        self.look_at_modules()
        decimals = sys.modules["decimal"].getcontext() if hasattr(sys.modules.get("decimal"), "getcontext") else None
        surroundings = {"directory": (os.getcwd(), os.stat(".").st_ino), "path": sys.path[:], "argv": sys.argv[:],
                        "decimals": (decimals.prec, decimals.rounding) if decimals else DEFAULT_DECIMALS}
        environment = getattr(os.environb, "_data")  # a copy through its methods would cost more than a call
        is_same = self.last and environment == self.last.environment
        taken = Snapshot(surroundings, self.last.environment if is_same else dict(environment), self.reloads,
                         self.modules, self.variables.take({**names, **self.roles}), self.variables.deleted)
        if taken != self.last:
            self.last = taken
        return self.last  # type: ignore


class Known:
    """What one worker has, which has started with `environment`."""

    def __init__(self, environment: dict[bytes, bytes]) -> None:
        self.environment, self.modules = environment, 0
        self.surroundings: dict[str, Any] = {"decimals": DEFAULT_DECIMALS}
        self.serials: dict[str, int] = {}
        self.last: Snapshot | None = None

    def changes(self, snapshot: Snapshot) -> list[tuple[str, Any]]:
        """For `Interpreter.apply`. Its files last as long as this object or the snapshot."""
        if snapshot is self.last:
            return []
        found = [pair for pair in snapshot.surroundings.items() if pair[1] != self.surroundings.get(pair[0])]
        if snapshot.environment != self.environment:
            names = {name for name, _ in snapshot.environment.items() ^ self.environment.items()} - OF_WORKER
            found.append(("environment", {name: snapshot.environment.get(name) for name in names}))
        if snapshot.modules.serial != self.modules:
            found.append(("modules", snapshot.modules.value))
        found += [("deletion", name) for name in snapshot.deleted if self.serials.pop(name, None)]
        for piece in snapshot.pieces:
            if any(self.serials.get(name) != piece.blob.serial for name in piece.names):
                found.append(("piece", piece.blob.value))
                self.serials.update(dict.fromkeys(piece.names, piece.blob.serial))
        self.surroundings, self.environment = snapshot.surroundings, snapshot.environment
        self.modules, self.last = snapshot.modules.serial, snapshot
        return found
