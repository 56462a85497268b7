"""The section `campaign` of bench.sh: what stored results save.

    bench_campaign.py BUILD
"""
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path

BUILD = Path(sys.argv[1])
PLAIN = [BUILD / "trireme", "run", "-q", BUILD / "tests/bench/costly/.libs/campaign_screen.so", "in"]
REUSE = [*PLAIN, "--reuse", "kept", "-o", "out"]
SLEEPING = ["--bind", "none", "--executors", "8"]


def write_list(place, records):
    (place / "in").write_text("".join(f"{record}\n" for record in records))


def take_calls(place):
    calls = place / "calls"
    count = len(calls.read_text().split())
    calls.unlink()
    return count


def result(place, output):
    return b"".join(path.read_bytes() for path in sorted((place / output).glob("part-*")))


def assert_fresh(place):
    subprocess.run([*PLAIN, "-o", "fresh"], cwd=place, check=True)
    assert result(place, "out") == result(place, "fresh")


def after_a_fix(place):
    job = [*REUSE, *SLEEPING, "-p", "ms=50"]
    write_list(place, [*range(90), "bad", *range(91, 100)])
    assert subprocess.run([*job, "-p", "has_bug"], cwd=place, stderr=subprocess.DEVNULL).returncode == 1
    needed = 100 - take_calls(place)
    subprocess.run([*job, "--adopt"], cwd=place, check=True)
    subprocess.run(job, cwd=place, check=True)
    yield "tasks computed after a bug at record 91 of 100 is mended", f"{take_calls(place)}, for {needed} needed"
    assert_fresh(place)


def after_a_correction(place):
    job = [*REUSE, *SLEEPING, "-p", "ms=50"]
    for third in "wrong", "corrected":
        write_list(place, [1, 2, third, *range(4, 21)])
        subprocess.run(job, cwd=place, check=True)
        calls = take_calls(place)
    yield "tasks computed after one record of 20 is corrected", f"{calls}, for 1 needed"
    assert_fresh(place)


def leader_peak_mb(place, job):
    peak = 0
    while job.poll() is None:
        try:
            pid = json.loads((place / "out/.trireme/status.json").read_text())["leader_pid"]
            peak = int(Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0])
        except (OSError, IndexError, ValueError):
            pass
        time.sleep(0.1)
    assert job.returncode == 0
    return peak * 1024 / 1e6


def a_million(place):
    tasks = 1000000
    write_list(place, range(tasks))
    job = [*REUSE, "--same-process"]
    subprocess.run(job, cwd=place, check=True)
    before = result(place, "out")
    write_list(place, range(tasks + 1))
    began = time.monotonic()
    peak = leader_peak_mb(place, subprocess.Popen(job, cwd=place))
    took = time.monotonic() - began
    after = result(place, "out")
    assert after.startswith(before) and after.count(b"\n") == tasks + 1
    yield "a million stored records and one new one", f"{took:.0f} s; the leader has {peak:.0f} MB"
    began = time.monotonic()
    listed = subprocess.run([PLAIN[0], "cases", "out"], cwd=place, check=True, capture_output=True).stdout
    took = time.monotonic() - began
    assert listed.count(b"\ndone") == tasks + 1
    yield "`trireme cases` on those", f"{took:.1f} s"


def start_with_model(place, records, *options):
    write_list(place, records)
    kernel = BUILD / "tests/bench/costly/.libs/model_screen.so"
    job = [*PLAIN[:3], kernel, "in", "--bind", "none", "--executors", "16", "--unwatched=go", "-o", "out"]
    return subprocess.Popen([*job, *options], cwd=place, stderr=subprocess.DEVNULL)


def memory_kib(pid):
    """Of the process and its descendants. Pss divides a shared page among its users."""
    children = " ".join(path.read_text() for path in Path(f"/proc/{pid}/task").glob("*/children"))
    rollup = Path(f"/proc/{pid}/smaps_rollup").read_text()
    tables = Path(f"/proc/{pid}/status").read_text().split("VmPTE:")[1]
    own = int(rollup.split("Pss:")[1].split()[0]) + int(tables.split()[0])
    return own + sum(memory_kib(child) for child in children.split())


def a_model(place):
    names = [f"case-{number}" for number in range(16)]
    job = start_with_model(place, names)
    while job.poll() is None and not all((place / name).exists() for name in names):
        time.sleep(0.1)
    gigabytes = memory_kib(job.pid) * 1024 / 1e9
    (place / "go").touch()
    assert job.wait() == 0 and gigabytes > 1
    yield "memory of all processes, with 16 executors and a model of 1 GB", f"{gigabytes:.2f} GB"


def a_lone_crash(place):
    (place / "go").touch()
    began = time.monotonic()
    assert start_with_model(place, ["one", "crash", "two"], "-p", "model_bytes=1").wait() == 1
    yield "a job of three short cases, of which one crashes in all its attempts", f"{time.monotonic() - began:.1f} s"


def appended_lists(place):
    jobs = []
    for count in 73, 74, 75:
        with open(place / "in", "a") as records:
            records.writelines(f"{record}\n" for record in range(count - 1 if jobs else 0, count))
        jobs.append(subprocess.Popen([*REUSE, "--bind", "none", "--executors", "4", "-p", "ms=2000"],
                                     cwd=place, stderr=subprocess.DEVNULL))
        time.sleep(2)
    assert [job.wait() for job in jobs][-1] == 0
    yield "tasks computed by three launches, with a record appended before each", f"{take_calls(place)}, for 75 needed"
    assert_fresh(place)


def three_allocations(place):
    """Efficiency is the needed work over the time that the executors were held."""
    tasks, apart = 2000, 10
    write_list(place, range(tasks))
    script = 'sleep $0; began=$(date +%s.%N); "$@" && echo $began $(date +%s.%N)'
    jobs = [subprocess.Popen(["sh", "-c", script, str(apart * number), *REUSE, *SLEEPING, "-p", "ms=1000"],
                             cwd=place, stdout=subprocess.PIPE, text=True) for number in range(3)]
    spans = [[float(word) for word in job.communicate()[0].split()] for job in jobs]
    held = sum(int(SLEEPING[-1]) * (ended - began) for began, ended in spans)
    twice = take_calls(place) - tasks
    yield (f"three launches of 8 executors, {apart} s apart, on 2,000 records of a second",
           f"{tasks / held:.0%} efficient; {twice} tasks computed twice")
    assert_fresh(place)


def main():
    print("| | |\n| --- | --- |")
    for measure in after_a_fix, after_a_correction, a_million, three_allocations, appended_lists, a_model, a_lone_crash:
        with tempfile.TemporaryDirectory() as name:
            for title, figure in measure(Path(name)):
                print(f"| {title} | {figure} |", flush=True)


if __name__ == "__main__":
    main()
