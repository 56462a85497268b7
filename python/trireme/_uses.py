"""What saved results have really used, beyond the digest of their code.

A record is stored, and maps (kind, name) to (stamp, first, last): the calls of a task that may depend on it. The kinds
are "file", "code" for a file of a package that the function names, "enum" for an enum's values, "setting" for a
variable of a user's module that the function can read, and "value" for any other. A *change* is such a key, but has the
kind "item" for a file that an item names. The output's file .kept has a line for each change that is accepted."""
from __future__ import annotations

import hashlib
import os
import re
import stat
import sys
from pathlib import Path
from typing import Any, Callable

from . import Error, _modules
from ._pickles import SCRIPT_GLOBALS
from ._reach import Reach

HASHED_BYTES_MAX = 1 << 20  # a larger file counts by its size and time
NAMED_PARTS_MAX = 16  # of an item that is a tuple, list or dict
USES_MAX = 100_000  # of a task
NOT_DATA = re.compile(r"^/(proc|sys|etc|usr/(lib|share)|dev(?!/shm))/|/(\.cache|__pycache__|\.trireme-python-\w+)/")
FILES = "file", "item"
ALL = sys.maxsize
ACCEPTED = "accepted", ""  # in place of a change that is in .kept, or of an input that is gone


def stamp(kind: str, path: str) -> Any:
    """None unless it is a regular file or a directory, which counts by its visible entries."""
    try:
        about = os.stat(path)
        if stat.S_ISDIR(about.st_mode):
            entries = sorted((one.name, one.stat().st_size, one.stat().st_mtime_ns)
                             for one in os.scandir(path) if one.name[0] != ".")
            return hashlib.sha256(ascii(entries).encode()).digest()[:16]
        if not stat.S_ISREG(about.st_mode):
            return None
        if kind == "file" and about.st_size > HASHED_BYTES_MAX:
            with open(path, "rb") as file:  # NFS fetches the attributes only then
                about = os.fstat(file.fileno())
            return about.st_size, about.st_mtime_ns
        return hashlib.sha256(_modules.source_of(path) if kind == "code" else _modules.read_file(path)).digest()[:16]
    except (OSError, ValueError):
        return None


class Uses:
    """Watches a task. A file that one call has read may be cached for the later ones, unless its item names it."""

    def __init__(self, modules: _modules.Imports, is_wanted: bool) -> None:
        self.modules, self.is_wanted, self.call = modules, is_wanted, 0
        self.files: dict[str, list[Any]] = {}
        self.written: set[str] = set()
        self.own: tuple[str, ...] = ()  # what the present item names, each with a slash after it
        if is_wanted:
            sys.addaudithook(self.hear)

    def hear(self, event: str, args: tuple[Any, ...]) -> None:
        if event not in ("open", "ctypes.dlopen") or not isinstance(args[0], (str, bytes, os.PathLike)):
            return
        path = os.fsdecode(args[0])
        if event == "open" and args[2] & os.O_ACCMODE:
            self.written.add(os.path.realpath(path))
        elif self.is_wanted:
            is_own = self.own and (os.path.abspath(path) + "/").startswith(self.own)
            self.note(path, self.call if is_own else ALL)

    def note(self, path: str, last: int) -> None:
        is_folder = last != ALL and os.path.isdir(path) and not os.path.samefile(path, ".")
        if path in self.files:
            use = self.files[path]
            use[2] = last if use[2] < self.call else use[2]
        elif len(self.files) < USES_MAX and not NOT_DATA.search(path) and (_modules.is_users(path) or is_folder):
            self.files[path] = [None, self.call, last]  # the stamp opens it too
            self.files[path][0] = stamp("file", path)

    def watching(self, function: Any) -> Any:
        """Compiled code opens files unseen, so the names in an item or a variable count too."""
        if not self.is_wanted:
            return function
        here = set(os.listdir() if os.access(".", os.R_OK) else ())

        def note_names(parts: Any, last: int) -> list[str]:
            names = [str(part) for part in parts
                     if isinstance(part, os.PathLike) or (isinstance(part, str) and (part in here or "/" in part))]
            for name in names:
                self.note(name, last)
            return [name for name in names if name in self.files]

        def watched(item: Any) -> Any:
            parts = list(item.values()) if type(item) is dict else item
            names = note_names(parts[:NAMED_PARTS_MAX] if isinstance(parts, (tuple, list)) else [item], self.call)
            self.own = tuple(os.path.abspath(name) + "/" for name in names)
            return function(item)

        note_names([value for name, value in SCRIPT_GLOBALS.items() if name[:2] != "__"], ALL)
        return watched

    def counting(self, call: Callable[[Any], Any]) -> Callable[[Any], Any]:
        def counted(item: Any) -> Any:
            outcome = call(item)
            self.call += 1
            return outcome

        return counted

    def record(self) -> dict[tuple[str, str], Any]:
        """Leaves out the files that the task has written or changed."""
        if not self.is_wanted:
            return {}
        self.is_wanted = False
        code = dict.fromkeys(filter(_modules.is_users, sys.path), "code")  # zip files
        for path, names in _modules.loaded().items():
            is_named = names["__name__"].partition(".")[0] in SCRIPT_GLOBALS.get("the packages", ())
            code[path] = "code" if is_named else "file"
        found = {(kind, path): stamp(kind, path) for path, kind in code.items()}
        read = Reach(SCRIPT_GLOBALS.values(), [SCRIPT_GLOBALS, *self.modules.imported.values()]).read
        found.update((("setting" if name.partition(" ")[0] in read else "value", name), digest)
                     for name, digest in self.modules.agreed().items())
        found.update(SCRIPT_GLOBALS.get("the uses", {}))
        files = {("file", path): use for path, use in self.files.items()
                 if path not in code and os.path.realpath(path) not in self.written and use[0] == stamp("file", path)}
        return {**files, **{key: (value, 0, ALL) for key, value in found.items()}}


class Review:
    """Compares records with the present. What no longer exists cannot be compared."""

    def __init__(self, output: Any, on_change: str, of_script: dict[tuple[str, str], Any]) -> None:
        self.output, self.on_change, self.present = output, on_change, dict(of_script)
        self.file = Path(output, ".kept")
        self.kept = set(self.file.read_text().splitlines() if self.file.exists() else ())
        self.met: set[str] = set()
        for name, digest in _modules.flat(_modules.settings()).items():
            self.present["setting", name] = self.present["value", name] = digest

    def changed(self, record: dict[tuple[str, str], Any], calls: int) -> list[tuple[str, str] | None]:
        """The gravest change for each call. The kinds sort by that, and ACCEPTED is the mildest.

        With "keep" a file is the gravest, because only that is still named."""
        accepted, others = [], []
        for key, (then, first, last) in sorted(record.items(), reverse=True):
            if key not in self.present and key[0] in ("file", "code"):
                self.present[key] = stamp(*key)
            now = self.present.get(key)
            line, may_be_kept = ascii((key, then, now)), key[0] != "file" or self.on_change != "recompute"
            if now == then:
                continue
            if now is None or (may_be_kept and line in self.kept):
                accepted.append((ACCEPTED, first, last))
            else:
                self.met.add(line)
                others.append((("item", key[1]) if key[0] == "file" and last != ALL else key, first, last))
        if self.on_change == "keep":
            others.sort(key=lambda other: other[0][0] in FILES)
        found: list[Any] = [None] * calls
        for change, first, last in accepted + others:
            found[first:last + 1] = [change] * len(found[first:last + 1])
        return found

    def rejects(self, change: tuple[str, str] | None) -> bool:
        """A value may be the batch job's ID, so recomputing for it might never end."""
        if change is None or change[0] in ("value", ACCEPTED[0]):
            return False
        return self.on_change == "recompute" or (self.on_change == "error" and change[0] == "item")

    def tell(self, kept: set[tuple[str, str]], can_keep: bool) -> None:
        """Gets the changes of the results that are to be returned."""
        kept = kept - {ACCEPTED}
        if kept and self.on_change == "keep":
            with open(os.open(self.file, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_NOFOLLOW, 0o600), "a") as file:
                file.writelines(f"{line}\n" for line in self.met)
            kept = {change for change in kept if change[0] in FILES}  # the user may have meant only the code
        if not kept:
            return
        kind, names = min(kept)[0], ", ".join(name for _, name in sorted(kept)[:5])
        text = f"({names}) since the results in '{self.output}' were computed: "
        if self.on_change == "keep" or kind == "value":
            remedy = "name another output" if kind == "value" else "pass on_change='recompute'"
            print(f"trireme: warning: an input has changed {text}they are kept; if that matters, {remedy}",
                  file=sys.stderr)
            return
        what = "the code or its data" if kind in ("code", "enum") else "an input"
        keep = ", or 'keep' if they still hold" if can_keep else ""
        raise Error(f"{what} has changed {text}name another output, or pass on_change='recompute'{keep}")
