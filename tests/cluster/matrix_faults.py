"""The columns of the fault matrix. Each fault strikes a job that task_gate.c holds, checks that the job felt it,
and sees the job to its end."""
import contextlib
import os
from pathlib import Path

from cluster_launch import STOPPED, Failure, Launch, whole_lines

GATE_LIBRARY = Path(os.environ["builddir"]) / "tests/cluster/.libs/task_gate.so"


def ancestors(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        while pid > 1:
            pid = int(Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()[1])
            yield pid


class Trial:
    """One command in one directory, through all its launches."""

    def __init__(self, place, arguments, ranks, is_loop):
        self.place = place
        self.arguments = arguments
        self.ranks = ranks
        self.is_loop = is_loop
        (place / "steps").touch()

    def launch(self, **environment):
        return Launch(self.place, self.arguments, self.ranks, LD_PRELOAD=str(GATE_LIBRARY),
                      TRM_TASK_GATE=str(self.place), **environment)

    def steps(self):
        """The executor of each step so far."""
        return [int(line) for line in whole_lines((self.place / "steps").read_text())]

    def allow(self, steps):
        with open(self.place / "allowed", "a") as allowed:
            allowed.truncate(steps)

    def release(self):
        (self.place / "allowed").unlink(missing_ok=True)

    @contextlib.contextmanager
    def held_after(self, moment, **environment):
        """The status file is up to a second late. Waiting for it at the moment itself would give copies and
        checkpoints time to finish, so the job waits for it before its first step."""
        self.allow(0)
        with self.launch(**environment) as launch:
            launch.roles()
            self.allow(moment)
            launch.wait_for(f"step {moment + 1}", lambda: len(self.steps()) > moment)
            yield launch

    def finish_in_new_allocation(self):
        self.release()
        with self.launch() as launch:
            launch.ends_with(0)


def having_steps(ranks, steps):
    pids = {pid for executor in set(steps) for pid in ancestors(executor)}
    return [rank for rank in ranks if rank["pid"] in pids]


def tenure_of(record):
    return record["epoch"], record["term"]


def strike_leader(trial, moment, strike):
    with trial.held_after(moment) as launch:
        leader, _ = launch.roles()
        struck = tenure_of(launch.wait_for("a status", launch.status))
        strike(launch, leader)
        trial.release()
        launch.ends_with(0)
        # A killed leader loses the events of its last second, so its own start may be missing.
        tenures = [tenure_of(event) for event in launch.events("launch")]
        if not any(tenure > struck for tenure in tenures):
            raise Failure(f"no leader followed that of epoch and term {struck}: the events have {tenures}")


def strike_worker(trial, moment, draw, strike):
    with trial.held_after(moment) as launch:
        leader, others = launch.roles()
        others = [rank for rank in others if rank["host"] != leader["host"]]
        busy = having_steps(others, trial.steps()[moment:])
        victim = draw.choice(busy or having_steps(others, trial.steps()) or others)
        strike(launch, victim)

        def is_missed():
            if launch.status().get("epoch", 1) > 1:
                return True
            return any(event["rank"] == victim["rank"] for event in launch.events("rank_lost", "rank_silent"))

        if not busy:  # no task died with it, so the job could end without noticing
            launch.wait_for("the leader missed the rank", is_missed)
        trial.release()
        launch.ends_with(0)


def leader_killed(trial, moment, _):
    strike_leader(trial, moment, Launch.kill_rank)


def leader_host_lost(trial, moment, _):
    strike_leader(trial, moment, Launch.lose_host_of)


def worker_killed(trial, moment, draw):
    strike_worker(trial, moment, draw, Launch.kill_rank)


def host_lost(trial, moment, draw):
    strike_worker(trial, moment, draw, Launch.lose_host_of)


def batch_host_lost(trial, moment, _):
    """A batch script and its mpirun run on the first host. The allocation ends with that host, and is requeued."""
    with trial.held_after(moment, CLUSTER_FROM="1") as launch:
        leader, others = launch.roles()
        launch.lose_host_of(next(rank for rank in [leader, *others] if rank["host"] == "host1"))
        if launch.exit_status() == 0:
            raise Failure("the command outlived its host")
    trial.finish_in_new_allocation()


def time_limit(trial, moment, _):
    with trial.held_after(moment) as launch:
        launch.stop()
        if trial.is_loop:  # it may need its executors to save its data sets
            launch.wait_for("the stop began", lambda: b"stopping" in (trial.place / "stderr").read_bytes())
            trial.release()
        launch.ends_with(STOPPED)
    trial.finish_in_new_allocation()


FAULTS = {fault.__name__.replace("_", "-"): fault
          for fault in (leader_killed, worker_killed, host_lost, leader_host_lost, batch_host_lost, time_limit)}
