"""Four sections of bench.sh. They measure as compare.py does, and have its settings.

    compare_tables.py questions   db-benchmark's ten group-bys and five joins
    compare_tables.py shapes      inputs and patterns that a fast path may miss
    compare_tables.py growth      CPU time for ten times the rows and keys
    compare_tables.py plans       CPU time of two executors with the tasks that are planned for many
"""
import json
import subprocess
import sys
from statistics import median

import compare
import table_workloads as jobs
from workloads import BUILD, Workload, workloads

MANY_EXECUTORS = 128
Results = list[tuple[Workload, dict[str, list[compare.Run]]]]


def checked(workload: Workload, suffix: str = "") -> Workload:
    """Keeps Trireme, and DuckDB to check its results."""
    judge = next(one for one in workload.contenders if one.name == "duckdb")
    return workload._replace(name=workload.name + suffix,
                             contenders=[workload.contenders[0], judge._replace(once=True)])


def cpu_cells(before: list[compare.Run], after: list[compare.Run]) -> list[str]:
    first, second = (median(run.cpu for run in runs) for runs in (before, after))
    return [compare.seconds(first), compare.seconds(second), f"**{second / first:.2f}**"]


def growth() -> list[Workload]:
    return [checked(jobs.g3()), checked(jobs.g3("groups-10x.csv"), "-10x"),
            checked(jobs.pagerank()), checked(jobs.pagerank("links-10x"), "-10x")]


def report_growth(results: Results) -> None:
    own = {workload.name: runs["trireme"] for workload, runs in results if "trireme" in runs}
    compare.table(["workload", "CPU s", "with ten times the rows and keys", "ratio"],
                  [[name, *cpu_cells(own[name], own[f"{name}-10x"])] for name in own if f"{name}-10x" in own])


def with_plan_for_many(workload: Workload) -> Workload:
    """Runs the job once on many executors, and adds a contender with as many maps and partitions as it had."""
    own, judge = checked(workload).contenders
    own = own._replace(command=own.command.replace(" --single", ""))
    compare.generate(workload.inputs[0])
    compare.run_once(workload, own._replace(command=f"{own.command} --executors {MANY_EXECUTORS}"))
    status = json.loads(subprocess.check_output([BUILD / "trireme", "status", "--json", compare.WORK / "out"]))
    maps, partitions = (status["tasks"][stage]["total"] for stage in ("map", "reduce"))
    options = f"--tasks {maps} --partitions {partitions}"
    planned = own._replace(name=f"trireme {options}", command=f"{own.command} {options}")
    return workload._replace(contenders=[own, planned, judge])


def plans() -> list[Workload]:
    wordcount = next(one for one in workloads() if one.name == "wordcount")
    return [with_plan_for_many(jobs.g3()), with_plan_for_many(wordcount)]


def report_plans(results: Results) -> None:
    rows = []
    for workload, runs in results:
        own, planned = (one.name for one in workload.contenders[:2])
        if own in runs and planned in runs:
            rows.append([workload.name, f"`{planned.removeprefix('trireme ')}`", *cpu_cells(runs[own], runs[planned])])
    compare.table(["workload", f"plan for {MANY_EXECUTORS} executors", "CPU s", "with that plan", "ratio"], rows)


SECTIONS = {"questions": (jobs.questions, compare.report_with_mean), "shapes": (jobs.shapes, compare.report),
            "growth": (growth, report_growth), "plans": (plans, report_plans)}
select, show = SECTIONS[sys.argv[1]]
sys.exit(1 if compare.compare(select(), show) else 0)
