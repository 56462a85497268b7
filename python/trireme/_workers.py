"""The way through links: one long command per slot, which takes batch after batch (`_warm`).

    submitted ─ it greets ─▶ idle ⇄ busy ─ the link closes ─▶ its command's result says what becomes of its calls

The queue never restarts a worker. It reports one as lost only after its lease, so a call never runs twice at once.
The first worker that cannot reach the Unix socket opens the port. If one cannot reach that, all go through files."""
from __future__ import annotations

import contextlib
import functools
import itertools
import math
import os
import resource
from collections import deque
from selectors import EVENT_READ, EVENT_WRITE
from signal import SIGKILL
from typing import Any

from . import Error, _command
from ._batches import Batches
from ._calls import Calls
from ._context import Known
from ._interpreter import NO_LINK, SPENT
from ._link import Link, hang_up
from ._listener import STRANGERS_MAX, Listener

BATCH_SECONDS_MIN = 0.05
BATCHES_PER_SECOND_MAX = 2000
BATCH_CALLS_MAX = 1 << 15
KINDS_MAX = 1024  # whose pace is remembered
LOSSES_MAX = 4  # of a call's host or link
FAILED_STARTS_MAX = 4  # in a row
SPARE_FILES = STRANGERS_MAX + 256


def choose_way(calls: Calls) -> Any:
    with contextlib.suppress(OSError):  # a file system without sockets
        if os.environ.get("TRIREME_PYTHON_LINK") != "off":
            return Workers(calls)
    return Batches(calls)


def allow_links(count: int) -> bool:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft < count + SPARE_FILES <= hard:
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, soft + count + SPARE_FILES), hard))
    return count + SPARE_FILES <= hard


class Worker:
    def __init__(self, number: int, card: str, calls: Calls) -> None:
        self.number, self.card, self.known, self.calls_left = number, card, Known(calls.environment), calls.chunksize
        self.link: Link
        self.calls: list[Any] = []
        self.events = EVENT_READ


class Workers:
    def __init__(self, calls: Calls) -> None:
        self.calls, self.listener = calls, Listener(calls.inputs, calls.selector, self.admit)
        self.numbers, self.failed_starts, self.is_closing = itertools.count(), 0, False
        self.starting: dict[int, Worker] = {}
        self.linked: set[Worker] = set()
        self.idle: list[Worker] = []
        self.pace: dict[Any, float] = {}  # seconds per call, by kind
        self.losses: dict[int, tuple[int, Any]] = {}  # by the id of a call

    def __enter__(self) -> Workers:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        """Waits for the interpreters to end, because they may have files to close."""
        try:
            self.close()
            while kind is None and self.linked:
                self.calls.step()
        except Error:
            pass  # all results have arrived
        finally:
            for worker in list(self.linked):
                self.unlink(worker)

    def close(self) -> None:
        self.is_closing = True
        self.listener.close()
        while self.idle:
            self.send(self.idle.pop(), None)

    def fall_back(self, why: str) -> None:
        self.calls.show("", f"trireme: warning: {why}: calls go through files, which is slower. To choose that from "
                            "the start, set TRIREME_PYTHON_LINK=off\n")
        self.close()
        self.calls.ways.append(Batches(self.calls))

    def hand_out(self) -> None:
        calls = self.calls
        self.listener.expire()
        self.serve_idle()
        demand = len(calls.waiting) + len(calls.halves)
        missing = min(demand, calls.slots() - len(self.linked)) - len(self.starting)
        if missing > 0 and not self.is_closing:
            self.start(missing)

    def serve_idle(self) -> None:
        calls = self.calls
        share = math.ceil(len(calls.waiting) / calls.slots())
        while self.idle and (calls.waiting or calls.halves) and len(self.linked) - len(self.idle) < calls.busy_max:
            self.deal(share)

    def start(self, count: int) -> None:
        if not allow_links(self.calls.slots()):
            return self.fall_back("`ulimit -n` allows too few connections")
        commands = {}
        for number in itertools.islice(self.numbers, count):
            worker = self.starting[number] = Worker(number, self.listener.card, self.calls)
            commands[_command.worker_line("_warm", worker.card, number)] = functools.partial(self.take_end, worker)
        try:
            self.calls.submit(commands, self.calls.environment, "--restarts=0", "--takes=1s")
        except Error as error:
            if "--restarts" not in str(error):
                raise
            self.fall_back("the command `trireme` in PATH is older than this package")

    def admit(self, number: int, link: Link) -> None:
        if number not in self.starting:
            return hang_up(link.socket)
        worker, self.failed_starts = self.starting.pop(number), 0
        worker.link = link
        self.calls.selector.register(link.socket, EVENT_READ, functools.partial(self.attend, worker))
        self.linked.add(worker)
        self.idle.append(worker)

    def deal(self, share: int) -> None:
        """Gives a worker its share, or fewer calls if they are slow. One of an unknown kind goes alone."""
        calls, worker, count = self.calls, self.idle[-1], BATCH_CALLS_MAX
        seconds = max(BATCH_SECONDS_MIN, len(self.linked) / BATCHES_PER_SECOND_MAX)
        if not calls.halves:
            count = min(count, share, int(seconds / self.pace.get(calls.kind_of(calls.waiting[0]), math.inf))) or 1
        batch = calls.next_batch(min(count, worker.calls_left))
        if not batch.calls:
            return
        self.idle.pop()
        if worker.known.last and worker.known.last.reloads != batch.snapshot.reloads:
            calls.put_back(batch.calls)
            return self.send(worker, None)
        worker.calls = batch.calls
        self.send(worker, (worker.known.changes(batch.snapshot), batch.items, 2 * seconds))

    def send(self, worker: Worker, message: Any) -> None:
        worker.link.put(message)
        self.flush(worker)

    def flush(self, worker: Worker) -> None:
        link, selector = worker.link, self.calls.selector
        try:
            link.flush()
        except OSError:
            link.unsent.clear()  # the next read fails too
        events = EVENT_READ | EVENT_WRITE if link.unsent else EVENT_READ
        if events != worker.events:
            worker.events = selector.modify(link.socket, events, selector.get_key(link.socket).data).events

    def attend(self, worker: Worker, _: object) -> None:
        if worker.link.unsent:
            self.flush(worker)
        try:
            reports = worker.link.receive()
        except BlockingIOError:
            return
        except OSError:
            return self.unlink(worker)
        for report in reports:
            self.take_report(worker, *report)

    def take_report(self, worker: Worker, outcomes: Any, returned: int, seconds: float, *prints: str) -> None:
        held = worker.calls
        if any(prints):
            self.calls.show(*prints)
        if type(outcomes) is tuple:
            worker.calls = []
            self.send(worker, None)
            return self.calls.fail_start(held, outcomes, bool(returned))
        assert len(outcomes) + returned <= len(held)
        worker.calls = held[len(outcomes):len(held) - returned]
        worker.calls_left -= len(outcomes)
        if outcomes or returned:
            if len(self.pace) > KINDS_MAX:
                self.pace.clear()
            self.pace[self.calls.kind_of(held[0])] = max(seconds / (len(outcomes) or 1), 1e-9)
            self.calls.has_results |= bool(outcomes)
            self.calls.put_back(held[len(held) - returned:])
            self.calls.deliver(held[:len(outcomes)], outcomes)
        if not held or worker.calls:
            return
        if self.is_closing or not worker.calls_left:
            self.send(worker, None)
        else:
            self.idle.append(worker)

    def unlink(self, worker: Worker) -> None:
        self.linked.remove(worker)
        if worker in self.idle:
            self.idle.remove(worker)
        self.calls.selector.unregister(worker.link.socket)
        hang_up(worker.link.socket)

    def take_end(self, worker: Worker, event: dict[str, Any], said: str) -> None:
        if self.starting.pop(worker.number, None):
            return self.take_failed_start(worker, event, said.strip())
        if worker in self.linked:
            self.unlink(worker)
        if not worker.calls:
            return
        is_killed = event["signal"] == SIGKILL or event["status"] == 128 + SIGKILL  # as for lack of memory
        is_used = worker.calls_left < self.calls.chunksize
        if is_used and not event["lost"] and (event["status"] == SPENT or is_killed):
            return self.calls.put_back(worker.calls)
        if event["lost"] or event["status"] == NO_LINK:
            first = worker.calls[0]
            losses = self.losses.get(id(first), (0,))[0] + (len(worker.calls) == 1)
            self.losses[id(first)] = losses, first
            if len(worker.calls) == 1 and losses < LOSSES_MAX:
                self.calls.halves.append(deque(worker.calls))
                return
        self.calls.take_death(worker.calls, event, said)

    def take_failed_start(self, worker: Worker, event: dict[str, Any], said: str) -> None:
        if self.is_closing or event["lost"] or worker.card != self.listener.card:
            return
        self.calls.check_start(event, said)
        if event["status"] != NO_LINK:
            self.failed_starts += 1
            if self.failed_starts >= FAILED_STARTS_MAX:
                raise self.calls.death(f"the workers' interpreter cannot start: {said}", 1)
        elif self.listener.has_port:
            self.fall_back(said)
        else:
            try:
                self.listener.open_port(os.environ.get("TRIREME_PYTHON_LINK", ""))
            except OSError as error:
                self.fall_back(f"the script cannot open a port ({error})")
