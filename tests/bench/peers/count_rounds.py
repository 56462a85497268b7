"""The section `rounds` of bench.sh: what a round waits for, keeps and sends. Each job runs once.

BENCH_WORKLOADS   some of waits,memory,scratch,hosts,long [all]

A round is the difference between a long and a short job, divided by the extra rounds. Calls in a row are the time that
a delay of each call adds, divided by that delay.
"""
import os
import shutil
from pathlib import Path
from shlex import quote

from compare import WORK, chosen, say, table
from compare_mpi import EXAMPLE, MPI, input_path, number, run, slowed
from workloads import BUILD, INPUTS, MAKE, setting

TRIREME = f"{quote(str(BUILD / 'trireme'))} run -q -o out --scratch tmp --bind none --speculate off"
LOOP = quote(str(MPI / ".libs/model_loop.so"))
LARGE_MODEL = f"{LOOP} -p width=125000"
ON_CLUSTER = quote(str(Path(__file__).resolve().parents[2] / "support/on_cluster.sh"))
INPUTS.update({"16mb-points": f"{MAKE} points 250000", "few-records": f"{MAKE} records 4000000"})


def per_round(measure, job, short, long):
    return (measure(f"{job} -p rounds={long}") - measure(f"{job} -p rounds={short}")) / (long - short)


def counted(job):
    return run(f"{TRIREME} {job}", True, 0)


def in_a_row(job, name_ms, sync_ms):
    slow, fast = (run(slowed(f"{TRIREME} --election-timeout 5s {job}", name_ms * times, sync_ms * times), False, 0)
                  for times in (2, 1))
    return 1e3 * (slow["wall"] - fast["wall"]) / sync_ms


def waits():
    points = input_path("few-points")
    loop = f"-n 3 --executors 1 {EXAMPLE} {points}"
    yield "shared-file calls in a row in a round", abs(per_round(lambda job: in_a_row(job, 20, 20), loop, 5, 205))
    for title, pattern in ("an empty result", "none"), ("a result", "1"):
        yield f"syncs in a row in a tiny job with {title}", in_a_row(f"grep -p pattern={pattern} {points}", 0, 200)


def peak_kib(job, rank=None):
    """Of the largest process, or of that rank's own."""
    run(f"{quote(str(BUILD / 'tests/bench/peak_memory'))} peaks {TRIREME} {job}", False, 0)
    rows = map(str.split, (WORK / "peaks").read_text().splitlines())
    return max(int(row[3]) for row in rows if not rank or (row[2] == rank and row[6].endswith("trireme")))


def memory():
    yield ("KiB that a round adds to a driver with a model of 1 MB",
           per_round(peak_kib, f"--executors 1 --tasks 1 {LARGE_MODEL}", 50, 350))
    yield ("KiB that a round of 12,800 tasks adds to a voter whose log is full",
           per_round(lambda job: peak_kib(job, "1"), f"-n 3 --executors 1 --tasks 12800 {LOOP} -p adders=1", 100, 200))


def scratch():
    fold = f"--compress none --executors 1 --memory 1G --tasks 1 {quote(str(MPI / '.libs/large_fold.so'))}"
    yield "MB of scratch for 60 million pairs with 2.5 million keys, in 1 GB", counted(fold)["scratch written"] / 1e6
    loop = f"--executors 1 --memory 64M {EXAMPLE} {input_path('16mb-points')}"
    yield ("MB of 16 MB of text that a round reads again, in 64 MB",
           per_round(lambda job: counted(job)["input bytes"], loop, 10, 15) / 1e6)


def sends(ranks, job):
    """On two hosts with so many ranks each. Returns the sender, receiver and size of each message."""
    script = (f'{setting("MPIRUN", "mpirun")} --bind-to none -n {2 * ranks} --host '
              '"$(echo "$CLUSTER_HOSTS" | cut -d , -f 1,2)" env TRIREME_KERNEL_DIR="$TRIREME_KERNEL_DIR" '
              f'LD_PRELOAD={quote(str(MPI / ".libs/count_sends.so"))} {TRIREME} --election-timeout 5s {job}')
    run(f"builddir={quote(str(BUILD))} TMPDIR=/tmp CLUSTER_FROM=1 CLUSTER_SLOTS={ranks} "
        f"{ON_CLUSTER} sh -c {quote(script)}", False, 0)
    return [tuple(map(int, line.split())) for line in (WORK / "sends").read_text().splitlines()]


def hosts():
    if os.geteuid():
        say("  skipped: only root can make hosts")
        return
    sort = sends(16, f"--tasks 96 terasort {input_path('few-records')}")
    yield "connected pairs in a sort on 2 hosts of 16 ranks", len({sent[:2] for sent in sort})
    loop = f"--executors 8 --compress none --tasks 16 {LARGE_MODEL}"
    yield ("MB sent to add 16 arrays of 1 MB on 2 hosts",
           per_round(lambda job: sum(sent[2] for sent in sends(1, job)), loop, 5, 25) / 1e6)


def long():
    run(f"{TRIREME} -n 2 --executors 1 --tasks 2 {LOOP} -p rounds=100001", False, 0)
    clock = [float(line) for line in (WORK / "times").read_text().split()]
    times = [end - begin for begin, end in zip(clock, clock[1:])]
    yield "ms of a small round: the first thousand of 100,000", times[0]
    yield "the last thousand over the first", times[99] / times[0]
    yield "the last ten thousand over the first", sum(times[90:100]) / sum(times[:10])


def main():
    workloads = {one.__name__: one for one in (waits, memory, scratch, hosts, long)}
    rows = []
    for name in chosen("BENCH_WORKLOADS") or workloads:
        say(f"  {name}")
        rows += [[title, number(value)] for title, value in workloads[name]()]
    shutil.rmtree(WORK, ignore_errors=True)
    table(["", "measured"], rows)


if __name__ == "__main__":
    main()
