"""The fault matrix: a job that suffers a fault must leave the same bytes as an undisturbed run. Run it by matrix.sh.

    matrix.sh                    a sample of the cells; with TRM_TEST_FULL, all
    matrix.sh PATTERN…           the cells JOB/FAULT/REPLICAS that match, such as 'pagerank/*host-lost/2'
    matrix.sh --list [PATTERN…]  only names them

TRM_TEST_SEED chooses the sample, and each cell's command, ranks per host, moment and victim. MATRIX_KEEP names an
existing directory that gets the files of failed cells. MATRIX_AT_ONCE jobs run at a time.
"""
import fnmatch
import functools
import hashlib
import json
import os
import random
import re
import shlex
import shutil
import sys
import tempfile
from collections import Counter, namedtuple
from concurrent.futures import ThreadPoolExecutor

from cluster_launch import HOSTS, EndedEarly, Failure
from matrix_faults import FAULTS, GATE_LIBRARY, Trial
from matrix_jobs import SCRIPTED, SOURCE, WORK, Unavailable, all_jobs, commands_of, loops, page_of, run_script

SEED = os.environ.get("TRM_TEST_SEED") or os.environ.get("TRM_SAMPLE_SEED", "1")
AT_ONCE = int(os.environ.get("MATRIX_AT_ONCE", 2))
REPLICAS = ("1", "2")
MESSAGE_LINES = 20
PRINTED_BYTES = 1000
VARYING_COUNTERS = ("shuffle_", "run_bytes_", "merge_", "spills")  # these depend on where tasks ran
# This loop carries its state from round to round on all hosts, so losing one in a late round hurts it most.
ALWAYS = ("pagerank", "host-lost", "1")

Cell = namedtuple("Cell", "job fault replicas")


def choose_cells(patterns):
    cells = [Cell(job, fault, replicas) for job in all_jobs() for fault in FAULTS for replicas in REPLICAS]
    cells = [cell for cell in cells if cell.job != "queue" or cell.replicas == "1"]  # serve has no data to copy
    if patterns:
        return [cell for cell in cells if any(fnmatch.fnmatch("/".join(cell), pattern) for pattern in patterns)]
    if os.environ.get("TRM_TEST_FULL"):
        return cells
    draw = random.Random(SEED)
    cells.remove(ALWAYS)
    groups = [[cell for cell in cells if cell.fault == fault and cell.job not in SCRIPTED] for fault in FAULTS]
    groups += [[cell for cell in cells if cell.job == job] for job in SCRIPTED]
    return [Cell(*ALWAYS)] + [draw.choice(group) for group in groups]


def prints_result(arguments):
    """Returns whether standard output is the result. Otherwise it is mpirun's, which may comment on a fault."""
    if "-o" in arguments:
        return arguments[arguments.index("-o") + 1] == "-"
    return arguments[0] != "serve"


def result_of(trial):
    """Returns a digest of a printed result, of each visible file, and of each counter."""
    files = trial.place / "files"
    contents = {}
    if prints_result(trial.arguments):
        contents["standard output"] = (trial.place / "stdout").read_bytes()
    if trial.place.name in SCRIPTED:
        contents["results"] = run_script(SCRIPTED[trial.place.name].show, files)
    for path in files.rglob("*"):
        name = path.relative_to(files)
        if path.is_dir() or any(part.startswith(".") for part in name.parts):
            continue
        if path.name == "_SUCCESS":
            for counter, value in json.loads(path.read_text())["counters"].items():
                if not counter.startswith(VARYING_COUNTERS):
                    contents[f"{counter} in {name}"] = str(value).encode()
        else:
            contents[str(name)] = path.read_bytes()
    return {name: hashlib.sha256(content).digest() for name, content in contents.items()}


def run_trial(job, command, ranks, play):
    """Returns play(trial) for a fresh copy of the command's files. Adds the job's messages to a failure."""
    place = WORK / job  # the same in every trial, because a result may contain paths
    shutil.copytree(command.files, place / "files")
    try:
        value = play(Trial(place, command.arguments, ranks, job in loops()))
        if re.search(rb"Trireme's .* crashed on ", (place / "stderr").read_bytes()):
            raise Failure("a process of Trireme crashed")
        return value
    except EndedEarly:
        raise
    except Failure as failure:
        lines = [str(failure), f"{ranks} ranks: trireme {shlex.join(command.arguments)}"]
        lines += (place / "stderr").read_text(errors="replace").splitlines()[-MESSAGE_LINES:]
        printed = (place / "stdout").read_bytes()
        if printed:
            lines.append(f"its standard output ends with {printed[-PRINTED_BYTES:]!r}")
        if os.environ.get("MATRIX_KEEP"):
            kept = tempfile.mkdtemp(dir=os.environ["MATRIX_KEEP"], prefix=f"{job}-")
            shutil.copytree(place, kept, dirs_exist_ok=True)
            lines.append(f"kept in {kept}")
        raise Failure("\n    ".join(lines)) from None
    finally:
        shutil.rmtree(place)


@functools.lru_cache(maxsize=None)
def undisturbed(job, command, ranks):
    """Returns the result, and the number of steps."""
    def play(trial):
        (trial.place / "stdout").touch()
        before = result_of(trial)
        trial.finish_in_new_allocation()
        result = result_of(trial)
        if result == before:
            raise Failure("the undisturbed run has no result to compare")
        if not trial.steps():
            raise Failure("the task gate saw no task")
        return result, len(trial.steps())

    return run_trial(job, command, ranks, play)


def play_cell(cell):
    """Returns a description of the moment."""
    draw = random.Random("/".join([SEED, *cell]))
    command = draw.choice(commands_of(cell.job))
    ranks = draw.choice([HOSTS, 2 * HOSTS])
    wanted, steps = undisturbed(cell.job, command, ranks)
    moment = int(draw.random() * steps)
    if cell == ALWAYS:
        moment = steps // 2 + moment // 3
    if cell.replicas != "1":
        verb, *rest = command.arguments
        command = command._replace(arguments=(verb, "--replicas", cell.replicas, *rest))

    def play(trial):
        FAULTS[cell.fault](trial, moment, draw)
        different = sorted({name for name, _ in result_of(trial).items() ^ wanted.items()})
        if different:
            raise Failure(f"not the undisturbed result: {', '.join(different)}")
        return (trial.place / "stderr").read_bytes().count(b"relaunching")

    # The number of steps varies a little, and a job near its end may outrun a stop. A miss never counts as a pass.
    while True:
        try:
            relaunches = run_trial(cell.job, command, ranks, play)
            return f"{ranks} ranks, after step {moment} of {steps}, {relaunches} relaunches"
        except EndedEarly:
            if moment == 0:
                raise
            moment //= 2


def report_cell(cell):
    name = "/".join(cell)
    try:
        outcome, text = "ok", play_cell(cell)
    except Unavailable as why:
        outcome, text = "skipped", why
    except Failure as why:
        source = shlex.quote(os.path.relpath(SOURCE))
        replay = f"TRM_TEST_SEED={SEED} srcdir={source} {source}/tests/cluster/matrix.sh {name}"
        outcome, text = "FAILED", f"{why}\n    replay: {replay}"
    print(f"{outcome}: {name}: {text}\n", end="", flush=True)
    return outcome


def report_job(job, cells):
    """A job that could not join the matrix fails even if the sample leaves it out."""
    try:
        if job not in SCRIPTED:
            page_of(job)
    except Failure as why:
        print(f"FAILED: {why}", flush=True)
        return Counter(FAILED=1)
    return Counter(report_cell(cell) for cell in cells if cell.job == job)


def main(arguments):
    cells = choose_cells([argument for argument in arguments if argument != "--list"])
    if not cells:
        return f"no cell matches\n\n{__doc__}"
    if "--list" in arguments:
        print("\n".join("/".join(cell) for cell in cells))
        return 0
    if not GATE_LIBRARY.exists():
        return f"{GATE_LIBRARY} is missing: make tests/cluster/task_gate.la"
    print(f"seed {SEED}, {len(cells)} cells", flush=True)
    with ThreadPoolExecutor(AT_ONCE) as pool:
        outcomes = sum(pool.map(lambda job: report_job(job, cells), all_jobs()), Counter())
    print(f"matrix: {outcomes['ok']} passed, {outcomes['FAILED']} failed, {outcomes['skipped']} skipped")
    return int(outcomes["FAILED"] > 0)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
