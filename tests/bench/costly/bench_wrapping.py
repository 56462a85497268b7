"""The section `wrapping` of bench.sh: the CPU time of all processes for each task that does nothing.

    bench_wrapping.py BUILD RUNS
"""
import resource
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

BUILD, RUNS = Path(sys.argv[1]), int(sys.argv[2])
TASKS = 5000
TRIREME = [BUILD / "trireme", "run", "-q", BUILD / "tests/bench/costly/.libs/wrapping.so", "in", "-o", "out"]
SHELL = 'd=$(mktemp -d) && cd "$d" && echo $0 >fort.7 && mv fort.7 "$OLDPWD/$0" && rmdir "$d"'
ROWS = {
    "a plain task": TRIREME,
    "with `.new_process`": [*TRIREME, "-p", "forks"],
    "with `trm_enter_dir` and one small kept file": [*TRIREME, "-p", "keeps"],
    "with both": [*TRIREME, "-p", "forks", "-p", "keeps"],
    "`xargs`, a process for each record": ["xargs", "-a", "in", "-P", "2", "-n", "1", "true"],
    "`xargs`, a directory and a file too, without a sync":
        ["xargs", "-a", "in", "-P", "2", "-n", "1", "sh", "-c", SHELL],
}


def cpu_seconds():
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def ms_per_task(command):
    with tempfile.TemporaryDirectory() as name:
        place = Path(name)
        records = "".join(f"{number}\n" for number in range(TASKS))
        (place / "in").write_text(records)
        began = cpu_seconds()
        subprocess.run(command, cwd=place, check=True)
        took = cpu_seconds() - began
        if "run" in command:
            assert (place / "out/part-00000").read_text() == records
        if "keeps" in command:
            assert sum(path.read_text() == path.name for path in (place / "out/_files").iterdir()) == TASKS
        return 1000 * took / TASKS


def main():
    times = {title: [] for title in ROWS}
    for _ in range(RUNS):
        for title, command in ROWS.items():
            times[title].append(ms_per_task(command))
    print("| | CPU time per task | range |\n| --- | --- | --- |")
    for title, ms in times.items():
        print(f"| {title} | {statistics.median(ms):.2f} ms | {min(ms):.2f} to {max(ms):.2f} |")


if __name__ == "__main__":
    main()
