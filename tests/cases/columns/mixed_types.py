"""Compares jobs over files of mixed types with DuckDB: mixed_types.py SEED..."""
import random
import subprocess
import sys

import duckdb

# Each family has a value for n from -20 to 19, types for its files, and a type that holds them all.
FAMILIES = [
    ("n", ["tinyint", "int", "bigint"], "int64", "bigint"),
    ("n + 20", ["utinyint", "smallint", "uinteger", "ubigint"], "uint64", "ubigint"),
    ("n / 4", ["int", "float", "double", "decimal(9,2)", "decimal(30,5)"], "double", "double"),
    ("n / 8", ["smallint", "decimal(4,1)", "decimal(18,3)", "decimal(25,4)"], "decimal(30,4)", "decimal(30,4)"),
    ("make_timestamp(n * 43200000000)", ["date", "timestamp_ms", "timestamp"], "timestamp(6)", "timestamp")]


def make(name, key, value):
    """Writes three files, of which one lacks v, and a table of their rows. Returns their pattern."""
    duckdb.sql(f"CREATE OR REPLACE TABLE {name} (id bigint, k {key[3]}, v {value[3]})")
    lacking = random.randrange(3)
    for i in range(3):
        rows = ",".join(f"({i * 100 + row}, {random.choice([*range(-20, 20), 'NULL', 'NULL'])})" for row in range(60))
        cells = f"id, ({key[0]})::{random.choice(key[1])} k"
        if i != lacking:
            cells += f", ({value[0]})::{random.choice(value[1])} v"
        duckdb.sql(f"COPY (SELECT {cells} FROM (VALUES {rows}) t(id, n)) TO '{name}{i}.parquet'")
        duckdb.sql(f"INSERT INTO {name} BY NAME FROM '{name}{i}.parquet'")
    return f"{name}?.parquet"


def check(job, key, query, ordered=False):
    """Parquet settles the types by itself, and text needs that of the key."""
    output, options = random.choice([("out.parquet", ""), ("out.csv", f"--single --column-types k:{key[2]}")])
    command = f"trireme run {job} {options} --absent-as-null --tasks 3 -q --overwrite -o {output}"
    subprocess.run(command.split(), check=True)
    duckdb.sql(f"CREATE OR REPLACE TABLE got AS {query} LIMIT 0; COPY got FROM '{output}'")
    got, want = ([repr(row) for row in duckdb.sql(text).fetchall()] for text in ("FROM got", query))
    assert want and (got == want if ordered else sorted(got) == sorted(want)), (command, got[:5], want[:5])


def play(key):
    value = random.choice(FAMILIES[:4])
    one, two = make("a", key, value), make("b", key, value)
    check(f"sort {one} -p key=k,v:r", key, "FROM a ORDER BY k NULLS FIRST, v DESC NULLS LAST, id", ordered=True)
    check(f"group {one} -p by=k -p sum=v -p max=v", key, "SELECT k, count(*), sum(v), max(v) FROM a GROUP BY k")
    way, kind = random.choice([("-p unsorted -p left-outer", "LEFT"), ("-p left-outer -p right-outer", "FULL"),
                               ("-p balance", "INNER")])
    check(f"join left={one} right={two} -p left-field=k -p right-field=k -p match-nulls=false {way}", key,
          f"SELECT k, a.id, a.v, b.id x, b.v y FROM a {kind} JOIN b USING (k)")


duckdb.sql("SET threads = 1")
for argument in sys.argv[1:]:
    random.seed(int(argument))
    for family in FAMILIES:
        play(family)
