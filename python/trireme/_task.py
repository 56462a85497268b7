"""A command of the queue, which makes the calls in a file until its time is up.

It prints one pickle, which the queue stores: (FORMAT, keys, outcomes, printed, times). A second one has its uses.
Each outcome is an encoded result or failure. If it could not begin, `outcomes` is one failure in place of a list."""
from __future__ import annotations

import os
import pickle
from time import monotonic, time
from typing import Any, NamedTuple

from . import Error, _memmaps
from ._interpreter import BYTES_MAX, Interpreter, Prints
from ._pickles import PROTOCOL, encode_failure
from ._uses import Uses

FORMAT = 1
REPORT_SECONDS = 2.0
SECONDS_MAX = 60.0  # no call starts after this, because a task that is killed loses all its results


class Limits(NamedTuple):
    """Times in seconds."""

    calls: int
    length: float  # counts from the end of the first call, which may load a model
    start: float  # what another task would need to get as far
    between_looks: float
    time_limit: float  # of the allocation, since 1970; 0: none


def must_end(path: str, limits: Limits, call: float, calls_left: int) -> bool:
    """The caller sets the first byte of the tasks' file when it has idle cores."""
    if 0 < limits.time_limit - time() < REPORT_SECONDS + 2 * (call + limits.between_looks):
        return True
    with open(path, "rb", buffering=0) as file:  # NFS shows a change only after an open
        return file.read(1) != b"\0" and call * calls_left > 2 * limits.start


def make_calls(call: Any, items: list[Any], path: str, limits: Limits) -> tuple[list[Any], tuple[float, float]]:
    """Also returns the times of the first call and of the rest."""
    began = now = monotonic()
    outcomes, room, warm, next_look = [], BYTES_MAX, 0.0, began + limits.between_looks
    for item in items:
        outcome = call(item)
        room -= len(outcome) if type(outcome) is bytes else 0
        outcomes.append(outcome)
        before, now = now, monotonic()
        warm = warm or now
        if room < 0 or now - warm > limits.length or now - began > SECONDS_MAX:
            break
        if now > next_look:
            next_look = now + limits.between_looks
            if must_end(path, limits, now - before - (limits.start if now == warm else 0), len(items) - len(outcomes)):
                break
    return outcomes, (warm - began, monotonic() - warm)


def main(prints: str, path: str, offset: str) -> None:
    with open(path, "rb") as file:
        file.seek(int(offset))
        changes, items, keys, limits = pickle.load(file)
    printed, interpreter = Prints(1, prints), Interpreter(os.path.dirname(path))
    uses = Uses(interpreter.modules, is_wanted=bool(keys))
    outcomes: Any
    try:
        interpreter.apply(changes)
    except BaseException as error:
        outcomes, times = encode_failure(error), (0.0, 0.0)
    else:
        interpreter.function = uses.watching(interpreter.function)
        outcomes, times = make_calls(uses.counting(interpreter.call), items, path, limits)
    if (lost := _memmaps.take_written(checks_all=True)) and type(outcomes) is list:  # any call may have written
        outcomes = [encode_failure(Error(lost))] * len(outcomes)
    with printed.real as out:
        pickle.dump((FORMAT, keys[:len(outcomes)], outcomes, printed.take().encode(), times), out, PROTOCOL)
        pickle.dump(uses.record(), out, PROTOCOL)
    os.remove(prints)
