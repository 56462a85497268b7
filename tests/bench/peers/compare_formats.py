"""The section `formats` of bench.sh. It measures as compare.py does, and has its settings.

BENCH_PARTS       some of arrays,climate,parquet,tables,baseline,memory [all]
BENCH_BASELINE    another build's trireme, for the text jobs of the part `baseline`
BENCH_MEMORY_MIB  --memory in the part `memory` [128]
"""
import sys

import compare
import format_workloads as jobs
import science_workloads as science
from workloads import BUILD, python_with, setting


def report_memory(results):
    compare.table(["workload", "input MB", "s", "peak MiB of all processes", f"of `--memory {jobs.MEMORY_MIB}M`"], [
        [job.name, compare.input_bytes(job) // 10**6, compare.seconds(run.wall), f"{run.mib:.0f}",
         f"{run.mib / jobs.MEMORY_MIB:.0%}"] for job, runs in results for run in runs.get("trireme", [])])


def workloads_of(part):
    return [job for module in (jobs, science) if hasattr(module, part) for job in getattr(module, part)()]


def main():
    config = (BUILD / "config.h").read_text()
    arrays = {"netCDF4": python_with("netCDF4"),
              "a build with HDF5 and NetCDF": "HAVE_HDF5 1" in config and "HAVE_NETCDF 1" in config}
    parquet = {"pyarrow": python_with("pyarrow"), "a build with Parquet": "HAVE_PARQUET 1" in config}
    parts = {"arrays": ("Mean over time", arrays, compare.report_with_mean, compare.RUNS),
             "climate": ("Groups of dates, and a box", arrays, compare.report, compare.RUNS),
             "tables": ("Parquet to Parquet, and few rows", parquet, compare.report, compare.RUNS),
             "parquet": ("Parquet", parquet, compare.report_with_mean, compare.RUNS),
             "baseline": ("Text, beside another build", {"BENCH_BASELINE": setting("BENCH_BASELINE", "")},
                          compare.report_with_mean, compare.RUNS),
             "memory": ("Memory, at one and ten times the size", {**arrays, **parquet}, report_memory, 1)}
    if set(compare.chosen("BENCH_PARTS")) - set(parts):
        sys.exit("BENCH_PARTS takes some of: " + ",".join(parts))
    problems = []
    for part in compare.chosen("BENCH_PARTS") or parts:
        title, needs, report, turns = parts[part]
        print(f"### {title}\n")
        absent = [need for need, found in needs.items() if not found]
        if absent:
            print("- skipped, it needs " + " and ".join(absent))
        else:
            problems += compare.compare(workloads_of(part), report, turns)
        print(flush=True)
        if "interrupted" in problems:
            break
    return 1 if problems else 0


sys.exit(main())
