"""trireme.mapreduce: a job of `trireme run`, whose input lines are the numbers of blocks of items."""
from __future__ import annotations

import contextlib
import hashlib
import json
import os
import pickle
import re
import shlex
import sys
from pathlib import Path
from typing import Any, Callable, Iterable, Iterator, Sequence, TypeVar

from . import Error, _command, _pairs, _places
from ._context import Known, Script
from ._digest import Digests
from ._pickles import PROTOCOL, decode, encode, settle
from ._uses import Review

Item = TypeVar("Item")
Key = TypeVar("Key")
Value = TypeVar("Value")
Result = TypeVar("Result")
BLOCKS_MAX = 1 << 17
TASKS_PER_CORE = 4
POLL_SECONDS = 0.2
# Status 0 proves nothing, since a library may call exit. A task is complete when it has removed its file.
CHECKED_TASK = """task() {
    running=$TRIREME_SCRATCH/python-running.$$
    : >"$running"
    (%s "$1" "$running") || { status=$?; head -n 1 "$running" >&2; exit $status; }
    [ -e "$running" ] || exit 0
    head -n 1 "$running" >&2
    rm -f "$running"
    echo "the function ended its interpreter, as exit() in C and STOP in Fortran do: make it return or raise" >&2
    exit 1
}; task"""


def write_items(items: Iterable[Any], path: Path, names: dict[str, Any]) -> list[int]:
    """Returns the offsets of blocks with equally many items, and of the end."""
    offsets, stride = [], 1
    with open(path, "wb") as file:
        for index, item in enumerate(items):
            if index % stride == 0:
                offsets.append(file.tell())
            if len(offsets) > BLOCKS_MAX:
                offsets, stride = offsets[::2], 2 * stride
            pickle.dump(encode(item, names, f"item {index}"), file, PROTOCOL)
        return [*offsets, file.tell()]


def run_job(place: Path, inputs: Path, blocks: int, options: list[str]) -> None:
    """The commands are part of the job's identity, so what differs between runs is in a variable."""
    if not any(place.glob("tasks-*")):  # a resumed job must be cut in the same way
        hosts = 1 if _command.is_local(options) else int(os.environ.get("SLURM_JOB_NUM_NODES", TASKS_PER_CORE))
        (place / "new").write_text("".join(f"{block:06}\n" for block in range(blocks)))
        (place / "new").rename(place / f"tasks-{min(blocks, TASKS_PER_CORE * hosts * len(os.sched_getaffinity(0)))}")
    index = next(place.glob("tasks-*"))
    (inputs / "failed").mkdir()
    (inputs / "prints").mkdir()
    stages = [f'--{stage}=eval "$(printenv TRIREME_PYTHON) {stage}"' for stage in ("map", "reduce")]
    words = ["-q", "-ppairs", "--speculate=off", *stages, "--tasks", index.name.split("-")[1], *options]
    words.append("--unwatched")  # check_uses and on_change decide what a change costs
    line = CHECKED_TASK % f"{_command.task_line('_pairs')} {shlex.quote(str(inputs))}"
    with _command.Command("run", *words, index, "-o", place / "job", TRIREME_PYTHON=line) as job:
        while job.is_alive() and not os.listdir(inputs / "failed"):
            job.join(POLL_SECONDS)
    for printed in sorted(inputs.glob("prints/*")):
        print(printed.read_text(errors="replace"), end="", file=sys.stderr if printed.suffix else sys.stdout)
    if job.process.returncode:
        for note in inputs.glob("failed/*"):
            outcome, label, item = _pairs.read_published(note)
            raise settle(outcome, label, decode(item))[0]
        raise job.failure()


def check_uses(place: Path, review: Review) -> None:
    """Every result may depend on every task, so a change that counts removes the whole job."""
    records = list(place.glob("uses-*"))
    changes = {change for path in records if (change := review.changed(_pairs.read_published(path), 1)[0])}
    if not any(map(review.rejects, changes)):
        return review.tell(changes, can_keep=False)
    with _places.temporary(within=place) as aside, contextlib.suppress(FileNotFoundError):
        (place / "job").rename(Path(aside, "job"))
    for path in records:
        path.unlink()


def read_parts(job: Path, cleanup: contextlib.ExitStack) -> Iterator[Any]:
    """An unread iterator cleans up too, because dropping `cleanup` closes its generators."""
    with cleanup:
        for part in json.loads((job / "_SUCCESS").read_bytes())["files"]:
            with open(job / part["name"], "rb") as file:
                if os.fstat(file.fileno()).st_size != part["bytes"]:
                    raise Error(f"'{file.name}' is damaged: remove the output, and compute it again")
                yield from (pair for _, pair in _pairs.read(file))


def mapreduce(mapper: Callable[[Item], Iterable[tuple[Key, Value]]], reducer: Callable[[Key, Iterator[Value]], Result],
              items: Iterable[Item], output: str | os.PathLike[str] | None = None, *, cores: int = 1, gpus: int = 0,
              on_change: str = "error", options: Sequence[str] = ()) -> Iterator[tuple[Key, Result]]:
    """Runs the job, and returns an iterator over (key, reducer(key, values)), in no particular order.

    mapper(item) yields pairs (key, value). A key's values arrive in the order of the items, and can be read once.
    output, cores, gpus: as in `trireme.map`.
    on_change: "error" or "recompute", for a result in `output` of other functions or items.
    options: for `trireme run`, such as ["--scratch", "/local"].
    """
    if on_change not in ("error", "recompute"):
        raise ValueError("on_change must be 'error' or 'recompute'")
    digests, of_items = Digests(), hashlib.blake2b()
    names: dict[str, Any] = {}
    options = [re.sub(r"^(-j|--jobs)$", "--executors", re.sub(r"^(-j|--jobs=)(?=\d)", "--executors=", word))
               for word in _command.words_of(options)]
    words = [*_command.size_options(cores=cores if cores != 1 else None, gpus=gpus or None), *options]

    def noted(item: Any) -> Any:
        of_items.update(digests.of_item(item))
        return item

    with contextlib.ExitStack() as kept, contextlib.ExitStack() as stack:
        inputs = stack.enter_context(_places.temporary(options))
        offsets = write_items(items if output is None else map(noted, items), Path(inputs, "items"), names)
        if len(offsets) == 1:
            return iter(())
        roles = {"the mapper": mapper, "the reducer": reducer, "the offsets": offsets}
        if output is None:
            place = Path(kept.enter_context(_places.temporary(options)))
            words.append("--transient")
        else:
            code = digests.of_code(mapper=mapper, reducer=reducer, items=of_items.digest())
            saved = _places.saved(output, "mapreduce", code, on_change, lambda at: any(at.glob("job/part*")))
            place = stack.enter_context(saved)
            roles.update(digests.roles(), **{"the place": str(place)})
            check_uses(place, Review(output, on_change, digests.uses))
        if not (place / "job" / "_SUCCESS").exists():
            snapshot = Script(inputs, roles, None if output is None else digests.sources).snapshot(names)
            changes = Known(snapshot.environment).changes(snapshot)
            Path(inputs, "changes").write_bytes(pickle.dumps((changes, output is not None), PROTOCOL))
            run_job(place, Path(inputs), len(offsets) - 1, words)
        cleanup = kept.pop_all()
    return read_parts(place / "job", cleanup)
