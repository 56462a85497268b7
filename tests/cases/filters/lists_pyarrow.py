"""A kernel gets the lists that pyarrow wrote: null, empty, long, filtered, and from within a row group."""
import random
import subprocess
import sys

import pyarrow as pa
import pyarrow.parquet as pq

rng = random.Random(int(sys.argv[1]))


def maybe(value):
    return None if rng.random() < 0.1 else value


def some(make):
    return maybe([maybe(make()) for _ in range(5000 if rng.random() < 0.001 else rng.randrange(4))])


def spell(items, take=lambda item: item):
    if items is None:
        return "null"
    return "[" + "".join("," if one is None or take(one) is None else f"{take(one)}," for one in items) + "]"


def run(*arguments, job="./lists.so", status=0):
    done = subprocess.run(["trireme", "run", "-q", job, "--tasks=3", *arguments, "-o", "-"],
                          capture_output=True, text=True)
    assert done.returncode == status, done.stderr
    return done.stderr if status else done.stdout.splitlines()


rows = [{"k": rng.randrange(3), "x": some(lambda: rng.randrange(1000)), "m": maybe([("a", i)]), "deep": [[1]],
         "Jet": some(lambda: {"pt": maybe(rng.randrange(99) + 0.5), "tag": maybe("t" * rng.randrange(9))})}
        for i in range(5000)]
schema = pa.schema({"k": pa.int8(), "x": pa.list_(pa.int32()), "m": pa.map_(pa.string(), pa.int64()),
                    "deep": pa.list_(pa.list_(pa.int8())),
                    "Jet": pa.list_(pa.struct({"pt": pa.float32(), "tag": pa.string()}))})
table = pa.Table.from_pylist(rows, schema)
pq.write_table(table, "1.parquet", row_group_size=3000, data_page_size=500)
pq.write_table(table, "2.parquet", use_dictionary=False, data_page_version="2.0", data_page_size=500)
lines = [spell(row["x"]) + spell(row["Jet"], lambda jet: jet["pt"]) + spell(row["Jet"], lambda jet: jet["tag"]) +
         spell(row["m"], lambda pair: pair[1]) for row in rows]
both = "-p", "fields=x,Jet.pt,Jet.tag,m.value", "?.parquet"
assert run(*both) == 2 * lines
for more in [], ["--skip-bad-records"]:
    assert run(*both, "--where=k=1", *more) == 2 * [line for line, row in zip(lines, rows) if row["k"] == 1]

long = [[i] * (i % 3) for i in range(140000)]
pq.write_table(pa.table({"x": long}), "long.parquet", data_page_size=10000)
assert run("-p", "fields=x", "long.parquet") == [*map(spell, long)]

assert "is no list" in run("-p", "fields=k", "1.parquet", status=3)
assert "cannot convert the list" in run("-p", "fields=x", "--column-types=x:date", "1.parquet", status=3)
assert "does not read" in run("-p", "fields=deep", "1.parquet", status=3)
assert "'Jet.pt' in .fields" in run("-p", "fields=Jet", "1.parquet", status=3)
assert "trm_column_list" in run("-p", "fields=x", "-p", "as-numbers", "1.parquet", status=3)
assert "is a list" in run("-p", "by=x", "1.parquet", job="group", status=3)
