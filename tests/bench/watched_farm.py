#!/usr/bin/env python3
"""Prints the CPU time that watching adds to a farm's command: watched_farm.py TRIREME DIR [RUNS]"""
import ctypes
import os
import shutil
import statistics
import subprocess
import sys

PR_SET_CHILD_SUBREAPER = 36
WORKLOADS = [("trivial commands", 2000, "expr {} + 1"),
             ("commands that read and write a file", 400, "sort in/{} >made/{}")]


def cpu_seconds(trireme: str, count: int, words: list[str]) -> float:
    """Of all processes of one farm. A watcher is an orphan, so this process adopts it."""
    for old in ("out", "made"):
        shutil.rmtree(old, ignore_errors=True)
    os.mkdir("made")
    before = os.times()
    subprocess.run([trireme, "each", "-q", "-o", "out", *words, ":::", *map(str, range(count))], check=True)
    try:
        while True:
            os.wait()
    except ChildProcessError:
        after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system


def main() -> None:
    trireme, runs = os.path.abspath(sys.argv[1]), int(sys.argv[3]) if len(sys.argv) > 3 else 3
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    os.makedirs(os.path.join(sys.argv[2], "in"), exist_ok=True)
    os.chdir(sys.argv[2])
    for number in range(WORKLOADS[-1][1]):
        with open(f"in/{number}", "w", encoding="ascii") as file:
            file.writelines(f"{number * line % 997}\n" for line in range(1000))
    for name, count, command in WORKLOADS:
        pairs = [[cpu_seconds(trireme, count, [*option, command]) * 1000 / count for option in ([], ["--unwatched"])]
                 for _ in range(runs)]
        watched, plain = (statistics.median(times) for times in zip(*pairs))
        print(f"- Watching adds {watched - plain:.2f} ms of CPU to each of {count} {name}: {watched:.2f} ms, "
              f"against {plain:.2f} with `--unwatched`.")


main()
