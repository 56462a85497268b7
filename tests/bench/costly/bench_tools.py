"""The section `tools` of bench.sh: one screen under Trireme and under other tools, each used as its manual advises.

    bench_tools.py BUILD SOURCE

A case reads its ligand and the receptor, notes its process in `calls`, and sleeps for as long as the receptor says.
"""
import ctypes
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
CASES, TIMED_CASES, LAUNCHES_MAX = 20, 1000, 3
PROGRAM = """#include <stdio.h>
#include <unistd.h>
int dock(const char *ligand)
{
    int ms = 0, charge = 0;
    FILE *receptor = fopen("receptor", "r"), *structure = fopen(ligand, "r"), *calls = fopen("calls", "a");
    if (fscanf(receptor, "%d", &ms) + fscanf(structure, "%d", &charge) != 2)
        return -1;
    fprintf(calls, "%d\\n", getpid());
    fclose(calls);
    usleep(1000 * ms);
    return charge;
}
"""
MAIN = 'int main(int argc, char **argv) { return printf("%d\\n", dock(argv[1])) < 0; }\n'
KERNEL = """#include <trireme.h>
int dock(const char *ligand);
static int map(trm_task *task, const trm_record *ligand)
{
    trm_emitf(task, ligand->data, ligand->len, "%d", dock(ligand->data));
    return 0;
}
TRM_JOB(screen, .in = {{.map = map, .task_records = 1}});
"""
SNAKEFILE = """rule all:
    input: expand("out/{ligand}", ligand=open("ligands").read().split())
rule dock:
    input: "in/{name}", "receptor", "dock"
    output: "out/in/{name}"
    shell: "./dock {input[0]} >{output}"
"""


@dataclass
class Tool:
    name: str
    command: str
    results: str  # a pattern of the files whose lines end with a score
    text: str = ""  # what the user writes beside the command
    declared: str = "none"


TOOLS = [Tool("a Trireme kernel", "trireme run ./screen.so ligands -o out", "out/part-*", KERNEL),
         Tool("`trireme each`", "trireme each -o out ./dock :::: ligands", "out/part-*"),
         Tool("GNU parallel", "mkdir -p out && parallel --joblog log --resume-failed './dock {} >out/{/}' :::: ligands",
              "out/*", declared="the output"),
         Tool("Snakemake", "snakemake --cores all --keep-going --rerun-incomplete", "out/in/*", SNAKEFILE,
              "3 inputs and the output")]


def prepare(cases: int, case_ms: int, source: Path) -> None:
    Path("in").mkdir()
    for number in range(cases):
        Path(f"in/{number}").write_text("1\n")
    files = {"ligands": "".join(f"in/{number}\n" for number in range(cases)), "receptor": f"{case_ms}\n",
             "calls": "", "dock.c": PROGRAM, "main.c": PROGRAM + MAIN, "screen.c": KERNEL, "Snakefile": SNAKEFILE}
    for name, text in files.items():
        Path(name).write_text(text)
    subprocess.run(["cc", "-O2", "main.c", "-o", "dock"], check=True)
    subprocess.run(["cc", "-O2", "-fPIC", "-shared", f"-I{source}/jobs", "screen.c", "dock.c", "-o", "screen.so"],
                   check=True)


def start(tool: Tool) -> "subprocess.Popen[bytes]":
    return subprocess.Popen(tool.command, shell=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def calls() -> list[str]:
    return Path("calls").read_text().split()


def score(tool: Tool) -> int:
    return sum(int(line.split()[-1]) for path in Path().glob(tool.results) for line in path.read_text().splitlines())


def repeat(tool: Tool, right_score: int) -> str:
    before = len(calls())
    assert start(tool).wait() == 0
    return f"{len(calls()) - before}" + ("" if score(tool) == right_score else ", so the result is stale")


def cost(tool: Tool, source: Path) -> Iterator[str]:
    prepare(TIMED_CASES, 0, source)
    before = os.times()
    assert start(tool).wait() == 0 and score(tool) == TIMED_CASES
    try:
        while True:  # orphans count too
            os.wait()
    except ChildProcessError:
        after = os.times()
    seconds = after.children_user + after.children_system - before.children_user - before.children_system
    yield f"{1000 * seconds / TIMED_CASES:.1f}"


def mishaps(tool: Tool, source: Path) -> Iterator[str]:
    prepare(CASES, 300, source)
    job, launches = start(tool), 1
    while len(calls()) < CASES // 2:
        time.sleep(0.01)
    os.kill(int(calls()[-1]), signal.SIGKILL)
    while job.wait() != 0 and launches < LAUNCHES_MAX:
        job, launches = start(tool), launches + 1
    assert job.wait() == 0 and score(tool) == CASES
    yield f"{len(calls()) - CASES}" + (", in a second launch" if launches == 2 else "")
    assert launches <= 2
    time.sleep(1)  # for tools that compare times
    Path("in/7").write_text("2\n")
    yield repeat(tool, CASES + 1)
    Path("receptor").touch()
    yield repeat(tool, score(tool))


def main() -> None:
    build, source = Path(sys.argv[1]), Path(sys.argv[2])
    os.environ["PATH"] = f"{build}:{os.environ['PATH']}"
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    for program in "parallel", "snakemake":
        if not shutil.which(program):
            print(f"- skipped, not found: {program}")
            return
    print("| tool | lines written | files declared | CPU ms for a case | cases run again after one is killed "
          "| after one ligand is edited | after `touch receptor` |\n" + "| --- " * 7 + "|")
    for tool in TOOLS:
        row = [tool.name, str(1 + tool.text.count("\n")), tool.declared]
        for measure in cost, mishaps:
            with tempfile.TemporaryDirectory() as place:
                os.chdir(place)
                row += measure(tool, source)
        print(f"| {' | '.join(row)} |", flush=True)


if __name__ == "__main__":
    main()
