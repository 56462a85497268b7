"""Starts a command of Trireme in a new allocation of the cluster profile (on_cluster.sh), observes it, and
takes its ranks and hosts away. The fault matrix and the benchmark share this."""
import json
import os
import signal
import subprocess
import time
from pathlib import Path

ON_CLUSTER = Path(__file__).resolve().with_name("on_cluster.sh")
HOSTS = 4
STOPPED = 4  # the exit status of a job that the same command resumes
WAIT_SECONDS = 3 * int(os.environ.get("JOB_SECONDS", 120))  # a loop may run twice, on a loaded machine
POLL_SECONDS = 0.02


class Failure(Exception):
    """The job did not do what it must."""


class EndedEarly(Failure):
    """The job succeeded before the awaited moment."""


def is_alive(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def whole_lines(text):
    """Leaves out a line that somebody is still writing."""
    return text.split("\n")[:-1]


class Launch:
    """Runs `trireme ARGUMENTS` on all hosts, in PLACE/files. Its output goes to PLACE/stdout, and its messages are
    appended to PLACE/stderr. The allocation ends with the `with` block."""

    def __init__(self, place, arguments, ranks=HOSTS, **environment):
        self.place = place
        self.ranks = ranks
        self.state = None
        self.event_file = None
        script = f'echo $$ >../pid; exec trireme "$0" -n {ranks} --host "$CLUSTER_HOSTS" "$@"'
        environment.update(CLUSTER_SLOTS=str(ranks // HOSTS), CLUSTER_SCRATCH=str(place / "scratch"))
        with open(place / "stdout", "w") as stdout, open(place / "stderr", "a") as stderr:
            self.allocation = subprocess.Popen([ON_CLUSTER, "sh", "-c", script, *arguments], cwd=place / "files",
                                               env={**os.environ, **environment}, stdin=subprocess.DEVNULL,
                                               stdout=stdout, stderr=stderr)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.allocation.terminate()
        self.allocation.wait(WAIT_SECONDS)
        if self.event_file:
            self.event_file.close()

    def wait_for(self, what, condition):
        """Returns the first true value of condition()."""
        deadline = time.monotonic() + WAIT_SECONDS
        while time.monotonic() < deadline:
            code = self.allocation.poll()
            value = condition()
            if value:
                return value
            if code == 0:
                raise EndedEarly(f"the job ended before {what}")
            if code is not None:
                raise Failure(f"exit status {code} before {what}")
            time.sleep(POLL_SECONDS)
        raise Failure(f"waited {WAIT_SECONDS} s for {what}")

    def exit_status(self):
        self.wait_for("the job's end", lambda: self.allocation.poll() is not None)
        return self.allocation.returncode

    def ends_with(self, wanted):
        code = self.exit_status()
        if code == wanted:
            return
        if code == 0:
            raise EndedEarly(f"exit status 0, not {wanted}")
        raise Failure(f"exit status {code}, not {wanted}")

    def pid(self):
        """Of the command, once it runs."""
        return int((self.place / "pid").read_text())

    def find_state(self):
        """With --single and `-o -`, Trireme chooses the directory and removes it, so the events stay open."""
        if self.state:
            return True
        for directory, _, names in os.walk(self.place / "files"):
            if "events.jsonl" in names:
                self.state = Path(directory)
                self.event_file = open(self.state / "events.jsonl", errors="replace")
                return True
        return False

    def events(self, *names):
        if not self.find_state():
            return []
        self.event_file.seek(0)
        marks = [f'"event":"{name}"' for name in names]
        lines = [line for line in whole_lines(self.event_file.read()) if line.endswith("}")]
        return [json.loads(line) for line in lines if any(mark in line for mark in marks)]

    def status(self):
        if not self.find_state():
            return {}
        try:
            return json.loads((self.state / "status.json").read_text())
        except FileNotFoundError:
            return {}

    def roles(self):
        """Waits until all ranks work. Returns the leader and a list of the others, as status.json has them."""
        def complete_status():
            status = self.status()
            ready = [rank for rank in status.get("ranks", []) if rank["state"] == "ready"]
            return len(ready) == self.ranks and status

        status = self.wait_for("all ranks were ready", complete_status)
        ranks = {rank["rank"]: rank for rank in status["ranks"]}
        leader = ranks.pop(status["leader_rank"])
        return leader, list(ranks.values())

    def kill_rank(self, rank):
        if not is_alive(rank["pid"]):
            raise Failure(f"rank {rank['rank']} died by itself")
        os.kill(rank["pid"], signal.SIGKILL)
        self.wait_for("the rank's death", lambda: not is_alive(rank["pid"]))

    def lose_host_of(self, rank):
        if not is_alive(rank["pid"]):
            raise Failure(f"rank {rank['rank']} died by itself")
        subprocess.run([ON_CLUSTER, "--lose", rank["host"][len("host"):]], timeout=WAIT_SECONDS,
                       env={**os.environ, "CLUSTER_ID": str(self.allocation.pid)})
        self.wait_for("the host's death", lambda: not is_alive(rank["pid"]))

    def stop(self):
        """As a batch system does at the time limit."""
        os.kill(self.pid(), signal.SIGTERM)
