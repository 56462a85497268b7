"""The section `cases` of bench.sh: what a watched and stored case costs, and what checking the stored ones costs.

    bench_cases.py BUILD RUNS

BENCH_CASES and BENCH_STORED_CASES are the sizes of the two tables.
"""
import collections
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

BUILD, RUNS = Path(sys.argv[1]).resolve(), int(sys.argv[2])
CASES = int(os.environ.get("BENCH_CASES", 5000))
STORED_CASES = int(os.environ.get("BENCH_STORED_CASES", 100000))
JOB = [BUILD / "trireme", "run", BUILD / "tests/bench/costly/.libs/watched_case.so", "in", "-o", "out"]
READS, WRITES = ["-p", "reads"], ["-p", "writes"]
CPU_ROWS = {
    "an empty case": [],
    "a case that reads and writes a file": READS + WRITES,
    "the same with `--private-dir`": READS + WRITES + ["--private-dir"],
    "an empty case with `--same-process`": ["--same-process"],
}
SETTLED_SECONDS = 3  # a younger file is read again at each check, as few of a real project's are

Cost = collections.namedtuple("Cost", "seconds cpu_seconds peak_kib said")


def make_project(place, cases):
    """Returns the word in each file."""
    words = {f"data/{number // 1000}/{number}": f"w{number}" for number in range(cases)}
    for name, word in words.items():
        (place / name).parent.mkdir(parents=True, exist_ok=True)
        (place / name).write_text(word)
    (place / "in").write_text("".join(f"{name}\n" for name in words))
    time.sleep(SETTLED_SECONDS)
    return words


def launch(place, options, words):
    done = subprocess.run([BUILD / "tests/bench/peers/measure", "cost", "0", *JOB, *options], cwd=place,
                          stderr=subprocess.PIPE, text=True)
    assert done.returncode == 0 and "unwatched" not in done.stderr, done.stderr
    rows = "".join(f"{name}\t{word if 'reads' in options else '-'}\n" for name, word in words.items())
    assert (place / "out/part-00000").read_text() == rows
    return Cost(*map(float, (place / "cost").read_text().split()), done.stderr)


def median_and_range(values, digits):
    return f"{statistics.median(values):.{digits}f} ({min(values):.{digits}f} to {max(values):.{digits}f})"


def show_cpu(place):
    words = make_project(place, CASES)
    times = {title: [] for title in CPU_ROWS}
    for _ in range(RUNS):
        for title, options in CPU_ROWS.items():
            times[title].append(1000 * launch(place, options, words).cpu_seconds / CASES)
            shutil.rmtree(place / "out")
            for copy in list(place.glob("data/*/*.copy")):
                copy.unlink()
    print(f"| each of {CASES:,} | ms of CPU in all processes |\n| --- | --- |")
    for title, ms in times.items():
        print(f"| {title} | {median_and_range(ms, 2)} |")


def show_checking(place):
    words = make_project(place, STORED_CASES)
    first = launch(place, READS, words)
    unchanged, changed = [], []
    for run in range(RUNS):
        unchanged.append(launch(place, READS, words))
        assert "done already" in unchanged[-1].said, unchanged[-1].said
        name = list(words)[run * STORED_CASES // RUNS]
        words[name] = f"new{run}"
        (place / name).write_text(words[name])
        changed.append(launch(place, READS, words))
        assert json.loads((place / "out/_SUCCESS").read_text())["counters"]["map_tasks_reused"] == STORED_CASES - 1
    print(f"\n| {STORED_CASES:,} cases that each read a file of their own | s | peak MB of all processes |")
    print("| --- | --- | --- |")
    for title, costs in {"the first launch": [first], "a launch of the finished job": unchanged,
                         "a launch after one file has changed": changed}.items():
        peak_mb = max(cost.peak_kib for cost in costs) * 1024 / 1e6
        print(f"| {title} | {median_and_range([cost.seconds for cost in costs], 2)} | {peak_mb:.0f} |")


def main():
    for show in show_cpu, show_checking:
        with tempfile.TemporaryDirectory() as name:
            show(Path(name))


if __name__ == "__main__":
    main()
