"""A task gets a copy of a numpy.memmap, because hosts that share a page of a file would overwrite each other.

The copy stays writable, which compiled code may demand even for reading. A checksum shows whether a write was lost."""
from __future__ import annotations

import sys
import weakref
import zlib
from time import monotonic
from typing import Any

task_inputs = ""  # in a task, the directory that all tasks share
CHECKS_SHARE, ALWAYS_CHECKED_BYTES = 0.1, 256 << 10  # of a worker's time, for larger copies
copies: set[Copy] = set()
written: list[str] = []


class Copy:
    def __init__(self, data: Any, path: str) -> None:
        self.data, self.path, self.checksum, self.due = data, path, zlib.crc32(data), 0.0
        copies.add(self)

    def check(self) -> None:
        began, before = monotonic(), self.checksum
        self.checksum = zlib.crc32(self.data)
        if self.checksum != before:
            written.append(self.path)
        elif len(self.data) > ALWAYS_CHECKED_BYTES:
            self.due = began + (monotonic() - began) / CHECKS_SHARE

    def release(self) -> None:
        copies.discard(self)
        self.check()


def reduce(array: Any) -> Any:
    """Returns pickle's recipe for an array of the script through which a file can be written, or else None."""
    numpy = sys.modules.get("numpy")
    if task_inputs or not numpy or type(array) not in (numpy.ndarray, numpy.memmap):
        return None
    owner = array
    while isinstance(owner.base, numpy.ndarray):
        owner = owner.base
    if not isinstance(owner, numpy.memmap) or owner.mode not in ("r+", "w+"):
        return None
    if not array.flags.writeable or not array.nbytes or array.dtype.hasobject:
        return None
    order = "F" if array.flags.fnc else "C"
    data = numpy.frombuffer(array.ravel(order).view("u1").data, "u1")  # its base no longer shows the file
    return watched_copy, (type(array), data, array.shape, array.dtype, order, str(owner.filename))


def watched_copy(kind: Any, data: Any, shape: tuple[int, ...], dtype: Any, order: str, path: str) -> Any:
    numpy = sys.modules["numpy"]
    base = numpy.frombuffer(data.data, "u1")  # every view keeps it alive
    if task_inputs:
        weakref.finalize(base, Copy(data, path).release).atexit = False
    return numpy.ndarray.__new__(kind, shape, dtype, base, order=order)


def take_written(checks_all: bool) -> str:
    """Returns a message about the writes since the last look, or else an empty one."""
    for copy in list(copies) if copies else ():
        if checks_all or monotonic() > copy.due:
            copy.check()
    if not written:
        return ""
    paths = ", ".join(f"'{path}'" for path in sorted(set(written)))
    written.clear()
    return (f"the function wrote to its copy of a numpy.memmap, so {paths} has not changed: return the values, and "
            "write them in the script")


def warn_at_end() -> None:
    if text := take_written(checks_all=True):
        print("trireme: warning:", text, file=sys.stderr)
