"""What every worker does, however its calls arrive: it takes on the script's state, and makes calls."""
from __future__ import annotations

import codecs
import contextlib
import gc
import importlib
import io
import os
import pickle
import sys
from typing import IO, Any

from . import Error, _hashing, _memmaps, _modules
from ._doubts import Doubts
from ._pickles import ATOMS, DEFINITIONS, LOCAL_NAMES, SCRIPT_GLOBALS, encode, encode_failure

IN_TASK = "TRIREME_PYTHON_TASK"
BYTES_MAX = 64 << 20  # of a batch's items, and of its results, unless it has only one
NO_LINK, SPENT = 113, 114  # a worker's exit statuses
PRINTS_BYTES_MAX = 1 << 20  # that stay in scratch after they were sent


def divert(descriptor: int, path: str) -> IO[bytes]:
    """Sends a stream to a file, also for C code and child processes. Returns the real stream."""
    real = open(os.dup(descriptor), "wb")
    os.dup2(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_APPEND, 0o600), descriptor)
    return real


class Prints:
    def __init__(self, descriptor: int, path: str) -> None:
        self.real, self.file = divert(descriptor, path), os.open(path, os.O_RDWR)
        self.offset, self.decoder = 0, codecs.getincrementaldecoder("utf-8")("replace")

    def take(self) -> str:
        end = os.lseek(self.file, 0, os.SEEK_END)
        if end == self.offset:
            return ""
        start, self.offset = self.offset if end > self.offset else 0, end  # to open /dev/stdout truncates it
        return self.decoder.decode(os.pread(self.file, end - start, start))

    def trim(self) -> None:
        if self.offset > PRINTS_BYTES_MAX and self.offset == os.lseek(self.file, 0, os.SEEK_END):
            os.truncate(self.file, 0)
            self.offset = 0


def load(blob: bytes | str) -> Any:
    with io.BytesIO(blob) if isinstance(blob, bytes) else open(blob, "rb") as file:
        return _hashing.SetUnpickler(file).load()


def call(packed: dict[str, Any]) -> Any:
    return packed["function"](*packed["args"], **packed["kwargs"])


def call_for_each(function: Any, chunk: list[tuple[Any, ...]]) -> list[Any]:
    return [function(*args) for args in chunk]


class Interpreter:
    """Makes this process a worker. `inputs` is the directory that all workers share."""

    def __init__(self, inputs: str) -> None:
        os.environ[IN_TASK] = "1"
        _memmaps.task_inputs = inputs
        self.modules = _modules.Imports(inputs)
        self.doubts = Doubts(self.modules)
        self.function: Any = call
        self.initializers: set[str] = set()  # the globals that it has made
        self.directory = ""
        self.is_initializing, self.process = False, os.getpid()
        self.is_used = False  # if set, a MemoryError may be the fault of earlier calls, and is no outcome
        gc.freeze()  # the interpreter then ends sooner

    def apply(self, changes: list[tuple[str, Any]]) -> None:
        """Takes the result of `_context.Known.changes`."""
        with contextlib.suppress(OSError):  # a call may have left it
            os.chdir(self.directory)
        for part, value in changes:
            getattr(self, "take_" + part)(value)
        if changes and (initializer := SCRIPT_GLOBALS.pop("the initializer", None)):
            self.is_initializing, before = True, set(SCRIPT_GLOBALS)
            initializer()
            self.is_initializing, self.directory = False, os.getcwd()
            self.initializers |= SCRIPT_GLOBALS.keys() - before
        if changes:
            self.doubts.begin_anew()

    def take_directory(self, directory: tuple[str, int]) -> None:
        os.chdir(directory[0])
        os.environ["PWD"] = self.directory = directory[0]

    def take_environment(self, changed: dict[bytes, bytes | None]) -> None:
        for name, value in changed.items():
            if value is None:
                os.environb.pop(name, None)
            else:
                os.environb[name] = value

    def take_path(self, path: list[str]) -> None:
        sys.path[:] = path

    def take_argv(self, argv: list[str]) -> None:
        sys.argv[:] = argv

    def take_decimals(self, settings: tuple[int, str]) -> None:
        context = importlib.import_module("decimal").getcontext()
        context.prec, context.rounding = settings

    def take_modules(self, blob: bytes | str) -> None:
        importlib.invalidate_caches()
        self.modules.expect(*load(blob))

    def take_deletion(self, name: str) -> None:
        SCRIPT_GLOBALS.pop(name, None)

    def take_piece(self, blob: bytes | str) -> None:
        """A global that the initializer has made through globals() stays until the script changes its own."""
        values = load(blob)
        self.modules.generators.watch_unpickled(", ".join(values))
        for name, value in values.items():
            if name not in self.initializers:
                SCRIPT_GLOBALS[name] = value
            self.initializers.discard(name)
            if isinstance(value, DEFINITIONS):  # pickle finds it there
                setattr(sys.modules["__main__"], name, value)
        self.function = SCRIPT_GLOBALS.get("the function", call)
        LOCAL_NAMES.update((kind, name) for name, kind in SCRIPT_GLOBALS.get("the classes", {}).items())

    def call(self, item: Any) -> Any:
        """Returns an encoded result or failure. A pair is an Executor's encoded function and its plain arguments."""
        try:
            if type(item) is tuple:
                function, args, kind = load(item[0]), item[1], item[0]
                self.modules.generators.watch_unpickled("the executor's function")
            else:
                function, args = self.function, (pickle.loads(item) if type(item) is bytes else item,)
                kind = function is not call and type(args[0])
            outcome = function(*args)
            if os.getpid() != self.process:  # the function has forked, and returned twice
                os._exit(0)
            self.doubts.check((function, args), kind)
            return outcome if type(outcome) in ATOMS else encode(outcome, {}, "the result")
        except BaseException as error:
            if os.getpid() != self.process:
                status = error.code or 0 if isinstance(error, SystemExit) else 1
                os._exit(status if isinstance(status, int) else 1)
            if self.is_used and isinstance(error, MemoryError):
                raise
            if not isinstance(error, Error):  # a missing setting may be the cause
                self.doubts.warn()
            return encode_failure(error)
