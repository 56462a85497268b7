"""The section `mpi` of bench.sh: Trireme beside plain MPI programs (tests/bench/mpi), and with many executors.

BENCH_WORKLOADS   some of those in WORKLOADS below, with commas [all]
BENCH_BASELINE    another build's trireme, which then runs too
BENCH_RUNS        [5]

In a turn, each contender runs once, and another one goes first. A ratio is the median of the turns' own ratios.
A round's time is a median within a long job, from its events. Its CPU time and calls are the difference between that
job and a short one of the same turn, divided by the extra rounds. Calls are counted in runs that are not timed.
Every result is compared with the others of its row; the exit status is 1 if one differs.
The rows on two hosts need two_hosts.sh around this script.
"""
import json
import math
import os
import shlex
import shutil
import struct
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median

import format_workloads
from compare import DATA, LIMIT, WORK, Failed, chosen, generate, paired_ratio, say, table
from workloads import BUILD, BUILT, INPUTS, MAKE, SIZE, baseline_command, python_with, setting

RUNS = int(setting("BENCH_RUNS", 5))
MPI = BUILD / "tests/bench/mpi"
MPIRUN, PLAIN_PROGRAM = setting("MPIRUN", "mpirun"), shlex.quote(str(MPI / "plain"))
PLAIN = f"{MPIRUN} -n 2 {PLAIN_PROGRAM}"
# Open MPI would otherwise spend its start on looking for networks.
ONE_HOST = "OMPI_MCA_pml=ob1 OMPI_MCA_btl=self,vader"
KMEANS = "kmeans -p columns=8 -p precision=-1"
EXAMPLE = "logistic -p precision=-1"  # it takes any width, unlike the plain program
LOGISTIC = shlex.quote(str(MPI / ".libs/logistic_rows.so"))
PAIRS = shlex.quote(str(MPI / ".libs/logistic_pairs.so"))
COUNT_CALLS = str(MPI / ".libs/count_calls.so")
FEW_TASKS = "--tasks 16 --partitions 16"
SHORT_ROUNDS = 4  # caches are full by then
TIMED_TOGETHER = 8  # rounds, because events have whole milliseconds
COUNTERS = [f"{place} {call}" for place in ("shared", "scratch", "input")
            for call in ("opens", "creates", "syncs", "bytes", "written")]  # as in count_calls.c
INPUTS.update({
    "points": f"{MAKE} points {SIZE // 250}",
    "10x-points": f"{MAKE} points {SIZE // 25}",
    "few-points": f"{MAKE} points 4000",
    "mpi-records": f"{MAKE} records {SIZE * 4 // 5}",
    "mpi-text": f"{MAKE} text {SIZE * 11 // 20}",
    "10x-records": f"{MAKE} records {SIZE * 8}",
    "10x-text": f"{MAKE} text {SIZE * 11 // 2}",
    "few-keys": (f"awk -v rows={SIZE // 25} 'BEGIN {{ srand(1); while (rows--) "
                 r"""printf "id%010d\t%d\t%d\n", rand() * 5e4, rand() * 5, rand() * 1000 }'"""),
    "few-customers": f"{MAKE} customers {SIZE // 1000}",
    "wide-sales.parquet": (f"{MAKE} sales {2 * SIZE} | {format_workloads.python('pyarrow', 'make_formats.py')} "
                           "parquet , id:int64 name:string cents:int64 day:date32 town:string")})


class Skipped(Exception):
    pass


# ---- Measuring ------------------------------------------------------------------------------------------

def input_path(name):
    generate(name)
    return f"../{name}"


def result(check):
    parts = sorted((WORK / "out").glob("part-*"))
    if not any(part.stat().st_size for part in parts):
        raise Failed("a result is empty")
    if check == "distinct":  # each part repeats the header
        return b"\n".join(sorted({line for part in parts for line in part.read_bytes().splitlines()}))
    if check != "numbers":
        return subprocess.check_output([BUILT / "digest", check, *parts])
    rows = [line.split() for part in parts for line in part.read_text().splitlines()]
    if len(rows[0]) > 1:  # numbered centres, in any order
        rows.sort()
    return [float(cell) for row in rows for cell in row]


def is_same(one, other):
    if isinstance(one, bytes):
        return one == other
    return len(one) == len(other) and all(math.isclose(a, b, rel_tol=1e-5) for a, b in zip(one, other))


def round_seconds():
    """Of the loop that has just run; 0 if there was none, or only a short one."""
    plain, events = WORK / "rounds", WORK / "out/.trireme/events.jsonl"
    ends = []
    if plain.exists():
        ends = [float(line) for line in plain.read_text().split()]
    elif events.exists():
        lines = (line for line in events.read_text().splitlines() if '"stage":"driver"' in line)
        ends = [event["from"] / 1e3 for event in map(json.loads, lines) if event["event"] == "task"]
    ends = ends[SHORT_ROUNDS:-1:TIMED_TOGETHER]
    return median(b - a for a, b in zip(ends, ends[1:])) / TIMED_TOGETHER if ends[1:] else 0


def run(command, counts, warm_mib, output=None):
    shutil.rmtree(WORK, ignore_errors=True)
    (WORK / "tmp").mkdir(parents=True)
    if output:
        shutil.rmtree(output, ignore_errors=True)
        (WORK / "out").symlink_to(output)
        output.mkdir()
        command = command.replace(" -o out ", f" -o {output} ")  # Trireme refuses a link
    counters = WORK / "counters"
    counters.write_bytes(bytes(8 * len(COUNTERS)))
    environment = dict(os.environ, TMPDIR=WORK / "tmp", COUNT_FILE=counters, COUNT_SHARED=WORK / "out",
                       COUNT_SCRATCH=WORK / "tmp", COUNT_INPUT=DATA)
    if counts:
        environment.update(LD_PRELOAD=COUNT_CALLS)
    os.sync()
    done = subprocess.run(["timeout", str(LIMIT), BUILT / "measure", "report", str(warm_mib), "sh", "-c", command],
                          cwd=WORK, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode:
        say(done.stderr[-2000:])
        raise Failed(f"exit status {done.returncode} of {command}")
    wall, cpu, _ = map(float, (WORK / "report").read_text().split())
    return dict(zip(COUNTERS, struct.unpack(f"{len(COUNTERS)}Q", counters.read_bytes())), wall=wall, cpu=cpu,
                round=round_seconds())


def race(commands, check, counts=False, turns=RUNS, warm_mib=3 * SIZE >> 20, output=None, alike=lambda name: None):
    """Returns each named command's figures, by turn. Those with the same `alike` must have the same result."""
    runs, right, names = {name: [] for name in commands}, {}, list(commands)
    for turn in range(1 if counts else turns):
        first = turn % len(names)
        for name in names[first:] + names[:first]:
            runs[name].append(run(commands[name], counts, warm_mib, output))
            found = result(check)
            if not is_same(right.setdefault(alike(name), found), found):
                raise Failed(f"the result of {name} differs from that of another contender")
    return runs


def race_rounds(commands, rounds, **how):
    """The same for one round, and for the short job. Each command ends where the number of rounds belongs."""
    counts = SHORT_ROUNDS, SHORT_ROUNDS + rounds
    runs = race({(name, count): f"{command}{count}" for count in counts for name, command in commands.items()},
                "numbers", warm_mib=0, alike=lambda name: name[1], **how)
    short, long = ({name: runs[name, count] for name in commands} for count in counts)
    return {name: [{**{key: (b[key] - a[key]) / rounds for key in b}, "round": b["round"], "whole": b["wall"]}
                   for a, b in zip(short[name], long[name])] for name in commands}, short


def slowed(command, name_ms, sync_ms):
    """The command on a slow shared file system."""
    return f"LD_PRELOAD={shlex.quote(COUNT_CALLS)} COUNT_NAME_US={name_ms}000 COUNT_SYNC_US={sync_ms}000 {command}"


def builds(job, executors=None, baseline=True):
    """The commands of this build and the baseline: on two ranks, or on one with `executors`."""
    layout = "-n 2 --executors 1"
    if executors:
        layout = f"--executors {executors} --memory {executors}G --bind none --speculate off"
    programs = {"Trireme": shlex.quote(str(BUILD / "trireme"))}
    if baseline and setting("BENCH_BASELINE", ""):
        programs["baseline"] = baseline_command()
    return {name: f"{program} run -q -o out --scratch tmp {layout} {job}" for name, program in programs.items()}


# ---- Workloads: each yields rows of a measure and its values by contender -------------------------------

def column(figures, key, factor=1):
    return {name: [turn[key] * factor for turn in own] for name, own in figures.items()}


def loop(job, plain_job, points, rounds, delay_ms=0):
    path = input_path(points)
    commands = builds(f"{job} {path} -p rounds=")
    if delay_ms:
        commands = {name: slowed(command, delay_ms, delay_ms) for name, command in commands.items()}
    figures, short = race_rounds({"MPI": f"{ONE_HOST} {PLAIN} {plain_job} {path} ", **commands}, rounds)
    if points == "few-points":
        del figures["MPI"]  # its rounds are lost in the noise of its start
    yield "ms per round", column(figures, "round", 1e3)
    yield "CPU ms per round", column(figures, "cpu", 1e3)
    if "MPI" in figures and not delay_ms:
        yield f"ms for a job of {SHORT_ROUNDS} rounds", column(short, "wall", 1e3)
        yield f"ms for a job of {SHORT_ROUNDS + rounds} rounds", column(figures, "whole", 1e3)


def times(figures, name):
    yield "ms", column(figures, "wall", 1e3)
    yield "CPU s per GB", column(figures, "cpu", 1e9 / (DATA / name).stat().st_size)


def one_pass(job, plain_job, name, check, **how):
    path = input_path(name)
    warm_mib = 4 * (DATA / name).stat().st_size >> 20  # the plain sort needs over three times its input
    commands = {"MPI": f"{ONE_HOST} {PLAIN} {plain_job} {path}", **builds(f"{job} {path}")}
    return times(race(commands, check, warm_mib=warm_mib, **how), name)


def sort_into_memory():
    with tempfile.TemporaryDirectory(dir="/dev/shm") as place:
        return one_pass("terasort", "sort", "mpi-records", "ordered", output=Path(place) / "out")


def sort_on_two_hosts(name, options=""):
    on_first, hosts = setting("BENCH_ON_FIRST", ""), setting("BENCH_HOSTS", "")
    if not hosts:
        raise Skipped("root, ip and Open MPI 4, to make two hosts")
    path, place = input_path(name), f"--host {hosts}"
    own = builds(f"{place} --bind none {options} terasort {path}")
    commands = {"MPI": f"{on_first} {MPIRUN} -n 2 {place} --bind-to none {PLAIN_PROGRAM} sort {path}",
                **{build: f"{on_first} sh -c {shlex.quote(command)}" for build, command in own.items()}}
    return times(race(commands, "ordered", warm_mib=4 * (DATA / name).stat().st_size >> 20), name)


def wide_kmeans():
    job = f"{KMEANS} {input_path('few-points')} -p rounds="
    for executors in 2, 32, 128:
        figures, _ = race_rounds(builds(job, executors), 4, counts=True)
        for key in "shared opens", "shared creates", "shared syncs", "scratch opens":
            yield f"{key} per round, {executors} executors", column(figures, key)
    yield "CPU ms per round, 128 executors", column(race_rounds(builds(job, 128), 12, turns=1)[0], "cpu", 1e3)


def growth(title, key, factor, job, wide, check, counts=False, baseline=True):
    commands = {(name, executors): command for executors in (2, wide)
                for name, command in builds(job, executors, baseline).items()}
    values = column(race(commands, check, counts), key, factor)
    for executors in 2, wide:
        yield f"{title}, {executors} executors", {name: values[name, executors] for name, _ in values}
    yield f"{title}, {wide} over 2", {
        name: [many / two for many, two in zip(values[name, wide], values[name, 2])] for name, _ in values}


def wide_cpu(job, name, check):
    job = f"{job} {input_path(name)}"
    yield from growth("CPU ms", "cpu", 1e3, job, 128, check)
    figures = race(builds(f"{FEW_TASKS} {job}", 128), check)
    yield f"CPU ms, 128 executors with `{FEW_TASKS}`", column(figures, "cpu", 1e3)


def wide_join():
    job = f"join -p unsorted left={input_path('orders')} right={input_path('few-customers')}"
    return growth("MB read", "input bytes", 1e-6, job, 128, "ordered", counts=True)


def wide_parquet():
    if not python_with("pyarrow"):
        raise Skipped("pyarrow")
    job = f"group -p by=town -p sum=cents {input_path('wide-sales.parquet')}"
    (WORK / "tmp").mkdir(parents=True)
    lacking = [name for name, command in builds(f"{job} --overwrite", 2).items()
               if b"built without" in subprocess.run(command, shell=True, cwd=WORK, capture_output=True).stderr]
    if "Trireme" in lacking:
        raise Skipped("a build with Parquet")
    return growth("CPU ms", "cpu", 1e3, job, 32, "distinct", baseline=not lacking)


WORKLOADS = {
    "kmeans": lambda: loop(KMEANS, "kmeans", "points", 40),
    "logistic-pairs": lambda: loop(PAIRS, "logistic", "points", 80),
    "logistic": lambda: loop(LOGISTIC, "logistic", "points", 150),
    "logistic-10x": lambda: loop(LOGISTIC, "logistic", "10x-points", 36),
    "logistic-example": lambda: loop(EXAMPLE, "logistic", "points", 150),
    "logistic-5ms": lambda: loop(LOGISTIC, "logistic", "points", 150, delay_ms=5),
    "empty-round": lambda: loop(PAIRS, "logistic", "few-points", 200),
    "sort": lambda: one_pass("terasort", "sort", "mpi-records", "ordered"),
    "sort-10x": lambda: one_pass("terasort", "sort", "10x-records", "ordered"),
    "sort-memory": sort_into_memory,
    "sort-hosts": lambda: sort_on_two_hosts("mpi-records"),
    "sort-hosts-10x": lambda: sort_on_two_hosts("10x-records"),
    "sort-hosts-1g": lambda: sort_on_two_hosts("10x-records", "--memory 1G"),
    "wordcount": lambda: one_pass("wordcount", "wordcount", "mpi-text", "set"),
    "wordcount-10x": lambda: one_pass("wordcount", "wordcount", "10x-text", "set"),
    "tiny": lambda: one_pass("wordcount", "wordcount", "tiny", "set", turns=5 * RUNS),
    "wide-sort": lambda: wide_cpu("terasort", "mpi-records", "ordered"),
    "wide-words": lambda: wide_cpu("wordcount", "mpi-text", "set"),
    "wide-group": lambda: wide_cpu("group -p by=1 -p sum=2 -p mean=3", "few-keys", "set"),
    "wide-kmeans": wide_kmeans, "wide-join": wide_join, "wide-parquet": wide_parquet}


# ---- The table ------------------------------------------------------------------------------------------

def number(value):
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def beside(values, other):
    if not all(values.get(other, [0])):
        return ["", ""]
    return [number(median(values[other])), paired_ratio(values["Trireme"], values[other])]


def main():
    if set(chosen("BENCH_WORKLOADS")) - set(WORKLOADS):
        sys.exit("BENCH_WORKLOADS takes some of: " + ",".join(WORKLOADS))
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    rows, skipped, problems = [], [], []
    for name in chosen("BENCH_WORKLOADS") or WORKLOADS:
        say(f"  {name}")
        try:
            rows += [[name, title, number(median(values["Trireme"])), *beside(values, "MPI"),
                      *beside(values, "baseline")] for title, values in WORKLOADS[name]()]
        except Skipped as need:
            skipped.append(f"{name} is skipped: it needs {need}")
        except Failed as why:
            problems.append(f"{name} failed: {why}")
        finally:
            shutil.rmtree(WORK, ignore_errors=True)
    head = ["workload", "measure", "Trireme", "plain MPI", "ratio"]
    if setting("BENCH_BASELINE", ""):
        head += ["baseline", "ratio"]
    table(head, [row[:len(head)] for row in rows])
    for note in [f"times are medians of {RUNS} runs, but single runs in wide-kmeans", *skipped, *problems]:
        print("- " + note)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
