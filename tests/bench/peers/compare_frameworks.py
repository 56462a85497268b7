"""The section `frameworks` of bench.sh: Trireme under mpirun beside Spark and Dask, with the settings of compare.py.

Their start, until they could take a job, is given apart. Trireme's is not: both ratios count it.
"""
import sys
from statistics import median

from compare import compare, is_peer, paired_ratio, seconds, table
from workloads import TEN_ROUNDS, Workload, dask, spark, trireme

OWN = "trireme -n 2"


def beside(name, source, check, job, *peers):
    own = [contender for contender in trireme(f"run {job} ../{source}") if contender.name == OWN]
    return Workload(name, [source], check, [*own, *peers])


def show(results):
    rows = []
    for workload, runs in results:
        own = [run.wall for run in runs.get(OWN, [])]
        for peer in filter(is_peer, runs if own else []):
            whole, start = [run.wall for run in runs[peer]], [run.start for run in runs[peer]]
            rows.append([workload.name, seconds(median(own)), peer, seconds(median(whole)), seconds(median(start)),
                         paired_ratio(own, whole), paired_ratio(own, [a - b for a, b in zip(whole, start)])])
    table(["workload", "Trireme s", "peer", "s", "its start, s", "ratio", "without that start"], rows)


WORKLOADS = [
    beside("wordcount", "text", "set", "wordcount", spark("wordcount", "../text"), dask("wordcount", "../text")),
    beside("sort-lines", "text", "ordered", "sort", spark("sort", "../text"), dask("sort", "../text")),
    beside("pagerank", "links", "numbers", f"pagerank {TEN_ROUNDS}", spark("pagerank", "../links"))]

if __name__ == "__main__":
    sys.exit(1 if compare(WORKLOADS, show) else 0)
