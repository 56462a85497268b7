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
    for measure in after_a_fix, after_a_correction, a_million, three_allocations:
        with tempfile.TemporaryDirectory() as name:
            for title, figure in measure(Path(name)):
                print(f"| {title} | {figure} |", flush=True)


if __name__ == "__main__":
    main()
