"""trireme.map."""
from __future__ import annotations

import contextlib
import os
import pickle
import sys
import time
from collections import Counter, deque
from pathlib import Path
from typing import Any, Callable, Iterable, Iterator, Sequence, TypeVar

from . import _command, _places
from ._batches import Batches, read_report
from ._calls import Batch, Calls
from ._context import Script
from ._interpreter import BYTES_MAX
from ._pickles import ATOMS, decode, encode, encode_failure, settle
from ._uses import Review
from ._workers import choose_way

Item = TypeVar("Item")
Result = TypeVar("Result")
NAME = "trireme.map"


def saved_results(queue: Path, review: Review | None = None) -> Iterator[tuple[bytes, Any, Any]]:
    """Yields each success with its key, and with any change that `review` finds."""
    if not (queue / "format").exists():
        return
    _command.run("cancel", "--queue", queue, "--all")  # it also saves what a killed launch has finished
    with _command.Command("queue", "--queue", queue, "--results", NAME) as reader:
        for event in reader.events():
            report = read_report(event)
            said = event["stderr"].decode(errors="replace").splitlines(keepends=True)
            sys.stderr.writelines(line for line in said if review and line.startswith("trireme: warning: "))
            if report and type(report[1]) is list:
                changes = review.changed(report[4], len(report[0])) if review else [None] * len(report[0])
                yield from (one for one in zip(report[0], report[1], changes) if type(one[1]) is not tuple)


class Map(Calls):
    """A call is an item's index."""

    def __init__(self, items: list[Any], sizes: list[str], chunksize: int | None) -> None:
        super().__init__(sizes, chunksize)
        self.items, self.line = items, ""
        self.results: list[Any] = [None] * len(items)
        self.keys: list[bytes] = []
        self.failed: list[int] = []
        self.sources: dict[str, bytes] | None = None
        self.roles: dict[str, Any] = {}

    def identify(self, function: Any) -> tuple[str, dict[str, str]]:
        """Sets the keys, which differ also for equal items, and returns the digest of the code."""
        from ._digest import Digests
        digests = Digests()
        seen: Counter[bytes] = Counter()
        for index, item in enumerate(self.items):
            digest = digests.of_item(item, f"item {index}")
            self.keys.append(b"%b%d" % (digest, seen[digest]))
            seen[digest] += 1
        code = digests.of_code(function=function)
        self.sources, self.roles = digests.sources, digests.roles()
        return code

    def resume(self, queue: Path, review: Review) -> None:
        """A result whose inputs are as they were goes before any other for its item. Otherwise the latest counts,
        because it has replaced the earlier ones, whatever changes the user has accepted since."""
        missing = {key: index for index, key in enumerate(self.keys)}
        outdated: dict[bytes, tuple[str, str]] = {}
        for key, outcome, change in saved_results(queue, review):
            if key not in missing:
                continue
            if review.rejects(change):
                outdated.pop(key, None)
                continue
            with contextlib.suppress(AttributeError, ImportError):  # its class is gone
                self.results[missing[key]] = decode(outcome)
                if change:
                    outdated[key] = change
                else:
                    outdated.pop(key, None)
                    del missing[key]
        review.tell(set(outdated.values()), can_keep=True)
        self.waiting.extend(index for key, index in missing.items() if key not in outdated)

    def pack(self, source: deque[Any], count: int) -> Batch:
        calls, items, room = [], [], BYTES_MAX
        names: dict[str, Any] = {}
        for _ in range(min(count, len(source))):
            index = source.popleft()
            item = self.items[index]
            if type(item) not in ATOMS:
                try:
                    item = encode(item, names, f"item {index}")
                except pickle.PicklingError as error:
                    self.deliver([index], [(encode_failure(error)[0], "")])
                    continue
                room -= len(item)
            calls.append(index)
            items.append(item)
            if room < 0:
                break
        if names.keys() - self.roles.keys():
            self.roles.update(names)
            self.snapshot = self.script.snapshot({})
        return Batch(calls, self.snapshot, items, self.keys and [self.keys[index] for index in calls])

    def deliver(self, calls: list[Any], outcomes: list[Any]) -> None:
        for index, outcome in zip(calls, outcomes):
            if type(outcome) not in ATOMS:
                outcome, has_failed = settle(outcome, f"item {index}", self.items[index])
                if has_failed:
                    self.failed.append(index)
            self.results[index] = outcome
        self.left -= len(calls)

    def draw(self, line: str) -> None:
        if line != self.line:
            print(f"\r{' ' * len(self.line)}\r{line}", end="", file=sys.stderr, flush=True)
        self.line = line

    def show(self, printed: str, said: str) -> None:
        if printed or said:
            self.draw("")
            super().show(printed, said)

    def compute(self, function: Any, draws: bool, warns: bool) -> None:
        self.roles["the function"] = function
        self.script: Script = Script(self.inputs, self.roles, self.sources)
        self.snapshot = self.script.snapshot({})
        self.left: int = len(self.waiting)
        began = time.monotonic()
        while self.left:
            seconds, total = int(time.monotonic() - began), len(self.items)
            if seconds and warns and self.failed:
                first, warns = self.failed[0], False
                self.show("", f"trireme: item {first} has failed with {self.results[first]!r}; the others go on\n")
            if seconds and draws:
                self.draw(f"trireme: {total - self.left}/{total} done, {len(self.failed)} failed, {seconds} s")
            self.step()


def map(function: Callable[[Item], Result], items: Iterable[Item], output: str | os.PathLike[str] | None = None, *,
        cores: int = 1, memory: int | str | None = None, gpus: int = 0, chunksize: int | None = None,
        on_change: str = "error", return_exceptions: bool = False, progress: bool | None = None,
        options: Sequence[str] = ()) -> list[Result]:
    """Returns [function(item) for item in items], computed on all cores of this host or of the allocation.

    output: a directory that keeps the results, so that the same call computes only what is missing.
    cores, memory, gpus: for each call of the function; memory in bytes, or as in "4G".
    chunksize: the most calls that one interpreter makes.
    on_change: "error", "recompute" or "keep", for the results in `output` of a function that has changed.
    return_exceptions: put them into the list. Otherwise the first is raised when all items have run.
    progress: whether to draw a line; by default in a terminal or a notebook.
    options: for `trireme serve`, such as ["-j", "4"].
    """
    if not callable(function) or not isinstance(output, (str, os.PathLike, type(None))):
        raise TypeError("trireme.map takes a function, then a single list of items, and then an optional directory")
    if on_change not in ("error", "recompute", "keep"):
        raise ValueError("on_change must be 'error', 'recompute' or 'keep'")
    if progress is None:
        progress = sys.stderr.isatty() or "ipykernel" in sys.modules
    options = _command.words_of(options)
    work = Map(list(items), _command.size_options(cores=cores, memory=memory, gpus=gpus or None), chunksize)
    with contextlib.ExitStack() as stack:
        if output is None or not work.items:
            queue = Path(stack.enter_context(_places.temporary(options)))
            work.waiting.extend(range(len(work.items)))
        else:
            place = _places.saved(output, "map", work.identify(function), on_change, lambda at: any(saved_results(at)))
            queue = stack.enter_context(place)
            work.resume(queue, Review(output, on_change, work.roles["the uses"]))
        if work.waiting:
            stack.enter_context(work.connect(queue, NAME, options, Batches if work.keys else choose_way))
            stack.callback(work.draw, "")
            work.compute(function, draws=progress, warns=not return_exceptions)
    if work.failed and not return_exceptions:
        error = work.results[min(work.failed)]
        error.__cause__.results = work.results
        raise error
    return work.results
