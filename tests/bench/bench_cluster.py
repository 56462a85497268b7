"""What failures cost on the cluster profile (tests/support/on_cluster.sh): the section `cluster` of bench.sh.

    bench_cluster.py BYTES RUNS

    BENCH_LOSSES   loops that lose a host, every second one the leader's; 100
    BENCH_ROWS     measurements, with commas: losses,stops,checkpoints,waves,link; all
    BENCH_SEED     chooses rounds and victims; 1

Options are the defaults unless a row names one. Every result is checked.
"""
import contextlib
import hashlib
import os
import random
import subprocess
import sys
import tempfile
import time
from collections import namedtuple
from pathlib import Path
from statistics import median

from cluster_launch import HOSTS, ON_CLUSTER, STOPPED, Failure, Launch, is_alive, whole_lines

BUILD = Path(os.environ["builddir"])
BYTES, RUNS = map(int, sys.argv[1:])
LOSSES = int(os.environ.get("BENCH_LOSSES", 100))
DRAW = random.Random(os.environ.get("BENCH_SEED", "1"))
KEYS = 8192  # with 100 us per record and eight executors, a round sleeps for 0.1 s
LAST_FAULT_ROUND = 20
SHORT_LOOP_ROUNDS = 25
LONG_LOOP_ROUNDS = 110  # more than fit into --time-left 30s, which stops 20 s early
WAVE_ROUNDS = 8
WAVE_RECORD_US = 400  # long enough that a round's fixed cost does not hide a second wave
PAGERANK_ROUNDS = 30
LINKS = BYTES // 50  # as in the comparison with DuckDB
LINK_MBIT = 2
MESSAGE_LINES = 10

Start = namedtuple("Start", "round task host seconds")
Loss = namedtuple("Loss", "of_leader round elsewhere_seconds exit_seconds")


def say(text):
    print(f"  {text}", file=sys.stderr, flush=True)


def row(what, measured):
    print(f"| {what} | {measured} |", flush=True)


def summary(values, digits=1):
    values = list(values)
    if not values:
        return "not measured"
    return f"{median(values):.{digits}f} ({min(values):.{digits}f}–{max(values):.{digits}f})"


@contextlib.contextmanager
def new_place():
    """A directory for the launches of one job. Adds the job's messages to a failure."""
    with tempfile.TemporaryDirectory() as directory:
        place = Path(directory)
        (place / "files").mkdir()
        try:
            yield place
        except Failure as failure:
            messages = (place / "stderr").read_text().splitlines()[-MESSAGE_LINES:]
            raise Failure("\n    ".join([str(failure), *messages])) from None


def result_in(place):
    return b"".join(part.read_bytes() for part in sorted(place.glob("files/out/part-*")))


class Loop:
    """A job of kernel_timed_loop.c."""

    def __init__(self, place, rounds):
        self.place = place
        self.rounds = rounds

    def launch(self, *options, ranks=HOSTS):
        (self.place / "starts").write_text("")
        return Launch(self.place, ["run", BUILD / "tests/bench/.libs/kernel_timed_loop.so", "--tasks", "8", *options,
                                   "-p", f"keys={KEYS}", "-p", f"rounds={self.rounds}",
                                   "-p", f"starts={self.place}/starts", f"--unwatched={self.place}/starts",
                                   "-o", "out"], ranks)

    def starts(self):
        """Of the latest launch."""
        lines = map(str.split, whole_lines((self.place / "starts").read_text()))
        return [Start(int(number), task, host, float(seconds)) for number, task, host, seconds in lines]

    def rounds_begun(self):
        return {start.round for start in self.starts()} - {0}

    def reach(self, launch, number):
        launch.wait_for(f"round {number}", lambda: number in self.rounds_begun())

    def finish(self, launch):
        launch.ends_with(0)
        wanted = [f"{(key + self.rounds) % KEYS}\t{key + self.rounds}" for key in range(KEYS)]
        if sorted(result_in(self.place).decode().splitlines()) != sorted(wanted):
            raise Failure("the loop has a wrong result")

    def round_seconds(self, first, last):
        began = {start.round: start.seconds for start in reversed(self.starts())}
        return median(began[number + 1] - began[number] for number in range(first, last))


def resumed_at(starts, host, struck):
    """When another host began a task that `host` had begun. If none had to, when the loop was two rounds on."""
    lost = {(start.round, start.task) for start in starts if start.host == host}
    last_round = max(number for number, _ in lost)
    later = [start for start in starts if start.seconds > struck and start.host != host]
    times = [start.seconds for start in later if (start.round, start.task) in lost or start.round > last_round + 1]
    if not times:
        raise Failure("the host was lost too late to disturb the loop")
    return min(times)


def lose_host(place, of_leader):
    loop = Loop(place, SHORT_LOOP_ROUNDS)
    with loop.launch() as launch:
        loop.reach(launch, DRAW.randint(1, LAST_FAULT_ROUND))
        victim, others = launch.roles()
        if not of_leader:
            victim = DRAW.choice(others)
        reached = max(loop.rounds_begun())
        struck = time.time()
        launch.lose_host_of(victim)
        launch.wait_for("the command's exit", lambda: not is_alive(launch.pid()))
        exited = time.time()
        loop.finish(launch)
    ended = (place / "files/out/_SUCCESS").stat().st_mtime
    return Loss(of_leader, reached, resumed_at(loop.starts(), victim["host"], struck) - struck, exited - ended)


def losses():
    survived = []
    for trial in range(LOSSES):
        try:
            with new_place() as place:
                survived.append(lose_host(place, of_leader=trial % 2 == 1))
            say(f"loss {trial + 1} of {LOSSES}: {survived[-1]}")
        except Failure as failure:
            say(f"loss {trial + 1} of {LOSSES}: {failure}")
    row("loops that survive a host lost in a random round", f"{len(survived)} of {LOSSES}")
    row("seconds until a lost host's work runs elsewhere",
        summary(loss.elsewhere_seconds for loss in survived if not loss.of_leader))
    row("the same for the leader's host", summary(loss.elsewhere_seconds for loss in survived if loss.of_leader))
    row("seconds from the end of such a job to the exit", summary(loss.exit_seconds for loss in survived))
    if len(survived) < LOSSES:
        raise Failure("not all loops survived")


def rounds_repeated(loop):
    """Resumes a stopped loop. A round that the stop interrupted counts too."""
    before = loop.rounds_begun()
    with loop.launch() as launch:
        loop.finish(launch)
    return len(before & loop.rounds_begun())


def stop_at_limit():
    with new_place() as place:
        loop = Loop(place, LONG_LOOP_ROUNDS)
        with loop.launch("--time-left", "30s") as launch:
            launch.ends_with(STOPPED)
        return rounds_repeated(loop)


def stop_by_signal():
    with new_place() as place:
        loop = Loop(place, 2 * LAST_FAULT_ROUND)
        with loop.launch() as launch:
            loop.reach(launch, DRAW.randint(LAST_FAULT_ROUND // 2, LAST_FAULT_ROUND))
            launch.stop()
            launch.ends_with(STOPPED)
        return rounds_repeated(loop)


def stops():
    for how, stop in ("`--time-left 30s`", stop_at_limit), ("SIGTERM", stop_by_signal):
        row(f"rounds repeated after a clean stop and empty scratch: {how}",
            summary((stop() for _ in range(RUNS)), 0))


def run_pagerank(graph, setting):
    """Returns the job's seconds without MPI's start, its checkpoints, and a digest of its result."""
    arguments = ["run", "--checkpoints", setting, "pagerank", "-p", "precision=-1", "-p", f"rounds={PAGERANK_ROUNDS}",
                 graph, "-o", "out"]
    os.sync()
    with new_place() as place, Launch(place, arguments) as launch:
        launch.ends_with(0)
        seconds = (launch.events("end")[-1]["t"] - launch.events("launch")[0]["t"]) / 1000
        say(f"pagerank, checkpoints {setting}: {seconds} s")
        return seconds, len(launch.events("checkpoint")), hashlib.sha256(result_in(place)).digest()


def checkpoints():
    runs = {"on": [], "off": []}
    with tempfile.NamedTemporaryFile() as graph:
        subprocess.run([BUILD / "tests/bench/peers/make_input", "links", str(LINKS)], stdout=graph, check=True)
        for run in range(RUNS):
            for setting in sorted(runs, reverse=run % 2 == 1):  # neither is always the first
                runs[setting].append(run_pagerank(graph.name, setting))
    on, saved, results_on = zip(*runs["on"])
    off, _, results_off = zip(*runs["off"])
    if len({*results_on, *results_off}) != 1:
        raise Failure("pagerank's results differ")
    row(f"cost of checkpoints in an undisturbed loop: `pagerank`, {LINKS:,} links, {PAGERANK_ROUNDS} rounds",
        f"{median(on) / median(off) - 1:.1%}: {summary(on)} s with {median(saved):.0f} checkpoints, "
        f"{summary(off)} s with `--checkpoints off`")


def lose_rank(options):
    """Returns the seconds of a round before and after."""
    with new_place() as place:
        loop = Loop(place, 3 * WAVE_ROUNDS)
        with loop.launch("-p", f"record_us={WAVE_RECORD_US}", *options, ranks=2 * HOSTS) as launch:
            loop.reach(launch, WAVE_ROUNDS)
            launch.kill_rank(DRAW.choice(launch.roles()[1]))
            loop.finish(launch)
        return loop.round_seconds(1, WAVE_ROUNDS), loop.round_seconds(2 * WAVE_ROUNDS, 3 * WAVE_ROUNDS)


def waves():
    for what, options in (("a round after losing one rank of eight, over one before, with `.stateless`", []),
                          ("the same for another job, which is not divided", ["-p", "hooks"]),
                          ("… with `--partitions 7`, which leaves a spare rank", ["-p", "hooks", "--partitions", "7"])):
        runs = [lose_rank(options) for _ in range(RUNS)]
        ratios = summary((after / before for before, after in runs), 2)
        row(what, f"{ratios}; before, {median(before for before, _ in runs):.2f} s")


def link():
    with new_place() as place:
        text = place / "text"
        subprocess.run([BUILD / "trireme", "gen", "text", "--bytes", "40M", "-o", text], check=True)
        with Launch(place, ["run", "sort", text, "-o", "out"], CLUSTER_MBIT=str(LINK_MBIT)) as launch:
            launch.ends_with(0)
            status = launch.status()
            changes = len(launch.events("launch")) - 1
            silences = len(launch.events("rank_silent", "rank_lost"))
        if result_in(place).splitlines() != sorted(text.read_bytes().splitlines()):
            raise Failure("the sort has a wrong result")
        if status["network_full_ms"] == 0:
            raise Failure("the sort did not fill the link")
    row(f"leader changes on a full, slow link: `sort`, {LINK_MBIT} Mbit/s",
        f"{changes} in {status['network_full_ms'] / 1000:.0f} s of a full link; {silences} ranks taken for silent, "
        f"{status['outputs_lost']} outputs for lost")


def main():
    if subprocess.run([ON_CLUSTER, "true"]).returncode != 0:
        print("Skipped: this needs root, `ip` and network namespaces.")
        return 0
    measurements = {measure.__name__: measure for measure in (losses, stops, checkpoints, waves, link)}
    names = os.environ.get("BENCH_ROWS", ",".join(measurements)).split(",")
    if not set(names) <= set(measurements):
        return __doc__
    print("Four hosts made of network namespaces, with two executors and private scratch each; mpirun runs on a fifth.",
          "Unless a row names a job, it is tests/bench/kernel_timed_loop.c, whose tasks sleep.",
          "Medians, with the range.\n")
    row("", "measured")
    row("---", "---")
    failed = False
    for name in names:
        try:
            measurements[name]()
        except Failure as failure:
            say(f"{name} failed: {failure}")
            failed = True
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
