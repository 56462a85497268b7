"""The workloads of table_workloads.py in Polars: with_polars_tables.py JOB OUTPUT INPUT..."""
import sys

import polars as pl

job, output, *inputs = sys.argv[1:]
col = pl.col


def group(by: str, *aggregates: pl.Expr) -> pl.LazyFrame:
    return pl.scan_csv(inputs[0]).group_by(by.split()).agg(*aggregates)


def join(key: str, how: str = "inner") -> pl.LazyFrame:
    return pl.scan_csv(inputs[0]).join(pl.scan_csv(inputs[1]), on=key, how=how).select(key, pl.exclude(key))


JOBS = {
    "g1": lambda: group("id1", col("v1").sum()),
    "g2": lambda: group("id1 id2", col("v1").sum()),
    "g3": lambda: group("id3", col("v1").sum(), col("v3").mean()),
    "g4": lambda: group("id4", col("v1", "v2", "v3").mean()),
    "g5": lambda: group("id6", col("v1", "v2", "v3").sum()),
    "g6": lambda: group("id4 id5", col("v3").median(), col("v3").std().alias("sd")),
    "g7": lambda: group("id3", col("v1").max() - col("v2").min()),
    "g8": lambda: group("id6", col("v3").top_k(2)).explode("v3"),
    "g9": lambda: group("id2 id4", pl.corr("v1", "v2") ** 2),
    "g10": lambda: group("id1 id2 id3 id4 id5 id6", pl.len(), col("v3").sum()),
    "j1": lambda: join("id1"),
    "j2": lambda: join("id2"),
    "j3": lambda: join("id2", "left"),
    "j4": lambda: join("id5"),
    "j5": lambda: join("id3"),
    "doubles": lambda: group("id", col("a", "b", "c").mean()),
    "quoted": lambda: group("id1", col("v1").sum()),
    "top": lambda: pl.scan_csv(inputs[0]).top_k(10, by="v3"),
    "wide-few": lambda: group("c1", col("c100", "c200").sum()),
    "wide-all": lambda: group("c1", pl.all().sum()),
    "long-keys": lambda: group("path", col("v").sum()),
}
JOBS[job]().sink_csv(output, maintain_order=False)
