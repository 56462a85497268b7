"""random_campaigns.py FIRST_SEED COUNT [PARALLEL]: runs seeded campaigns of random_campaign.c in the working directory.

A campaign is a series of rounds. In each, the project is edited, and launched; something may then happen while one of
its cases waits at the test's gate. What must hold:

- An output with _SUCCESS is the model's for one state of the project, and after status 0 for a state in that round.
- A launch fails only for a reason that the test has given it, and leaves no process.
- No case computes again what is known to be stored, but for the check after --adopt.

A seed fixes the choices, but not the order of concurrent cases. The directory of a failed campaign stays.
"""
import collections
import concurrent.futures
import contextlib
import ctypes
import json
import os
import random
import re
import selectors
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SOURCE = Path(__file__).resolve().with_name("random_campaign.c")
COMMAND = 'CAMPAIGN_UNIT=${CAMPAIGN_UNIT:--} ./code.so "$TRIREME_SEED"'  # a variable counts if a command names it
STEPS = 3
HANG_SECONDS = 120
PR_SET_CHILD_SUBREAPER = 36
EDITS = {"append": 3, "remove": 2, "shuffle": 2, "own_file": 5, "missing_file": 2, "common_file": 2, "variable": 2,
         "undo": 3, "touch": 2, "move": 1, "rebuild": 2, "remark": 2, "new_formula": 1}
EVENTS = {"nothing": 4, "stop": 3, "refuse": 2, "kill_launch": 3, "kill_first_process": 1, "kill_case": 1,
          "kill_parent": 1, "helper": 2, "helper_and_kill": 1, "change_file": 3, "change_and_undo": 2,
          "change_and_launch": 2}

# `files` maps a record to its file's word; "-" stands for what is missing or not read.
Project = collections.namedtuple("Project", "records files common unit formula")
Case = collections.namedtuple("Case", "record seed own common unit")


class Wrong(Exception):
    pass


def require(holds, complaint):
    if not holds:
        raise Wrong(complaint)


def tree_of(pid):
    found = [pid]
    for parent in found:
        with contextlib.suppress(OSError):
            for children in Path(f"/proc/{parent}/task").glob("*/children"):
                found += map(int, children.read_text().split())
    return found


def kill(pids):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def has_orphans():
    try:
        while os.waitpid(-1, os.WNOHANG)[0]:
            continue
    except ChildProcessError:
        return False
    return True


class Model:
    """What a project must give, and which work its store must have."""

    def __init__(self, common_step, unit_step, has_track):
        self.common_step, self.unit_step, self.has_track = common_step, unit_step, has_track
        self.finished = set()
        self.saved = {}  # by record and seed: the case, and its step
        self.seeds = collections.defaultdict(set)
        self.may_check = False

    def inputs(self, project, record):
        return (project.files.get(record, "-"), project.common if record % self.common_step == 0 else "-",
                project.unit if record % self.unit_step == 0 else "-")

    def output(self, project):
        rows, tracks, total = [], [], 0
        for record in project.records:
            words, value, track = " ".join(self.inputs(project, record)), record + project.formula, ""
            for step in range(1, STEPS + 1):
                value = value * 7 + step
                track += f"{value} {words}\n"
            rows.append(f"{record}\t{value} {words} {STEPS * self.has_track}")
            tracks += [(record, "track", track)] * self.has_track
            total += value
        return rows, sorted(tracks), total

    def serves(self, project, case):
        """Of equal records, only the seeds tell which one has left the list."""
        return project.records.count(case.record) >= len(self.seeds[case.record]) and \
            case[2:] == self.inputs(project, case.record)

    def keep_only(self, keeps):
        self.finished = set(filter(keeps, self.finished))
        self.saved = {key: state for key, state in self.saved.items() if keeps(state[0])}


class Launch:
    def __init__(self, command, env, place):
        self.process = subprocess.Popen(command, env=env, cwd=place, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT, start_new_session=True)
        self.said = ""

    def kill(self):
        if self.process.returncode is None:
            kill(tree_of(self.process.pid))


class Round:
    """Runs until all processes of its launches have ended. The event comes with the report of the number `when`."""

    def __init__(self, campaign, options=(), event="nothing", when=0):
        self.campaign, self.model, self.event, self.when = campaign, campaign.model, event, when
        self.projects, self.launches, self.held = [campaign.project], [], []
        self.attempts = {}  # by connection: the case
        self.last_of_parent = {}
        self.ended, self.finished, self.repeated = set(), set(), []
        self.struck = None
        with selectors.DefaultSelector() as self.selector:
            self.selector.register(campaign.gate, selectors.EVENT_READ, self.accept)
            try:
                self.launch(options)
                deadline = time.monotonic() + HANG_SECONDS
                while any(one.process.returncode is None for one in self.launches) or has_orphans():
                    require(time.monotonic() < deadline, "a launch hangs, or has left a process")
                    for key, _ in self.selector.select(0.02):
                        key.data(key.fileobj)
            finally:
                kill(tree_of(os.getpid())[1:])
                for one in self.launches:
                    campaign.note(f"status {one.process.wait()}:\n{one.said}")
                for connection in self.attempts:
                    connection.close()
        self.statuses = [one.process.returncode for one in self.launches]
        self.said = "".join(one.said for one in self.launches)

    def launch(self, options=()):
        one = self.campaign.launch(options)
        self.launches.append(one)
        self.selector.register(one.process.stdout, selectors.EVENT_READ, lambda pipe: self.listen(one, pipe))

    def listen(self, one, pipe):
        text = os.read(pipe.fileno(), 65536)
        one.said += text.decode(errors="replace")
        if not text:
            self.selector.unregister(pipe)
            pipe.close()
            one.process.wait()
        if one is self.launches[-1] and self.held:
            if self.event == "helper_and_kill":
                self.launches[0].kill()
            self.answer(self.held.pop())

    def accept(self, gate):
        connection = gate.accept()[0]
        self.attempts[connection] = None
        self.selector.register(connection, selectors.EVENT_READ, self.take_report)

    def answer(self, connection, word=b"y"):
        with contextlib.suppress(OSError):
            connection.send(word)

    def take_report(self, connection):
        words = []
        with contextlib.suppress(ConnectionResetError):
            words = connection.recv(256).decode().split()
        if not words:
            self.selector.unregister(connection)
            return
        pid, parent, step, record, seed = map(int, words[:5])
        case = Case(record, seed, *words[5:])
        if not self.attempts[connection]:
            self.begin(case, step, parent)
        self.attempts[connection] = case
        if step and self.campaign.saves:
            self.model.saved[case[:2]] = case, step
        if step == STEPS:
            self.ended.add(case)
            if not self.struck:
                self.last_of_parent[parent] = case
        self.when -= 1
        if self.when == 0 and self.event != "nothing":
            self.struck = self.event
            self.campaign.note(f"{self.event} at step {step} of {case}")
            self.last_of_parent.pop(parent, None)
            self.strike(connection, case, pid, parent)
            return
        if self.when == -STEPS - 2 and self.event == "change_and_undo":
            self.campaign.change(**self.projects[0]._asdict())
        self.answer(connection)

    def begin(self, case, step, parent):
        self.campaign.note(f"  begins at step {step}: {case}")
        self.model.seeds[case.record].add(case.seed)
        known, known_step = self.campaign.saved_before.get(case[:2], (None, 0))
        if case in self.model.finished or (known == case and step < known_step):
            self.repeated.append(case)
        if known != case:
            self.model.saved.pop(case[:2], None)
            self.campaign.saved_before.pop(case[:2], None)
        if parent in self.last_of_parent and not self.struck:  # an executor stores a result before its next task
            self.finished.add(self.last_of_parent.pop(parent))

    def strike(self, connection, case, pid, parent):
        campaign, first = self.campaign, self.launches[0]
        if self.event == "stop":
            first.process.terminate()
        elif self.event == "kill_launch":
            first.kill()
        elif self.event == "kill_first_process":
            first.process.kill()
        elif self.event in ("kill_case", "kill_parent"):
            kill([pid if self.event == "kill_case" else parent])
        elif self.event in ("change_file", "change_and_undo"):
            campaign.change_existing_file(case.record)
        elif self.event == "change_and_launch":
            campaign.choose(["append", "remove", "variable", "own_file"], [1, 1, 1, 1], campaign.edit)
        self.projects.append(campaign.project)
        if self.event in ("helper", "helper_and_kill", "change_and_launch"):
            self.held.append(connection)  # until the new launch says something
            self.launch()
        else:
            self.answer(connection, b"n" if self.event == "refuse" else b"y")


class Campaign:
    def __init__(self, seed, gate):
        self.random, self.gate, self.place = random.Random(seed), gate, Path(f"campaign{seed}").resolve()
        pick = self.random.choice
        self.is_program = pick([False] * 4 + [True])
        self.is_private = pick([False, True])
        self.files = pick([0, 1, 1] if self.is_private else [0] if self.is_program else [0, 2])
        self.saves = not self.is_program and pick([False, True, True])
        self.model = Model(pick([1, 1, 2]), 1 if self.is_program else 3, self.files > 0)
        self.counts = collections.Counter()
        self.story, self.history, self.saved_before = [], [], {}
        self.builds = self.words = self.remarks = 0
        self.project = Project((), {}, None, "-", 0)
        self.is_settled = False  # the last launch has published the result for the present `common`
        (self.place / "data").mkdir(parents=True)

    def note(self, text):
        self.story.append(text)

    def choose(self, names, weights, action):
        return action(self.random.choices(list(names), list(weights))[0])

    # ---- The project ----

    def new_word(self):
        self.words += 1
        return f"w{self.words:03}"

    def write(self, name, text):
        """A running case must never find a file empty."""
        if name != "list" and (self.place / name).exists() and self.random.random() < 0.5:
            with open(self.place / name, "r+") as file:  # the size stays
                file.write(text)
            return
        new = self.place / "new~"
        new.write_text(text)
        new.rename(self.place / name)

    def change(self, **fields):
        old, new = self.project, self.project._replace(**fields)
        if new.records != old.records:
            self.write("list", "".join(f"{record}\n" for record in new.records))
        for record in old.files.keys() - new.files.keys():
            (self.place / f"data/{record}").unlink()
        for record, word in sorted(new.files.items() - old.files.items()):
            self.write(f"data/{record}", f"{word}\n")
        if new.common != old.common:
            self.write("common", f"{new.common} {self.remarks:03}\n")
            self.is_settled = False
        self.project = new
        self.history.append(new)
        self.note(f"now {new}")

    def change_existing_file(self, waiting):
        """A running job does not notice that a missing file appears."""
        record = self.random.choice([waiting, self.random.choice(self.project.records), None])
        if record in self.project.files:
            self.change(files={**self.project.files, record: self.new_word()})
        else:
            self.change(common=self.new_word())

    def build(self):
        self.builds += 1
        macros = {"BUILD": self.builds, "FORMULA": self.project.formula, "FILES": self.files, "SAVES": int(self.saves),
                  "COMMON": self.model.common_step, "UNIT": self.model.unit_step,
                  "GATE": f'"{self.gate.getsockname()}"'}
        kind = ["-DPROGRAM"] if self.is_program else ["-fPIC", "-shared", f"-I{SOURCE.parents[2]}/jobs"]
        subprocess.check_call([*os.environ.get("CC", "cc").split(), *kind, SOURCE, "-o", self.place / "code.so",
                               *(f"-D{name}={value}" for name, value in macros.items())])

    def edit(self, kind):
        self.note(f"edit: {kind}")
        self.counts[kind] += 1
        getattr(self, f"edit_{kind}")()

    def edit_append(self):
        added = [self.random.randrange(1, 40) for _ in range(self.random.randint(2, 5))]
        fresh = {record: self.new_word() for record in added if record not in self.project.records}
        self.change(records=(*self.project.records, *added), files={**fresh, **self.project.files})

    def edit_remove(self):
        records = self.project.records
        self.change(records=tuple(record for record in records if self.random.random() < 0.7) or records)

    def edit_shuffle(self):
        self.change(records=tuple(self.random.sample(self.project.records, len(self.project.records))))

    def edit_own_file(self):
        self.change(files={**self.project.files, self.random.choice(self.project.records): self.new_word()})

    def edit_missing_file(self):
        gone = self.random.choice(self.project.records)
        self.change(files={record: word for record, word in self.project.files.items() if record != gone})

    def edit_common_file(self):
        self.change(common=self.new_word())

    def edit_variable(self):
        self.change(unit=self.random.choice(["-", "eV", "kJ"]))

    def edit_undo(self):
        earlier = self.random.choice([project for project in self.history if project.records][-5:])
        field = self.random.choice(["records", "files", "files", "common"])
        self.change(**{field: getattr(earlier, field)})

    def edit_touch(self):
        for path in [*self.place.glob("data/*"), *(self.place / name for name in ("common", "list", "code.so"))]:
            os.utime(path)

    def edit_move(self):
        """A copy has other inodes, and other times."""
        old, self.place = self.place, self.place.with_name(f"{self.place.name}m")
        subprocess.check_call(["cp", "-r", old, self.place])
        shutil.rmtree(old)

    def edit_rebuild(self):
        self.build()
        self.adopt({"'code.so'"})

    def edit_remark(self):
        """Changes a file that all cases read, but not their results."""
        if self.is_settled and self.model.common_step == 1:
            self.remarks += 1
            self.write("common", f"{self.project.common} {self.remarks:03}\n")
            self.adopt({"'common'"})

    def edit_new_formula(self):
        self.change(formula=self.project.formula + 1)
        self.build()
        self.overwrite()

    # ---- Launches ----

    def launch(self, options):
        code = ["--map", COMMAND, "--task-records", "1"] if self.is_program else ["./code.so"]
        ranks = self.random.choice([[]] * 15 + [["-n", "2"]])
        command = ["trireme", "run", *code, "list", "-o", "out", "--bind", "none", *ranks,
                   "--executors", self.random.choice("123"), *["--private-dir"] * self.is_private, *options]
        env = {**os.environ, "UNREAD": str(len(self.story))}
        if self.project.unit != "-":
            env["CAMPAIGN_UNIT"] = self.project.unit
        self.note(" ".join(command))
        self.counts["launches"] += 1
        return Launch(command, env, self.place)

    def adopt(self, harmless):
        """The user's word covers each change that all stored cases share. So a user reads which those were."""
        played = Round(self, ["--adopt"])
        if played.statuses == [3] and "nothing is adopted" in played.said:
            self.counts["adoption refused"] += 1
            self.overwrite()
            return
        require(played.statuses == [0], "--adopt has failed")
        covered = "".join(re.findall(r"^trireme: (['$].*) ha(?:s|ve) changed$", played.said, re.MULTILINE))
        if set(re.findall(r"[^, ]+", covered)) - harmless:
            self.counts["adopted too much"] += 1
            self.overwrite()
            return
        self.model.keep_only(lambda case: self.model.serves(self.project, case))
        self.model.may_check = True

    def overwrite(self):
        self.model.keep_only(lambda case: False)
        self.play(options=["--overwrite"])

    def published(self):
        out = self.place / "out"
        if not (out / "_SUCCESS").exists():
            return None
        rows = [row for part in sorted(out.glob("part-*")) for row in part.read_text().splitlines()]
        tracks = [(int(path.parent.name.split("-")[0]), path.name, path.read_text())
                  for path in out.glob("_files/**/*") if path.is_file()]
        if self.is_program:
            return rows, sorted(tracks), sum(int(row.split()[1]) for row in rows)
        return rows, sorted(tracks), json.loads((out / "_SUCCESS").read_text())["counters"]["sum"]

    def check_output(self, played):
        output = self.published()
        has_succeeded = played.statuses == [0] * len(played.statuses)
        require(output or not has_succeeded, "status 0 without an output")
        projects = played.projects if has_succeeded else self.history
        require(not output or output in map(self.model.output, projects), f"a wrong result: {output}")

    def check_statuses(self, played):
        allowed = {"stop": [4, 143], "refuse": [1], "kill_launch": [-9], "kill_first_process": [-9],
                   "helper_and_kill": [-9], "change_file": [3], "change_and_undo": [3],
                   "change_and_launch": [3, 4]}.get(played.struck, [])
        require(set(played.statuses) <= {0, *allowed}, f"the statuses are {played.statuses}")

    def check_work(self, played):
        checks = played.said.count("as a check") * self.model.may_check
        require(len(set(played.repeated)) <= checks, f"needlessly repeated: {played.repeated}")
        if played.projects[0] != played.projects[-1]:  # a case may have read a file just as it changed
            self.model.saved.clear()
            return
        self.model.finished |= played.ended if played.statuses == [0] else played.finished
        if played.statuses == [0]:
            self.model.saved.clear()
        if played.statuses == [0] and checks and played.struck not in ("kill_case", "kill_parent", "refuse"):
            self.model.may_check = False  # a check that has not ended stays due

    def play(self, event="nothing", options=()):
        self.saved_before = dict(self.model.saved)
        played = Round(self, options, event, self.random.choice([1, 2, 3, 4, 6, 9, 13, 18, 25]))
        if played.statuses == [3] and re.search("all out of date.*--overwrite", played.said) and not options:
            require(not any(self.model.serves(self.project, case) for case in self.model.finished),
                    "results that hold are called out of date")
            self.counts["all out of date"] += 1
            self.overwrite()
            return
        self.counts[played.struck or "nothing"] += 1
        self.check_output(played)
        self.check_statuses(played)
        self.check_work(played)
        self.is_settled = played.statuses == [0] and len(played.projects) == 1

    def run(self):
        self.change(common=self.new_word())
        self.edit_append()
        self.edit_append()
        self.build()
        for number in range(self.random.randint(4, 7)):
            for _ in range(self.random.randint(0, 3) if number else 0):
                self.choose(EDITS, EDITS.values(), self.edit)
            self.choose(EVENTS, EVENTS.values(), self.play)
        self.play()


def run_campaign(seed):
    """Returns what has happened how often. A socket's path must be short, so it is not in the campaign."""
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    with tempfile.TemporaryDirectory(dir="/tmp") as short, socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as gate:
        gate.bind(f"{short}/gate")
        gate.listen(64)
        campaign = Campaign(seed, gate)
        try:
            campaign.run()
        except Wrong as wrong:
            (campaign.place / "story").write_text("\n".join(campaign.story) + "\n")
            print(*campaign.story[-30:], sep="\n", file=sys.stderr)
            print(f"seed {seed}: {wrong}; see {campaign.place}/story", flush=True)
            return campaign.counts + collections.Counter(failures=1)
    shutil.rmtree(campaign.place)
    return campaign.counts


def main(first, count, parallel=1):
    with concurrent.futures.ProcessPoolExecutor(parallel) as pool:
        counts = sum(pool.map(run_campaign, range(first, first + count)), collections.Counter())
    print(f"{count} campaigns:", ", ".join(f"{name} {number}" for name, number in sorted(counts.items())))
    return counts["failures"] > 0


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
