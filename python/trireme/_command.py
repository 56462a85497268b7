"""Running the `trireme` command."""
from __future__ import annotations

import collections
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import threading
from typing import Any, Iterator, Sequence

from . import Error, _hashing
from ._interpreter import IN_TASK

PACKAGES = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
ALLOCATIONS = ("SLURM_JOB_ID", "PBS_JOBID", "LSB_JOBID", "PE_HOSTFILE", "FLUX_URI")
MESSAGES_KEPT = 20
OLDEST_COMMAND = (0, 3)
VERSION_SECONDS_MAX = 60

# A child of os.fork would keep the pipes open whose end another thread waits for.
NO_FORK = threading.RLock()
os.register_at_fork(before=NO_FORK.acquire, after_in_parent=NO_FORK.release, after_in_child=NO_FORK.release)


def words_of(options: Sequence[str]) -> list[str]:
    return shlex.split(options) if isinstance(options, str) else [str(word) for word in options]


def is_local(options: Sequence[str]) -> bool:
    names_hosts = any(word.startswith(("--host", "--mpirun")) for word in options)
    return not names_hosts and not any(name in os.environ for name in ALLOCATIONS)


def size_options(**sizes: int | str | None) -> list[str]:
    return [f"--{name}={size}" for name, size in sizes.items() if size is not None]


def task_line(module: str) -> str:
    """A shell's command that calls `main` of one of our modules, in this interpreter, with the words after it."""
    code = f"import sys; sys.path[0] = {PACKAGES!r}; import trireme.{module} as task; task.main(*sys.argv[1:])"
    words = [sys.executable, "-uXfaulthandler", *["-O"] * sys.flags.optimize, "-c", code]
    return f"export PYTHONHASHSEED={shlex.quote(_hashing.seed())}; exec {shlex.join(words)}"


def worker_line(module: str, *words: Any) -> str:
    """The same with a file for prints as the first word. What a worker leaves there shows why it has ended."""
    return (f'p=$TRIREME_SCRATCH/python-prints.$$; ({task_line(module)} "$p" {shlex.join(map(str, words))}); s=$?; '
            '[ ! -e "$p" ] || { tail -qc 4000 "$p" "$p.err" >&2 2>/dev/null; rm -f "$p" "$p.err"; }; exit $s')


def start(*words: Any, directory: str | None = None, base: dict[bytes, bytes] | None = None,
          stdout: int = subprocess.PIPE, **variables: str) -> Any:
    """The process ends with the calling thread. It has its own session, so that Ctrl-C reaches only the caller."""
    if IN_TASK in os.environ:
        raise Error("a task cannot use trireme itself: call it from the main script, and not when a module is imported")
    command = shutil.which("trireme") or shutil.which("trireme", path=os.path.join(PACKAGES, "../../../bin"))
    if not command:
        raise Error("the command `trireme` is not in PATH: install it, or load its module")
    given = {os.fsdecode(name): os.fsdecode(value) for name, value in (base or os.environb).items()}
    return subprocess.Popen([command, *map(str, words)], cwd=directory, start_new_session=True,
                            env=dict(given, TRIREME_PARENT=str(os.getpid()), **variables),
                            stdin=subprocess.PIPE, stdout=stdout, stderr=subprocess.PIPE)


def outdated_version(command: str) -> str | None:
    """The command's version, if that is known to be too old for this package."""
    try:
        with NO_FORK:
            out = subprocess.run([command, "version"], stdin=subprocess.DEVNULL, capture_output=True,
                                 timeout=VERSION_SECONDS_MAX).stdout
    except (OSError, subprocess.TimeoutExpired):
        return None
    found = re.match(rb"trireme ((\d+)\.(\d+)[.\d]*)", out)
    if found and (int(found[2]), int(found[3])) < OLDEST_COMMAND:
        return found[1].decode()
    return None


def failure(process: Any, said: bytes) -> Error:
    status = process.returncode
    if status > 0 and (version := outdated_version(process.args[0])):
        return Error(f"{process.args[0]} is version {version}, but this package needs {OLDEST_COMMAND[0]}."
                     f"{OLDEST_COMMAND[1]} or later: put a newer `trireme` first in PATH", status)
    text = said.decode(errors="replace").replace("trireme: error: ", "").strip()
    stopped = f"`trireme {process.args[1]}` was stopped before the work was done"
    return Error(text or stopped, status if status > 0 else 4)


def run(*words: Any, lines: bytes = b"", **how: Any) -> bytes:
    with NO_FORK, start(*words, **how) as process:
        out, said = process.communicate(lines)
    if process.returncode:
        raise failure(process, said)
    return bytes(out)


class Command(threading.Thread):
    """One that runs until the end of a `with` block at most. The thread passes its warnings on, and ends with it."""

    def __init__(self, *words: Any, **variables: Any) -> None:
        super().__init__(daemon=True)
        has_events = "--results" in words  # any other output is mpirun's, and would fill a pipe that nobody reads
        with NO_FORK:
            self.process = start(*words, stdout=subprocess.PIPE if has_events else subprocess.DEVNULL, **variables)
            self.process.stdin.close()
        self.said: collections.deque[bytes] = collections.deque(maxlen=MESSAGES_KEPT)
        self.is_stopping = False
        self.start()

    def run(self) -> None:
        for line in self.process.stderr:
            if line.startswith(b"trireme: serving "):
                continue
            if not line.startswith(b"trireme: warning: "):
                self.said.append(line)
            elif not self.is_stopping:
                sys.stderr.write(line.decode(errors="replace"))
        self.process.wait()

    def failure(self) -> Error:
        self.join()
        return failure(self.process, b"".join(self.said))

    def events(self) -> Iterator[dict[str, Any]]:
        """Of `trireme queue --results`, with the bytes in place of their lengths."""
        for line in self.process.stdout:
            event = json.loads(line)
            lengths = {stream: event.get(stream, 0) for stream in ("stdout", "stderr")}
            event.update((stream, self.process.stdout.read(length)) for stream, length in lengths.items())
            if all(len(event[stream]) == length for stream, length in lengths.items()):
                yield event
        if self.process.wait():
            raise self.failure()

    def __enter__(self) -> Command:
        return self

    def __exit__(self, *_: object) -> None:
        self.is_stopping = True
        with self.process:
            self.process.terminate()
            self.join()
