#!/usr/bin/env python3
"""Trireme beside the tools that a user would pick instead: the section `peers` of bench.sh, which sets
BENCH_BUILD and BENCH_DATA. Prints a Markdown table.

BENCH_WORKLOADS   some of the section's workloads, with commas [all]
BENCH_WITH        contenders, by the beginning of their names [all]. With trireme,baseline the only peer
                  is BENCH_BASELINE, another build's trireme
BENCH_PEERS       a prefix whose bin is searched for peers before PATH. An absent peer is skipped with a note

Contenders run in turn, as whole processes on two cores, from files in the page cache to files. Every result of
every run is compared with the first peer's (digest.c). The exit status is 1 if one failed or a result differs.
"""
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections import namedtuple
from pathlib import Path
from statistics import geometric_mean, median

from workloads import BUILT, HEADLINE, INPUTS, SEARCH, SIZE, beside_baseline, output_of, python_with, setting, workloads

RUNS = int(setting("BENCH_RUNS", 5))
SLOW, LIMIT = 20, 600  # seconds: a slower contender runs only once; is stopped
DATA = Path(os.environ["BENCH_DATA"]).resolve() / str(SIZE)
# A contender's working directory: it reads ../NAME, writes `out`, and may use `tmp`.
WORK = DATA / f"work-{os.getpid()}"
MODULES = ("polars", "pyspark", "distributed", "netCDF4", "xarray")  # needs that are Python's; the others are programs
# Of digest's weighted sum over all numbers of a result. Tables have all digits, the others nine decimals.
TOLERANCE, TABLE_TOLERANCE = 1e-4, 5e-7


# ---- Finding and preparing ------------------------------------------------------------------------------

def say(text):
    print(text, file=sys.stderr, flush=True)


def find(need):
    if need == "pyspark" and not shutil.which("java", path=SEARCH):
        return None
    if need in MODULES:
        return python_with(need)
    return shutil.which(need, path=SEARCH)


def version(need):
    if need in MODULES:
        text = output_of(find(need), "-c", f"import importlib.metadata as m; print(m.version('{need}'))")
    else:
        text = output_of(find(need), *{"kmc": [], "kmc_tools": []}.get(need, ["--version"]))
    number = re.search(r"\d+(\.\d+)+|\d{8}", text)
    return f"{need} {number[0] if number else '?'}"


def generate(name):
    if not (DATA / name).exists():
        say(f"generating {name}")
        DATA.mkdir(parents=True, exist_ok=True)
        subprocess.run(["bash", "-o", "pipefail", "-c", f"{INPUTS[name]} >{name}.new && mv {name}.new {name}"],
                       cwd=DATA, check=True)


# ---- Measuring ------------------------------------------------------------------------------------------

Run = namedtuple("Run", "wall cpu mib lines hash number start", defaults=[0])  # start: a part of `wall`


class Failed(Exception):
    pass


def input_bytes(workload):
    return sum((DATA / name).stat().st_size for name in workload.inputs)


def run_once(workload, contender):
    shutil.rmtree(WORK, ignore_errors=True)
    (WORK / "tmp").mkdir(parents=True)
    for name in workload.inputs:
        with open(DATA / name, "rb", buffering=0) as file:
            while file.read(1 << 20):
                pass
    os.sync()
    environment = dict(os.environ, LC_ALL="C", TMPDIR=str(WORK / "tmp"), PATH=SEARCH)
    warm = 3 * min(SIZE, input_bytes(workload)) >> 20
    with open(WORK / "log", "w") as log:
        process = subprocess.Popen(
            [BUILT / "measure", "report", str(warm), "bash", "-o", "pipefail", "-c", contender.command],
            cwd=WORK, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
    try:
        process.wait(LIMIT)
    except subprocess.TimeoutExpired:
        raise Failed(f"stopped after {LIMIT:g} s") from None
    finally:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGTERM)
            process.wait()
    out, ready, ended = WORK / "out", WORK / "ready", time.time()
    if process.returncode or not out.exists():
        say((WORK / "log").read_text(errors="replace")[-2000:])
        raise Failed(f"exit status {process.returncode}")
    files = sorted(out.glob("part-*")) if out.is_dir() else [out]
    if workload.as_lines:
        files = [WORK / "lines"]
        if subprocess.run(["bash", "-o", "pipefail", "-c", f"{workload.as_lines} >lines"], cwd=WORK).returncode:
            raise Failed("its result cannot be read")
    wall, cpu, kib = map(float, (WORK / "report").read_text().split())
    lines, digest, number = subprocess.check_output([BUILT / "digest", workload.check, *files], text=True).split()
    start = wall - (ended - float(ready.read_text())) if ready.exists() else 0
    return Run(wall, cpu, kib / 1024, int(lines), digest, float(number), start)


def is_peer(name):
    return not name.startswith("trireme")


def measure(workload, contenders, problems, turns):
    """Returns the runs of each contender whose results are all right."""
    runs = {contender.name: [] for contender in contenders}
    for turn in range(turns):
        first = turn % len(contenders)
        for contender in contenders[first:] + contenders[:first]:
            own = runs.get(contender.name)
            if own is None or (own and (contender.once or own[0].wall > SLOW)):
                continue
            try:
                own.append(run_once(workload, contender))
                say(f"{workload.name:13} {contender.name:17}" + "{:7.2f} s {:7.2f} s CPU {:6.0f} MiB".format(*own[-1]))
            except Failed as why:
                problems.append(f"{workload.name}: {contender.name} failed: {why}")
                say(problems[-1])
                del runs[contender.name]
    judge = next(filter(is_peer, runs), None)
    tolerance = TABLE_TOLERANCE if workload.check.startswith("table") else TOLERANCE
    right = judge and runs[judge][0]
    for name, own in list(runs.items()) if judge else []:
        if not all(run.lines and (run.lines, run.hash) == (right.lines, right.hash) and
                   abs(run.number - right.number) <= tolerance for run in own):
            problems.append(f"{workload.name}: the result of {name} is empty or differs from that of {judge}")
            del runs[name]
    return runs


# ---- Tables ---------------------------------------------------------------------------------------------

def seconds(value):
    return f"{value:.3f}" if value < 0.1 else f"{value:.2f}"


def ratios_of_turns(own: list[float], peer: list[float]) -> list[float]:
    """A contender that ran only once counts for every turn."""
    return [a / b for a, b in zip(own, peer * len(own) if len(peer) == 1 else peer)]


def paired_ratio(own, peer):
    """The median and the range of the ratios within a turn."""
    ratios = ratios_of_turns(own, peer)
    spread = f" ({min(ratios):.2f}–{max(ratios):.2f})" if len(ratios) > 1 else ""
    return f"**{median(ratios):.2f}**{spread}"


def table(head, rows):
    for row in [head, ["---"] * len(head), *rows]:
        print("| " + " | ".join(map(str, row)) + " |")
    print()


def report(results):
    """Returns the ratios."""
    rows, headline, ratios = [], [], []
    for workload, runs in results:
        middle = {name: Run(*(median(run[i] for run in own) for i in range(3)), *own[0][3:])
                  for name, own in runs.items()}
        peers = sorted(filter(is_peer, middle), key=lambda name: middle[name].wall)
        if "trireme" not in middle:
            continue
        own, ranks = middle["trireme"], middle.get("trireme -n 2")
        row = [workload.name, seconds(own.wall), seconds(ranks.wall) if ranks else "", f"{own.mib:.0f}"]
        if peers:
            best = middle[peers[0]]
            walls = [[run.wall for run in runs[name]] for name in ("trireme", peers[0])]
            row += [peers[0], seconds(best.wall), f"{best.mib:.0f}", paired_ratio(*walls),
                    ", ".join(f"{peer} {seconds(middle[peer].wall)}" for peer in peers[1:])]
            ratios.append(median(ratios_of_turns(*walls)))
            headline += [ratios[-1]] * (workload.name in HEADLINE)
        rows.append(row if peers else row + ["", "", "", "unchecked", ""])
    head = ["workload", "Trireme s", "with `-n 2`", "MiB", "fastest peer", "s", "MiB", "ratio", "other peers, s"]
    if not any(row[2] for row in rows):
        head, *rows = [row[:2] + row[3:] for row in [head, *rows]]
    table(head, rows)
    if len(headline) == len(HEADLINE):
        print(f"- geometric mean of the first {len(headline)} ratios: {geometric_mean(headline):.2f}; "
              f"the worst: {max(headline):.2f}")
    return ratios


def report_with_mean(results):
    ratios = report(results)
    if len(ratios) == len(results) > 1:
        print(f"- geometric mean of all {len(ratios)} ratios: {geometric_mean(ratios):.2f}; "
              f"the worst: {max(ratios):.2f}")


def chosen(variable):
    return [name for name in setting(variable, "").split(",") if name]


def is_wanted(contender):
    return contender.name.startswith(tuple(chosen("BENCH_WITH") or [""]))


def compare(selected, show=report, turns=RUNS):
    """Measures the workloads, shows the results and returns the problems."""
    names = [workload.name for workload in selected]
    if set(chosen("BENCH_WORKLOADS")) - set(names):
        sys.exit("BENCH_WORKLOADS takes some of: " + ",".join(names))
    selected = [workload for workload in selected if workload.name in (chosen("BENCH_WORKLOADS") or names)]
    if "baseline" in chosen("BENCH_WITH"):
        selected = list(map(beside_baseline, selected))
    for workload in selected:
        for name in workload.inputs:
            generate(name)
    cores = sorted(os.sched_getaffinity(0))[:2]
    os.sched_setaffinity(0, cores)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    results, problems, used, absent = [], [], set(), set()
    try:
        for workload in selected:
            wanted = list(filter(is_wanted, workload.contenders))
            absent |= {need for c in wanted for need in c.needs if not find(need)}
            present = [c for c in wanted if absent.isdisjoint(c.needs)]
            used |= {need for c in present for need in c.needs}
            if present:
                results.append((workload, measure(workload, present, problems, turns)))
    except KeyboardInterrupt:
        problems.append("interrupted")
    shutil.rmtree(WORK, ignore_errors=True)
    show(results)
    print("- versions: " + ", ".join(map(version, sorted(used))))
    for note in [f"skipped, not found: {need}" for need in sorted(absent)] + problems:
        print("- " + note)
    return problems


if __name__ == "__main__":
    sys.exit(1 if compare(workloads()) else 0)
