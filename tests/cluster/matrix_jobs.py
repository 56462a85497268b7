"""The rows of the fault matrix: the jobs that the tree installs or documents as examples, with the commands and
inputs of their pages. A job without a command there is a failure."""
import functools
import os
import re
import subprocess
from collections import namedtuple
from pathlib import Path

from cluster_launch import WAIT_SECONDS, Failure

SOURCE = Path(os.environ["srcdir"])
WORK = Path(os.environ["work"])
SKIPPED = 77
MAP_TASKS = 12
SPLIT_BYTES_MIN = 16
CUT_BY_RECORDS = ("screen",)

# The index of bundled kernels links to each job's section. Its commands are those there that have its name as an
# argument. The exceptions have another section, or another pattern for that argument.
SECTIONS = dict(re.findall(r"^\| \[(\w+)\]\((.*?)\)", (SOURCE / "docs/examples/index.md").read_text(), re.MULTILINE))
EXCEPTIONS = {
    "each": ("commands/each.md", "echo"),
    "boxes": ("kernels/typed-data.md#reading-arrays", r".*\.so"),
    "monthly": ("../examples/arrays/README.md#a-monthly-climatology", r"\./monthly\.so"),
    "pairs": ("../examples/arrays/README.md#all-pairs-with-openmp", r"\./pairs\.so"),
    "stream": ("commands/streaming.md", "--map"),
    "teravalidate": ("../examples/README.md#terasort", "teravalidate"),
}
# The pages' graphs converge in a few rounds, or fit on one host. With the long path that matrix_page.sh writes, all
# hosts hold state, and a round too many or too few changes the result. The other files come from page_inputs.sh:
# a page's own few lines would leave most hosts without a task.
MORE_ARGUMENTS = {
    "components": ("edges.tsv", "long-path.tsv"),
    "pagerank": ("links.tsv", "long-path.tsv", "-p", "rounds=30"),
    "pagerank_blocked": ("long-path.tsv", "-p", "rounds=30"),
    "distinct": ("visits.tsv",),
    "grep": ("data",),
    "invertedindex": ("data",),
    "join": ("left=orders.tsv", "right=customers.tsv"),
    "kmeans": ("points.tsv",),
    "mean": ("measurements.txt",),
    "pairs": ("points.tsv",),
    "sample": ("logs",),
    "sessions": ("users=users.tsv", "events=logs"),
    "sort": ("data", "counted/part-00000", "--rule", "sort-text=keep"),
    "stream": ("data", "logs/*.gz"),
    "suggest": ("acquaintances.tsv",),
    "top": ("sales.csv",),
    "wordcount": ("data",),
}

# Farms and queues record hosts and times, so they are hidden from the comparison, and a script shows their results.
Scripted = namedtuple("Scripted", "prepare arguments show")
PRINTER = "seq {}; echo {} >&2"
SUBMIT = "trireme submit --queue .queue --env serve"  # the task gate needs its variable
SCRIPTED = {
    "farm": Scripted("seq 40 >values",
                     ("each", "-o", ".farm", PRINTER, "::::", "values"),
                     "if cd .farm; then cat part-* stderr/part-*; cut -f 1,6- log/part-*; fi"),
    "queue": Scripted(f"first=$(seq 30 | {SUBMIT} '{PRINTER}; echo {{}} >made-{{}}'); "
                      f"seq 10 | {SUBMIT} --after $first 'echo {{}} $(cat made-*)'",
                      ("serve", "--queue", ".queue", "--idle", "0"),
                      "if trireme status .queue >/dev/null; then trireme wait --queue .queue --print 2>&1; fi"),
}

Command = namedtuple("Command", "arguments files")


class Unavailable(Exception):
    """This machine or build lacks something that the job needs."""


def all_jobs():
    jobs = set(SECTIONS) | set(EXCEPTIONS) | set(SCRIPTED)
    for makefile in [*SOURCE.glob("kernels/**/Makefile.inc"), *SOURCE.glob("examples/**/Makefile.inc")]:
        for line in re.findall(r"^kernel_LTLIBRARIES.*", makefile.read_text(), re.MULTILINE):
            jobs.update(re.findall(r"([\w-]+)\.la", line))
    return sorted(jobs)


@functools.lru_cache(maxsize=None)
def loops():
    """The jobs that have a driver."""
    sources = [*SOURCE.glob("kernels/**/*.c"), *SOURCE.glob("examples/*.c")]
    return sorted({source.stem for source in sources if b"TRM_DRIVER(" in source.read_bytes()} & set(all_jobs()))


def page_of(job):
    """Returns the page, and the pattern of an argument of the job's commands."""
    if job not in EXCEPTIONS and job not in SECTIONS:
        raise Failure(f"{job} is not in docs/examples/index.md")
    name, pattern = EXCEPTIONS.get(job) or (f"examples/{SECTIONS[job]}", job)
    page = SOURCE / "docs" / name
    text = (SOURCE / "docs" / name.partition("#")[0]).read_text()
    blocks = re.findall(r"^<!-- run .*?```(.*?)```", text, re.MULTILINE | re.DOTALL)
    if not re.search(rf"trireme .* {pattern} ", "".join(blocks)):
        raise Failure(f"docs/{name} has no command for {job} behind <!-- run -->")
    return page, pattern


def input_bytes(arguments, files):
    names = [argument.rpartition("=")[2] for argument in arguments]
    paths = [path for name in names if re.fullmatch(r"\w[\w.*/-]*", name) for path in files.glob(name)]
    return sum(file.stat().st_size for path in paths for file in [path, *path.glob("*")] if file.is_file())


def spread(arguments, files):
    """The pages' inputs are so small that one host would do all the work."""
    size = input_bytes(arguments, files)
    if arguments[0] != "run" or size == 0 or arguments[1] in CUT_BY_RECORDS:
        return arguments
    return ("run", "--split-size", str(max(size // MAP_TASKS, SPLIT_BYTES_MIN)), *arguments[1:])


def run_script(script, files):
    """Returns its standard output."""
    ran = subprocess.run(["sh", "-ec", f'PATH="$builddir:$PATH"; {script}'], cwd=files, stdin=subprocess.DEVNULL,
                         capture_output=True, timeout=WAIT_SECONDS)
    if ran.returncode != 0:
        raise Failure(f"`{script}` failed: {ran.stderr.decode(errors='replace')}")
    return ran.stdout


def scripted_command(job):
    """A submission records its directory, so it is made where the trials run."""
    files = WORK / job / "files"
    files.mkdir(parents=True)
    run_script(SCRIPTED[job].prepare, files)
    return Command(SCRIPTED[job].arguments, files.rename(WORK / f"prepared-{job}"))


@functools.lru_cache(maxsize=None)
def commands_of(job):
    if job in SCRIPTED:
        return [scripted_command(job)]
    page, pattern = page_of(job)
    place = WORK / f"page-{job}"
    ran = subprocess.run([SOURCE / "tests/cluster/matrix_page.sh", page, place], stdin=subprocess.DEVNULL,
                         capture_output=True, errors="replace", timeout=WAIT_SECONDS)
    if ran.returncode == SKIPPED:
        raise Unavailable(ran.stdout.strip())
    if ran.returncode != 0:
        raise Failure(f"the commands of {page.name} failed: {ran.stderr}")
    commands = []
    for call in sorted(place.glob("calls/*")):
        arguments = tuple((call / "arguments").read_text().split("\0")[:-1])
        if any(re.fullmatch(pattern, argument) for argument in arguments):
            arguments += MORE_ARGUMENTS.get(job, ())
            commands.append(Command(spread(arguments, call / "files"), call / "files"))
    if not commands:
        raise Failure(f"{page.name} ran no command for {job}")
    return commands
