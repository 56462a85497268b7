"""A command of the queue that takes batches of calls over a link, until the script sends None.

It gets (changes, items, seconds), and reports (outcomes, returned, seconds, printed, said). The returned calls are the
last of the batch. If it could not take the changes, `outcomes` is one failure, and `returned` says whether that was the
initializer's."""
from __future__ import annotations

import atexit
import contextlib
import mmap
import os
import sys
import threading
from collections import deque
from time import monotonic
from typing import Any

from . import _link, _memmaps
from ._interpreter import BYTES_MAX, NO_LINK, SPENT, Interpreter, Prints
from ._pickles import encode_failure

LOOK_SECONDS = 0.05
RESERVE_BYTES = 2 << 20  # lets a worker without memory report its finished calls


class Worker:
    """The main thread takes items from the left. `lock` guards the sending, and the taking from the right."""

    def __init__(self, link: _link.Link, interpreter: Interpreter, prints: str) -> None:
        self.link, self.interpreter = link, interpreter
        self.prints = Prints(1, prints), Prints(2, prints + ".err")
        self.lock, self.is_ending = threading.Lock(), threading.Event()
        self.items: deque[Any] = deque()
        self.outcomes: list[Any] = []
        self.began = self.due = 0.0

    def send(self, outcomes: Any, returned: int) -> None:
        printed = [stream.take() for stream in self.prints]
        if outcomes or returned or any(printed):
            self.link.put((outcomes, returned, monotonic() - self.began, *printed))
            self.link.flush()

    def report(self) -> None:
        try:
            outcomes, returned = self.outcomes[:], 0
            del self.outcomes[:len(outcomes)]
            while self.items:
                with contextlib.suppress(IndexError):
                    self.items.pop()
                    returned += 1
            self.send(outcomes, returned)
        except MemoryError:  # after a lost report, the script would pair the next outcomes with the wrong calls
            os._exit(SPENT)

    def watch(self) -> None:
        """A slow call must hold back neither finished calls, nor waiting ones, nor what it prints."""
        with contextlib.suppress(OSError, MemoryError):
            while not self.is_ending.wait(LOOK_SECONDS):
                with self.lock:
                    if self.due and monotonic() > self.due:
                        self.report()

    def work(self, items: list[Any], seconds: float) -> None:
        call, room, item = self.interpreter.call, BYTES_MAX, items[0]
        with self.lock:
            self.began = monotonic()
            self.items, self.due = deque(items[1:]), self.began + seconds
        while True:
            outcome = call(item)
            self.interpreter.is_used = True
            room -= len(outcome) if type(outcome) is bytes else 0
            if room < 0 or not self.items or monotonic() > self.due:
                break
            try:
                item = self.items.popleft()
            except IndexError:
                break
            self.outcomes.append(outcome)
        with self.lock:
            self.outcomes.append(outcome)
            self.report()
            self.due = 0.0
            for stream in self.prints:
                stream.trim()

    def obey(self, order: Any) -> bool:
        if order is None:
            return False
        try:
            self.interpreter.apply(order[0])
        except BaseException as error:
            if self.interpreter.is_used and isinstance(error, MemoryError):
                raise
            self.send(encode_failure(error), self.interpreter.is_initializing)
        else:
            self.work(*order[1:])
        return True

    def serve(self) -> None:
        """A thread that outlived this would keep the function's files from being closed at exit."""
        watcher = threading.Thread(target=self.watch, daemon=True)
        watcher.start()
        try:
            with mmap.mmap(-1, RESERVE_BYTES, mmap.MAP_PRIVATE):
                while all(map(self.obey, self.link.receive())):
                    continue
        except MemoryError:
            with self.lock:
                self.report()
            sys.exit(SPENT)
        finally:
            self.is_ending.set()
            watcher.join()

    def end(self) -> None:
        """The socket stays open until the process has gone, so that the script waits for its files."""
        if os.getpid() == self.interpreter.process:
            with contextlib.suppress(OSError):
                _memmaps.warn_at_end()
                self.send([], 0)
            self.link.socket.detach()


def main(prints: str, card: str, number: str) -> None:
    try:
        worker = Worker(_link.connect(card, int(number)), Interpreter(os.path.dirname(card)), prints)
        atexit.register(worker.end)
        worker.serve()
    except OSError as error:
        print(error, file=sys.stderr)
        sys.exit(NO_LINK)
