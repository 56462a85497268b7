"""Compares jobs from Parquet to Parquet with DuckDB on seeded tables: round_trips.py SEED..."""
import random
import re
import subprocess
import sys

import duckdb
import pandas

# h is a hash of the row, and n the same from -50 to 49.
COLUMNS = {
    "i8": "n::tinyint", "i16": "(n * 600)::smallint", "i32": "(h % 2000000000)::int", "i64": "(h // 99999)::bigint * n",
    "least": "-9223372036854775758 + n", "u8": "(h % 256)::utinyint", "u32": "(h >> 32)::uinteger", "u64": "h",
    "f32": "(n / 7)::float", "f64": "n / 4", "truth": "n > 0", "day": "date '1970-01-01' + n::int * 997",
    "clock": "time '12:00:00' + to_microseconds(n * 12345678)", "stamp": "make_timestamp(n * 12345678901234)",
    "ms": "make_timestamp(n * 123456789000)::timestamp_ms", "ns": "make_timestamp(n * 123456789)::timestamp_ns",
    "zoned": "to_timestamp(n * 1000003)", "cents": "(n * 1.01)::decimal(7, 2)",
    "money": "(2000000000.01 * n)::decimal(15, 2)", "fine": "(123456789.10000001 + n)::decimal(18, 8)",
    "wide": "(12345678901.0123456789 * n::tinyint)::decimal(30, 10)", "token": "md5(n::text)::uuid",
    "word": "['', 'NA', 'a,b', 'say \"x\"', 'two' || chr(10) || 'lines', ' ', 'Tromsø', 'z'][1 + n % 4 + 4]",
    "note": "repeat('ab', (h % 150)::int)", "raw": "['\\xff\\x00'::blob, ''::blob, 'b'::blob][2 + n % 2]"}


def make(path, seed, rows):
    cells = []
    for name, value in COLUMNS.items():
        cell = re.sub(r"\bn\b", "((h % 100)::bigint - 50)", f'CASE WHEN h % 11 > 0 THEN {value} END "{name}"')
        cells.append(re.sub(r"\bh\b", f"hash(id || ' {seed} {name}')", cell))
    duckdb.sql(f"COPY (SELECT id, {', '.join(cells)} FROM range({rows}) t(id) ORDER BY id) "
               f"TO '{path}' (ROW_GROUP_SIZE 2048)")


def check(job, query, ordered=False):
    output, files = random.choice([("one.parquet", "one.parquet"), ("parts", "parts/*.parquet")])
    options = f"--format parquet --split-size 50K --partitions {random.randint(1, 4)} -q --overwrite -o {output}"
    subprocess.run(f"trireme run {job} {options}".split(), check=True)
    got, want = duckdb.sql(f"FROM '{files}'"), duckdb.sql(query)
    assert got.types == want.types, (job, got.types, want.types)
    rows = [[repr(row) for row in table.select("columns(*)::text").fetchall()] for table in (got, want)]
    assert len(rows[0]) == len(rows[1]) == len(pandas.read_parquet(output)) > 0, job
    for one, other in zip(*(rows if ordered else map(sorted, rows))):
        assert one == other, (job, one, other)


def play(seed):
    random.seed(seed)
    make("a.parquet", seed, 5000)
    make("b.parquet", seed + 1, 40)
    names = random.sample(list(COLUMNS), len(COLUMNS))
    for one, two in ("word", "least"), ("f64", "u64"), names[0:2], names[2:4]:
        check(f"sort a.parquet -p key={one},{two}:r",
              f'FROM a.parquet ORDER BY "{one}" NULLS FIRST, "{two}" DESC NULLS LAST, id', ordered=True)
    for keys in ["word"], names[4:6], names[6:]:
        listed = ",".join(f'"{name}"' for name in keys)
        check(f"group a.parquet -p by={','.join(keys)} -p sum=i16,f64,cents,money,fine,wide -p text-bytes=40 "
              "-p min=fine,word,day,f32 -p max=wide,u64,zoned,cents -p mean=i8",
              f"SELECT {listed}, count(*), sum(i16)::bigint, sum(f64), sum(cents), sum(money), sum(fine), sum(wide), "
              "min(fine), min(word), min(day), min(f32), max(wide), max(u64), max(zoned), max(cents), "
              "sum(i8) / count(i8) FROM a.parquet GROUP BY ALL")
    check("distinct -p lines --allow overlap a.parquet a.parquet", "FROM a.parquet")
    check("distinct -p lines -p field=word a.parquet", "SELECT DISTINCT word FROM a.parquet")
    check("sample -p n=99 b.parquet", "FROM b.parquet")
    check("top -p field=u64 -p n=99 a.parquet", "FROM a.parquet ORDER BY u64 DESC LIMIT 99", ordered=True)
    duckdb.sql("COPY (SELECT id * 2 id, word i8, day word FROM b.parquet) TO 'c.parquet'")
    for way in "", "-p unsorted":
        check(f"join left=b.parquet right=c.parquet -p left-outer {way}",
              "SELECT b.*, c.i8 x, c.word y FROM b.parquet b LEFT JOIN c.parquet c USING (id)")


duckdb.sql("SET threads = 1")
for argument in sys.argv[1:]:
    play(int(argument))
