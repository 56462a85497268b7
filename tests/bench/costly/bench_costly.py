"""The section `costly` of bench.sh: jobs that sleep, under a plain mpirun of four ranks.

    bench_costly.py BUILD TURNS [PATTERN]

The screens take turns with their peer, and the other jobs run once. Rows that compare times run alone.
Those that count work run side by side.
"""
import contextlib
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from statistics import median

BUILD = Path(sys.argv[1])
PROGRAMS = BUILD / "tests/bench/costly"
MPIRUN = [os.environ.get("MPIRUN", "mpirun"), "--bind-to", "none", "-n"]
EXECUTORS = (16, 32)


class Job:
    """A directory in which one job is launched, each time with empty scratch."""

    def __init__(self, place, executors):
        self.place, self.executors = Path(place), executors

    def start(self, kernel, *options):
        shutil.rmtree(self.place / "scratch", ignore_errors=True)
        command = [*MPIRUN, 4, BUILD / "trireme", "run", "--executors", self.executors // 4, "--scratch", "scratch",
                   PROGRAMS / f".libs/sleeping_{kernel}.so", *options, "-o", "out"]
        with open(self.place / "said", "a") as said:
            return subprocess.Popen(map(str, command), cwd=self.place, stdin=subprocess.DEVNULL,
                                    stdout=said, stderr=said)

    def run(self, *arguments, status=0):
        began = time.monotonic()
        assert self.start(*arguments).wait() == status, self.text("said")
        return time.monotonic() - began

    def text(self, pattern):
        return "".join(path.read_text() for path in sorted(self.place.glob(pattern)))

    def numbers(self, pattern):
        return [float(line.split()[-1]) for line in self.text(pattern).splitlines()]

    def write_input(self, lines):
        (self.place / "in").write_text("".join(f"{line}\n" for line in lines))


def costs_of(count, mean):
    draw = random.Random(6)
    costs = [draw.lognormvariate(0, 1) for _ in range(count)]
    scale = mean * count / sum(costs)
    return [round(cost * scale, 6) for cost in costs]


def screen(order, job):
    costs = order(costs_of(400, 1))
    job.write_input(costs)
    began = time.monotonic()
    printed = subprocess.check_output([*MPIRUN, str(job.executors + 1), PROGRAMS / "plain_screen"], cwd=job.place,
                                      input=job.text("in"), text=True)
    plain = time.monotonic() - began
    ours = job.run("screen", "in")
    assert job.numbers("out/part-*") == sorted(map(float, printed.split())) == sorted(costs)
    return ours, plain


def segments(job):
    seconds = job.run("rounds", "--tasks", job.executors)
    assert job.numbers("out/part-*") == [15] * job.executors
    return f"{15 / seconds:.0%}"


def family_of(pid):
    children = subprocess.run(["pgrep", "-P", str(pid)], capture_output=True).stdout.split()
    return [pid] + [member for child in children for member in family_of(int(child))]


def repeated(stop, seconds, job):
    """Stops the job half way with the signal `stop`, or else lets a bad record fail it.

    The figure in brackets includes the records that ended during the stop.
    """
    costs = costs_of(seconds * job.executors * 2, 0.5)
    job.write_input(costs if stop else [*costs[:50], "bad", *costs[50:]])
    launch = job.start("screen", "in")
    if stop:
        time.sleep(seconds / 2)
        victims = family_of(launch.pid) if stop == signal.SIGKILL else [launch.pid]
        finished = job.numbers("ledger")
        for pid in victims:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, stop)
    assert launch.wait() != 0
    if not stop:
        finished = job.numbers("ledger")
    job.run("screen", "in", "--skip-bad-records")
    assert job.numbers("out/part-*") == sorted(costs)
    twice = Counter(job.numbers("ledger")) - Counter(costs)
    again = sum((twice & Counter(finished)).elements())
    return f"{again / sum(finished):.1%} ({sum(twice.elements()) / sum(finished):.1%})"


def dismissed(job):
    job.run("rounds", "--tasks", 128, "--partitions", 128, "-p", "tail", "-p", "rounds=3")
    assert job.numbers("out/part-*") == [3] * 128
    return str(len(re.findall("no more tasks|on probation", job.text("said"))))


def ensemble(job):
    for status in 4, 4, 0:
        job.run("member", "--tasks", job.executors, "--time-left", 30, status=status)
    assert job.numbers("out/part-*") == [250] * job.executors
    return f"{len(job.numbers('ledger')) / (250 * job.executors) - 1:.1%}"


SCREENS = {"screen": partial(screen, list), "screen-ordered": partial(screen, partial(sorted, reverse=True))}
TIMED = {"efficiency of an ensemble in 15 rounds of 1 s": segments}
COUNTED = {
    "finished work repeated after `kill -9` of all, in a job of two minutes": partial(repeated, signal.SIGKILL, 120),
    "finished work repeated after a failure": partial(repeated, None, 10),
    "finished work repeated after SIGUSR1 to mpirun": partial(repeated, signal.SIGUSR1, 20),
    "finished work repeated after SIGTERM to mpirun": partial(repeated, signal.SIGTERM, 20),
    "work repeated by an ensemble over three time limits": ensemble,
    "healthy ranks dismissed because of long tasks": dismissed,
}


def measure(row, executors):
    with tempfile.TemporaryDirectory() as place:
        return row(Job(place, executors))


def race_screens(turns, pattern):
    print("### Screens\n\n| workload | Trireme s | fastest peer | s | ratio |\n| --- | --- | --- | --- | --- |")
    for name, row in SCREENS.items():
        if not re.search(pattern, name):
            continue
        ours, plain = zip(*(measure(row, EXECUTORS[-1]) for _ in range(turns)))
        ratios = [a / b for a, b in zip(ours, plain)]
        print(f"| {name} | {median(ours):.1f} | plain MPI | {median(plain):.1f} |",
              f"**{median(ratios):.2f}** ({min(ratios):.2f}–{max(ratios):.2f}) |", flush=True)


def main(turns, pattern=""):
    race_screens(int(turns), pattern)
    print("\n### Efficiency and repeated work\n\n| | 16 executors | 32 executors |\n| --- | --- | --- |")
    for rows, at_once in (TIMED, 1), (COUNTED, 4):
        with ThreadPoolExecutor(at_once) as pool:
            cells = {title: pool.map(partial(measure, row), EXECUTORS)
                     for title, row in rows.items() if re.search(pattern, title)}
            for title, values in cells.items():
                print("|", " | ".join([title, *values]), "|", flush=True)


if __name__ == "__main__":
    main(*sys.argv[2:])
