"""trireme.Executor."""
from __future__ import annotations

import atexit
import concurrent.futures
import contextlib
import functools
import itertools
import math
import os
import pickle
import sys
import threading
import time
import weakref
from collections import deque
from concurrent.futures import Future
from concurrent.futures.process import BrokenProcessPool
from types import FunctionType
from typing import Any, Callable, Iterable, Iterator, NamedTuple, Sequence, TypeVar

from . import Error, _command, _places
from ._batches import Batches
from ._calls import Batch, Calls
from ._context import Script, Snapshot
from ._interpreter import BYTES_MAX, call_for_each
from ._pickles import ATOMS, Pickler, Shared, encode, remake_exception, settle
from ._variables import Blob
from ._workers import Workers, choose_way

Result = TypeVar("Result")
CORES_MAX = 256  # of a rank
UNFINISHED_BYTES_MAX = 1 << 30  # beyond this, `submit` waits while calls are queued
CAPACITY_SECONDS_MAX = 2.0  # for a queue that others serve
SHORT_TEXT_MAX = 1024
CALLS_ADDED_MAX = 1024  # by `map` at a time, so that workers need not wait for the rest


class Broken(Error, BrokenProcessPool):
    """An interpreter has died, or the executor cannot go on."""


def as_broken(error: BaseException) -> BaseException:
    """Returns one that handlers for its own class and for the standard pool's both catch."""
    try:
        kind = Broken if type(error) is Error else type(type(error).__name__, (type(error), BrokenProcessPool), {})
        both: BaseException = remake_exception(kind, error.__reduce__()[1])  # type: ignore
    except Exception:
        return error
    vars(both).update(vars(error))
    both.__cause__ = error.__cause__
    return both.with_traceback(error.__traceback__)


def is_plain(value: Any) -> bool:
    return type(value) in ATOMS or (type(value) is str and len(value) <= SHORT_TEXT_MAX)


def share(function: Any) -> Any:
    """A lambda or closure is then copied once, and sees the globals that the initializer sets."""
    return Shared(function) if isinstance(function, FunctionType) and "<" in function.__qualname__ else function


class Call(NamedTuple):
    future: Future[Any]
    args: Any
    encoded: Any  # bytes, or the function's Blob and plain arguments
    snapshot: Snapshot
    kind: Any


class Futures(Calls):
    """The executor's thread. `changed` guards the fields that are set here."""

    death = Broken

    def __init__(self, roles: dict[str, Any], *limits: Any) -> None:
        super().__init__(*limits)
        self.changed = threading.Condition()
        self.ended = threading.Event()  # Thread.join does not wait again after Ctrl-C
        self.roles, self.is_closed, self.cancels, self.bytes = roles, False, False, 0
        self.unfinished: set[Future[Any]] = set()
        self.bytes_max, self.process = UNFINISHED_BYTES_MAX, os.getpid()
        self.error: BaseException | None = None

    def start(self, queue: Any, options: Sequence[str]) -> None:
        ready: Future[None] = Future()
        self.unfinished.add(ready)
        self.thread = threading.Thread(target=self.run, args=[queue, options, ready], daemon=True)
        atexit.register(self.at_exit)
        self.thread.start()
        ready.result()

    def run(self, queue: Any, options: Sequence[str], ready: Future[None]) -> None:
        try:
            with contextlib.ExitStack() as stack:
                path = queue or stack.enter_context(_places.temporary(options))
                name = f"trireme.Executor {os.urandom(6).hex()}"
                way = Batches if queue else choose_way
                stack.enter_context(self.connect(path, name, None if queue else options, way))
                self.script = Script(self.inputs, self.roles)
                self.unfinished.clear()
                ready.set_result(None)
                while not self.is_closed or self.unfinished:
                    self.step()
                self.script.settings.finish()
        except BaseException as error:
            with self.changed:
                self.error = as_broken(error)
                self.changed.notify_all()
            for future in list(self.unfinished):
                if future.running() or future.set_running_or_notify_cancel():
                    future.set_exception(self.error)
        atexit.unregister(self.at_exit)
        self.ended.set()

    def add(self, calls: list[tuple[Future[Any], Any, Any]], function: Any, names: dict[str, Any]) -> None:
        """Each has its arguments, and is encoded."""
        inner = getattr(function, "function" if type(function) is Shared else "func", function)
        kind = type(inner), str(getattr(inner, "__qualname__", "")), id(getattr(inner, "__code__", None))
        with self.changed:
            if self.bytes >= self.bytes_max and threading.current_thread() is not self.thread:
                self.changed.wait_for(lambda: self.bytes < self.bytes_max or not self.waiting or self.error)
            self.check_open()
            try:
                snapshot = self.script.snapshot(names)
            except pickle.PicklingError as error:
                for future, _, _ in calls:
                    future.set_exception(error)
                return
            was_empty = not self.waiting
            for future, args, encoded in calls:
                self.unfinished.add(future)
                self.bytes += len(encoded)
                self.waiting.append(Call(future, args, encoded, snapshot, kind))
        if was_empty or len(self.commands) < self.slots():
            self.hurry()

    def hurry(self) -> None:
        """Serves idle workers from the calling thread if the executor's is asleep, which saves waking that."""
        if type(self.ways[-1]) is Workers and self.turn.acquire(blocking=False):
            try:
                if self.is_asleep:
                    self.ways[-1].serve_idle()
            except BaseException:
                self.close(waits=False, stops=True)  # a frame may be half sent
                raise
            finally:
                self.turn.release()
        if self.waiting:
            self.post()

    def check_open(self) -> None:
        if os.getpid() != self.process:
            raise Error("this executor was made before the fork, and serves only the parent: make another")
        if self.error:
            raise self.error
        if self.is_closed:
            raise RuntimeError("cannot schedule new futures after shutdown")

    def kind_of(self, call: Any) -> Any:
        return call.kind

    def put_back(self, calls: list[Any]) -> None:
        """They have not begun, so they can be cancelled again."""
        for call in calls:
            with call.future._condition:
                call.future._state = "PENDING"
            if self.cancels:
                call.future.cancel()
        super().put_back(calls)

    def fail_start(self, calls: list[Any], failure: Any, is_initializers: bool) -> None:
        if is_initializers:
            super().fail_start(calls, failure, True)
        self.deliver(calls, [failure] * len(calls))

    def forget(self, call: Call) -> None:
        with self.changed:
            self.unfinished.remove(call.future)
            self.bytes -= len(call.encoded)
            if not self.unfinished:
                self.script.variables.end_round()
            self.changed.notify_all()

    def pack(self, source: deque[Any], count: int) -> Batch:
        first, room = source[0], BYTES_MAX
        calls: list[Call] = []
        with self.changed:
            while source and len(calls) < count and room >= 0:
                if source[0].snapshot is not first.snapshot:
                    break
                call = source.popleft()
                if call.future.running() or call.future.set_running_or_notify_cancel():
                    calls.append(call)
                    room -= len(call.encoded)
                else:
                    self.forget(call)
            self.changed.notify_all()
        items = [call.encoded if type(call.encoded) is bytes else (call.encoded[0].value, call.args) for call in calls]
        return Batch(calls, first.snapshot, items, [])

    def deliver(self, calls: list[Any], outcomes: list[Any]) -> None:
        for call, outcome in zip(calls, outcomes):
            value, has_failed = settle(outcome, "the call with these arguments", call.args)
            self.forget(call)
            if has_failed:
                call.future.set_exception(value)
            else:
                call.future.set_result(value)

    def close(self, waits: bool, stops: bool = False) -> None:
        if os.getpid() != self.process:
            return
        with self.changed:
            self.is_closed = True
        if stops:
            self.events.append(Error("the executor was interrupted", 4))
        self.post()
        try:
            if waits and threading.current_thread() is not self.thread:
                self.ended.wait()
        except KeyboardInterrupt:
            if not stops:
                self.close(waits=True, stops=True)
            raise

    def at_exit(self) -> None:
        self.close(waits=True, stops=getattr(sys, "last_type", None) is KeyboardInterrupt)


class Executor(concurrent.futures.Executor):
    """Takes the place of ProcessPoolExecutor, on all cores of this host or of the allocation.

    queue: a directory that others serve with `trireme serve`. Without it, the executor starts its own.
    cores, memory, gpus, options: as in `trireme.map`. mp_context has no effect.
    """

    def __init__(self, max_workers: int | None = None, mp_context: object = None,
                 initializer: Callable[..., object] | None = None, initargs: Sequence[Any] = (), *,
                 max_tasks_per_child: int | None = None, queue: str | os.PathLike[str] | None = None,
                 cores: int = 1, memory: int | str | None = None, gpus: int = 0, options: Sequence[str] = ()) -> None:
        roles = {"the initializer": functools.partial(initializer, *initargs)} if initializer else {}
        self._defines: bool | set[str] = set() if initializer else False
        options = _command.words_of(options)
        if max_workers and _command.is_local(options):
            options = [f"-j{min(max_workers * cores, CORES_MAX)}", *options]
        sizes = _command.size_options(cores=cores, memory=memory, gpus=gpus or None)
        self._futures = Futures(roles, sizes, max_tasks_per_child, max_workers)
        weakref.finalize(self, self._futures.close, False).atexit = False
        self._futures.start(queue, options)

    @property
    def _max_workers(self) -> int:
        """Dask and joblib read this. The queue tells its capacity only after a submission."""
        futures = self._futures
        if futures.workers < sys.maxsize:
            return futures.workers
        if not futures.is_served and not futures.is_closed:
            self.submit(int)
            deadline = math.inf if futures.server else time.monotonic() + CAPACITY_SECONDS_MAX
            while not futures.is_served and time.monotonic() < deadline and not futures.ended.wait(0.01):
                continue
        return futures.capacity if futures.is_served else os.cpu_count() or 1

    def submit(self, fn: Callable[..., Result], /, *args: Any, **kwargs: Any) -> Future[Result]:
        self._futures.check_open()
        future: Future[Result] = Future()
        names: dict[str, Any] = {}
        call = {"function": share(fn) if self._futures.roles else fn, "args": args, "kwargs": kwargs}
        try:
            self._futures.add([(future, args, encode(call, names, "the call", self._defines))], fn, names)
        except pickle.PicklingError as error:
            future.set_exception(error)
        return future

    def _submit_all(self, fn: Any, rows: Iterable[tuple[Any, ...]]) -> list[Future[Any]]:
        """With one snapshot for many. Plain arguments share nothing with the function, so that is pickled once."""
        names: dict[str, Any] = {}
        calls: list[Any] = []
        futures: list[Future[Any]] = []
        blob, room = Blob(self._futures.inputs), BYTES_MAX
        for args in rows:
            futures.append(Future())
            try:
                encoded: Any = blob, args
                if not all(map(is_plain, args)):
                    encoded = encode({"function": fn, "args": args, "kwargs": {}}, names, "the call", self._defines)
                elif not blob.file.closed:
                    blob.fill(Pickler(blob, names, self._defines), fn, "the function")
            except pickle.PicklingError as error:
                futures[-1].set_exception(error)
                break  # the iterator ends there
            calls.append((futures[-1], args, encoded))
            room -= len(encoded)
            if room < 0 or len(calls) == CALLS_ADDED_MAX:
                self._futures.add(calls, fn, names)
                calls, room = [], BYTES_MAX
        if calls:
            self._futures.add(calls, fn, names)
        return futures

    def map(self, fn: Callable[..., Result], *iterables: Iterable[Any], timeout: float | None = None,
            chunksize: int = 1, **others: Any) -> Iterator[Result]:
        fn = share(fn)
        if chunksize > 1:
            arguments = zip(*iterables)
            chunks = iter(lambda: list(itertools.islice(arguments, chunksize)), [])
            results = super().map(functools.partial(call_for_each, fn), chunks, timeout=timeout, **others)
            return (result for chunk in results for result in chunk)
        are_sequences = all(hasattr(one, "__getitem__") for one in iterables)  # a generator may change variables
        if others or not are_sequences or type(self).submit is not Executor.submit:
            return super().map(fn, *iterables, timeout=timeout, **others)
        self._futures.check_open()
        made: Any = concurrent.futures.Executor()  # for the standard iterator
        made.submit = lambda _, future: future
        return made.map(fn, self._submit_all(fn, zip(*iterables)), timeout=timeout)  # type: ignore

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        self._futures.close(waits=False)
        if cancel_futures:
            self._futures.cancels = True
            for future in list(self._futures.unfinished):
                future.cancel()
        self._futures.close(waits=wait)

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        self._futures.close(waits=True, stops=isinstance(error, KeyboardInterrupt))
