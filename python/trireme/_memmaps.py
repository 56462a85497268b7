"""A task gets a copy of a numpy.memmap, because hosts that share a page of a file would overwrite each other.

The copy stays writable, which compiled code may demand even for reading. A checksum shows whether a write was lost."""
from __future__ import annotations

import contextlib
import os
import sys
import weakref
import zlib
from typing import Any

task_inputs = ""  # in a task, the directory that all tasks share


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
        weakref.finalize(base, warn_if_written, data, zlib.crc32(data), path)
    return numpy.ndarray.__new__(kind, shape, dtype, base, order=order)


def warn_if_written(data: Any, checksum: int, path: str) -> None:
    if zlib.crc32(data) == checksum:
        return
    with contextlib.suppress(FileExistsError):  # only one task warns
        os.mkdir(os.path.join(task_inputs, f"written-{zlib.crc32(os.fsencode(path))}"))
        print(f"trireme: warning: the function wrote to its copy of a numpy.memmap, so '{path}' has not changed: "
              "return the values, and write them in the script", file=sys.stderr)
