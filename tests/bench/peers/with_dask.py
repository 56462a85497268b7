"""The workloads in Dask, on a local cluster of two processes: with_dask.py JOB OUTPUT INPUT

Its manual advises data frames over bags, Arrow's strings, and partitions that fit a worker many times over.
Writes the time at which Dask was ready to the file `ready`.
"""
import csv
import logging
import sys
import time
from pathlib import Path

import dask.dataframe
from distributed import Client, LocalCluster

LINES = dict(sep="\t", quoting=csv.QUOTE_NONE)


def count_words(lines):
    return lines.str.split(" ").explode().value_counts()


def run(job, output, path):
    table = dask.dataframe.read_csv(path, names=["line"], dtype="string[pyarrow]", na_filter=False, engine="c",
                                    blocksize="32MB", **LINES)
    if job == "wordcount":
        counts = table["line"].map_partitions(count_words, meta=("count", "int64")).reset_index()
        counts.columns = ["word", "count"]
        result = counts.groupby("word").sum().reset_index()
    else:
        result = table.sort_values("line")
    result.to_csv(f"{output}/part-*", header=False, index=False, **LINES)


if __name__ == "__main__":
    with LocalCluster(n_workers=2, threads_per_worker=1, host="127.0.0.1", dashboard_address=None,
                      silence_logs=logging.CRITICAL, local_directory="tmp") as cluster, Client(cluster):
        Path("ready").write_text(str(time.time()))
        run(*sys.argv[1:])
