"""seeded_tables.py FIRST END: runs group, join, top, sort and distinct on seeded CSV, and compares with Python.

A second job reads each output, written twice into one file, and must find the rows that Python finds.
"""
import collections
import csv
import io
import json
import math
import random
import subprocess
import sys
from fractions import Fraction
from pathlib import Path

TEXTS = ["a", "b", "ab", "", " ", "a ", "x,y", 'q"', '"', "l\nm", "r\r\ns", "#t", "# ", "%", "é", "p" * 70, ";", "\t",
         "0", "NA", "k", "w"]
NUMBERS = ["0", "-0", "1", "-1", "0.1", "0.2", "-0.000001", "999999999.999999", "1e3", "2.50", "007", "+4", ".5", "5.",
           "9007199254740993", "9007199254740993.0", "9007199254740992", "-9223372036854775808", "18446744073709551615"]
MISSING = ["", "NA", "NULL", "NaN", "\\N"]
WORDS = ["Bonn", "Bonn, Beuel", "NA", "Zürich", 'a "b"', "Frankfurt am Main", "Frankfurt an der Oder"]


def make(draw, path, names):
    """Writes rows of a key, a number, another key and a word. Returns them, and the separator."""
    keys = ["".join(draw.choices(TEXTS, k=draw.choice([1, 1, 2]))) for _ in range(draw.choice([2, 30, 300]))]
    numbers = draw.sample(NUMBERS + MISSING, draw.choice([2, 6, len(NUMBERS)]))
    rows = [["a", "1", "b", "Ulm"]]
    rows += [[draw.choice(keys), draw.choice(numbers), draw.choice(keys[:4]), draw.choice(WORDS)]
             for _ in range(draw.choice([3, 30, 90]))]
    separator = draw.choice(",,,\t;")
    with open(path, "w", newline="", encoding="utf-8") as file:
        csv.writer(file, delimiter=separator, lineterminator=draw.choice(["\n", "\r\n"]),
                   quoting=draw.choice([csv.QUOTE_MINIMAL, csv.QUOTE_ALL])).writerows([names, *rows])
    return rows, separator


def names_of(columns):
    return ",".join("kvwt"[i] for i in columns)


def check_group(draw, run, rows, _):
    by = draw.choice([[], [0], [2], [0, 2], [2, 0]])
    groups = collections.defaultdict(list)
    for row in rows:
        groups[tuple(row[i] for i in by)].append(row)
    for *key, count, total, least, first, most, last, mean in run(
            f"group -p by={names_of(by)} -p sum=v -p min=v,t -p max=v,t -p mean=v l"):
        its = groups.pop(tuple(key))
        numbers, words = [Fraction(row[1]) for row in its if row[1] not in MISSING], [row[3] for row in its]
        assert (int(count), first, last) == (len(its), min(words), max(words))
        if numbers:
            assert [*map(Fraction, (total, least, most))] == [sum(numbers), min(numbers), max(numbers)]
            assert math.isclose(float(mean), sum(numbers) / len(numbers), rel_tol=1e-15)
        else:
            assert total == least == most == mean == ""
    assert not groups


def check_join(draw, run, left, right):
    def split(row, by):
        return [row[i] for i in by], [cell for i, cell in enumerate(row) if i not in by]

    a, b = draw.choice([([0], [2]), ([2], [0]), ([2, 3], [2, 3]), ([3, 0], [3, 2])])
    outer = draw.choice([0, 1])
    rights = [split(row, b) for row in right]
    want = [key + rest + other for key, rest in (split(row, a) for row in left)
            for other in [other for its, other in rights if its == key] or [[""] * len(rest)] * outer]
    got = run(f"join left=l right=r -p left-field={names_of(a)} -p right-field={names_of(b)}" +
              " -p match-nulls" + " -p left-outer" * outer)
    assert sorted(got) == sorted(want)


def descending(row):
    return math.inf if row[1] in MISSING else -Fraction(row[1])


def check_top(_, run, rows, __):
    assert run("top -p n=40 l") == sorted((row for row in rows if row[1] not in MISSING), key=descending)[:40]


def check_sort(_, run, rows, __):
    assert run("sort -p key=w,v:gr l") == sorted(rows, key=lambda row: (row[2], descending(row)))


def check_distinct(draw, run, rows, _):
    by = draw.choice([[0], [2, 0]])
    got = run(f"distinct -p lines -p field={names_of(by)} l")
    assert sorted(map(tuple, got)) == sorted({tuple(row[i] for i in by) for row in rows})


def job(*arguments):
    command = ["trireme", "test", "-q", "--records", "csv", "--header", *arguments]
    return subprocess.run(command, stdout=subprocess.PIPE, timeout=120, check=True).stdout


def trial(seed):
    draw = random.Random(seed)
    (left, separator), (right, _) = make(draw, "l", "kvwt"), make(draw, "r", "kvwt")

    def run(arguments):
        output = job(*arguments.split(), "--split-size", draw.choice(["197", "1000", "1M"]),
                     "--partitions", "1" if arguments.startswith("top") else draw.choice("137"))
        header, *rows = csv.reader(io.StringIO(output.decode(), newline=""), delimiter=separator)
        if len(header) > 1:
            Path("twice").write_bytes(2 * output)
            again = job("grep", "-p", "pattern=^", "--format", "json", "twice")
            assert [json.loads(line) for line in again.splitlines()] == [header, *rows, *rows]
        return rows

    checks = [check_group, check_join, check_top, check_group, check_join, check_sort, check_distinct]
    checks[seed % len(checks)](draw, run, left, right)


for one in range(int(sys.argv[1]), int(sys.argv[2])):
    print("seed", one, file=sys.stderr, flush=True)
    trial(one)
