"""Filters Parquet, with and without statistics, and its CSV, and compares the rows with DuckDB's."""
import random
import subprocess
import sys
from datetime import date, datetime, timedelta
from decimal import Decimal
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
from duckdb import execute

ROWS, GROUP = 3000, 100
rng = random.Random(int(sys.argv[1]))
COLUMNS = {  # each has its type in Arrow and in SQL, and ascends
    "big": (pa.int64(), "BIGINT", lambda i: 2**60 + i),
    "unsigned": (pa.uint32(), "UINTEGER", lambda i: 2**31 + i),
    "f32": (pa.float32(), "FLOAT", lambda i: i / 10),
    "f64": (pa.float64(), "DOUBLE", lambda i: i / 10),
    "price": (pa.decimal128(12, 2), "DECIMAL(12,2)", lambda i: Decimal(i) / 100),
    "wide": (pa.decimal128(30, 2), "DECIMAL(30,2)", lambda i: 10**20 + Decimal(i) / 100),
    "word": (pa.string(), "VARCHAR", lambda i: "w" * 300 + chr(400 + i)),
    "flag": (pa.bool_(), "BOOLEAN", lambda i: i > 0),
    "d": (pa.date32(), "DATE", lambda i: date(1970, 1, 1) + timedelta(7 * i)),
    "t": (pa.timestamp("ms"), "TIMESTAMP", lambda i: datetime(1970, 1, 1) + timedelta(seconds=400000.25 * i))}
PARTS = {"d.year": 1970, "t.year": 1969, "d.month": 3, "t.day": 15, "t.hour": 7}


def output(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout.splitlines()


def duckdb(sql):
    return [row[0] for statement in sql.split(";") for row in execute(statement).fetchall()]


def trireme(*arguments):
    return output("trireme", "run", "-q", "--tasks", "5", *arguments, "-o", "-")[1:]


def cell(name, row):
    if rng.random() < 0.05 or row // GROUP == 7:
        return None
    if name in ("f32", "f64") and (rng.random() < 0.01 or row // GROUP == 9):
        return float("nan")
    return COLUMNS[name][2]((row - ROWS // 2) // 10)


def condition(name):
    """Returns it for Trireme and in SQL. Half of the constants are the edge of a row group."""
    op = rng.choice(["=", "!=", "<", "<=", ">", ">="])
    if name in PARTS:
        return f"{name}{op}{PARTS[name]}", f"{name[2:]}({name[0]}) {op} {PARTS[name]}"
    value = COLUMNS[name][2](10 * rng.randrange(-14, 14) + rng.choice([0, 3, 5, 9]))
    number = f" AND NOT isnan({name})" if name in ("f32", "f64") else ""
    return f"{name}{op}{value}", f"{name} {op} '{value}'::{COLUMNS[name][1]}{number}"


def write_files():
    table = pa.table({"id": range(ROWS), **{name: pa.array([cell(name, row) for row in range(ROWS)], about[0])
                                            for name, about in COLUMNS.items()}})
    pq.write_table(table, "1.parquet", row_group_size=GROUP)
    pq.write_table(table, "2.parquet", row_group_size=7 * GROUP, write_statistics=False)
    duckdb("COPY (FROM '2.parquet') TO '3.parquet' (ROW_GROUP_SIZE 2048); COPY (FROM '2.parquet') TO 'a.csv'")


def compare_rows():
    trials = [[name] for name in [*COLUMNS, *PARTS]] + [rng.sample([*COLUMNS], 2) for _ in range(3)]
    conditions = [[condition(name) for name in names] for names in trials]
    answers = duckdb(";".join("SELECT 'ids ' || coalesce(string_agg(id, ' ' ORDER BY id), '') FROM '2.parquet' WHERE " +
                              " AND ".join(sql for _, sql in both) for both in conditions))
    assert len(answers) == len(trials)
    for names, both, answer in zip(trials, conditions, answers):
        where, ids = [f"--where={own}" for own, _ in both], answer.split()[1:]
        assert trireme("grep", "-p", "pattern=^", "--columns=id", *where, "[123].parquet") == 3 * ids, where
        if {"big", "f64", "t", "d.month"}.issuperset(names):
            found = trireme("group", "-p", "by=id", "--records=csv", "--header", *where, "a.csv")
            assert sorted(found) == sorted(f"{one},1" for one in ids), where


def compare_parts_and_winners():
    assert sorted(trireme("group", "-p", "by=t.year,d.month", "1.parquet")) == sorted(
        duckdb("SELECT concat(year(t), ',', month(d), ',', count(*)) FROM '2.parquet' GROUP BY year(t), month(d)"))
    for field in "f64", "t.day":  # few rows are read late, and many at once
        top = ["top", "-p", f"field={field}", "--where=d.month<7", "[123].parquet"]
        assert trireme(*top, "-p", "n=60") == trireme(*top, "-p", "n=100")[:60]


def check_skipping():
    damaged = bytearray(Path("1.parquet").read_bytes())
    damaged[4:40] = b"\xff" * 36
    Path("damaged.parquet").write_bytes(damaged)
    assert trireme("grep", "-p", "pattern=^", "--columns=id", f"--where=id={GROUP}", "damaged.parquet") == [str(GROUP)]
    assert len(trireme("top", "-p", "field=big", "damaged.parquet")) == 10


write_files()
compare_rows()
compare_parts_and_winners()
check_skipping()
