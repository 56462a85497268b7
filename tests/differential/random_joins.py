"""Compares every path of join with a model, on seeded tables.

    random_joins.py alone|ranks FIRST_SEED SEEDS

`ranks` uses three of them. With CRASH_SHIM, the path of crash_at.so, the leader dies at its first part.
"""
import collections
import csv
import gzip
import io
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys
from typing import NamedTuple

Row = list[str]
KINDS = [[], ["left-outer"], ["unpaired"], [], ["right-outer"], ["left-outer", "right-outer"]]


class Table(NamedTuple):
    names: Row
    rows: list[Row]
    keys: list[int]

    def key(self, row: Row) -> tuple[str, ...]:
        return tuple(row[i] for i in self.keys)

    def others(self, row: Row) -> Row:
        return [cell for i, cell in enumerate(row) if i not in self.keys]


class Join:
    def __init__(self, seed: int, rows: int) -> None:
        self.random = random.Random(seed)
        self.kind = KINDS[seed % len(KINDS)]
        self.is_csv = seed % 5 not in (0, 3)
        self.key_fields = 2 if seed % 7 == 3 else 1
        self.oddness = self.random.choice([0, 0.0005, 0.1]) * self.is_csv
        matches_nulls = seed % 2 == 0
        self.pool = [self.cell() for _ in range(self.random.choice([40, 3000]))]
        self.pool += [""] * matches_nulls
        self.left = self.table("l", rows, 0.4)
        self.right = self.table("r", len(self.pool), 2 / len(self.pool))
        self.arguments = self.write("left", self.left) + self.write("right", self.right)
        self.arguments += [f"-p{one}" for one in self.kind] + ["--records", "csv", "--header"] * self.is_csv
        self.arguments += ["-pmatch-nulls"] * matches_nulls

    def cell(self) -> str:
        text = "".join(self.random.choices("ab1", k=self.random.choice([1, 3, 4, 7, 8, 9, 17, 33, 70])))
        if self.random.random() < self.oddness:
            return text + self.random.choice(',"\n é') + "z"
        return text

    def table(self, prefix: str, count: int, frequent: float) -> Table:
        width = self.key_fields + self.random.randint(1, 3)
        keys = self.random.sample(range(width), self.key_fields)
        own = self.random.sample(self.pool, len(self.pool) * 3 // 4)
        rows = [[f"{number}{self.random.choice(self.pool)}" for _ in range(width)] for number in range(count)]
        for row in rows:
            row[keys[-1]] = self.random.choice("xy")
            row[keys[0]] = "hot" if self.random.random() < frequent else self.random.choice(own)
        return Table([f"{prefix}{i}" for i in range(width)], rows, keys)

    def text(self, rows: list[Row], end: str = "\n") -> bytes:
        out = io.StringIO()
        csv.writer(out, delimiter="," if self.is_csv else "\t", lineterminator=end).writerows(rows)
        return out.getvalue().encode()

    def write(self, side: str, table: Table) -> list[str]:
        """The second file is compressed. In CSV its columns have another order."""
        cut = len(table.rows) * 7 // 8
        first, second = table.rows[:cut], table.rows[cut:]
        if self.is_csv:
            first, second = [table.names, *first], [row[::-1] for row in [table.names, *second]]
        pathlib.Path(side).write_bytes(self.text(first, self.random.choice(["\n", "\r\n"])))
        pathlib.Path(f"{side}.gz").write_bytes(gzip.compress(self.text(second), 1))
        fields = ",".join(table.names[i] if self.is_csv else str(i + 1) for i in table.keys)
        return [f"{side}={side}", f"{side}={side}.gz", f"-p{side}-field={fields}"]

    def absent(self, table: Table) -> Row:
        return [""] * (len(table.names) - self.key_fields) * (self.is_csv and "unpaired" not in self.kind)

    def model(self) -> tuple[list[Row], dict[str, int]]:
        """Returns the rows in the order of left, and the totals."""
        left, right = self.left, self.right
        index = collections.defaultdict(list)
        for row in right.rows:
            index[right.key(row)].append(right.others(row))
        rows = []
        for row in left.rows:
            begin = [*left.key(row), *left.others(row)]
            if left.key(row) in index and "unpaired" not in self.kind:
                rows += [begin + others for others in index[left.key(row)]]
            if left.key(row) not in index and {"left-outer", "unpaired"} & set(self.kind):
                rows.append(begin + self.absent(right))
        seen = set(map(left.key, left.rows))
        if "right-outer" in self.kind:
            rows += [[*key, *self.absent(left), *others] for key in index.keys() - seen for others in index[key]]
        matched = sum(left.key(row) in index for row in left.rows)
        return rows, dict(keys_matched=len(seen & index.keys()), keys_only_left=len(seen - index.keys()),
                          keys_only_right=len(index.keys() - seen), lines_matched=matched,
                          lines_only_left=len(left.rows) - matched, lines_of_right=len(right.rows))

    def sort_key(self, row: Row) -> bytes:
        return row[0].encode() if self.key_fields == 1 else self.text([row[:2]])[:-1]

    def read(self, part: pathlib.Path) -> list[Row]:
        with part.open(newline="", encoding="utf-8") as file:
            rows = list(csv.reader(file, delimiter="," if self.is_csv else "\t"))
        assert part.read_bytes() == self.text(rows), "spelling"
        return rows[self.is_csv:]

    def check(self, path: str) -> None:
        want, totals = self.model()
        parts = [self.read(part) for part in sorted(pathlib.Path("out").glob("part-*"))]
        got = [row for part in parts for row in part]
        counters = json.loads(pathlib.Path("out/_SUCCESS").read_text())["counters"]
        looks_up = path == "unsorted" and "right-outer" not in self.kind
        for name, count in totals.items():
            assert name.startswith("lines") != looks_up or counters.get(name, 0) == count, name
        if looks_up:
            assert got == want, "rows in the order of left"
            return
        assert all(part == sorted(part, key=self.sort_key) for part in parts), "sorted parts"
        if not path:
            assert sorted(got, key=self.sort_key) == sorted(want, key=self.sort_key), "rows, with ties in input order"
            return
        assert sorted(got) == sorted(want), "rows"
        assert len({any(row[0] == "hot" for row in part) for part in parts}) == 1, "all parts share the frequent key"


def run(join: Join, path: str, options: list[str], environment: dict[str, str]) -> None:
    shutil.rmtree("out", ignore_errors=True)
    command = ["trireme", "run", "-q", "join", "-o", "out", *join.arguments, *options] + [f"-p{path}"] * bool(path)
    if path != "unsorted" or "right-outer" in join.kind:
        command += ["--partitions", "3"]
    try:
        subprocess.run(command, check=True, env={**os.environ, **environment}, timeout=120)
        join.check(path)
    except AssertionError:
        print(*command, file=sys.stderr)
        raise


def alone(seed: int) -> None:
    join = Join(seed, 3000)
    for path in ["", "unsorted", "balance"] + ["spread=hot,"] * (join.key_fields == 1):
        run(join, path, ["--split-size", join.random.choice(["20K", "1M"])], {})


def ranks(seed: int) -> None:
    join = Join(seed, 6000)
    options = "-n 3 --executors 1 --split-size 8K --election-timeout 300ms".split()
    for path in "", "unsorted", "balance":
        pathlib.Path("note").write_bytes(bytes(65536))
        crash = dict(LD_PRELOAD=os.environ.get("CRASH_SHIM", ""), TRM_CRASH_NOTE=os.path.abspath("note"),
                     TRM_CRASH_UNDER=os.path.abspath("out/.trireme/attempts"), TRM_CRASH_ROLE="rank0", TRM_CRASH_AT="3")
        run(join, path, options, crash)
        events = "".join(file.read_text() for file in pathlib.Path("out/.trireme").glob("events*"))
        assert "rank_lost" in events or not crash["LD_PRELOAD"], "a rank has died"


if __name__ == "__main__":
    for each in range(int(sys.argv[2]), int(sys.argv[2]) + int(sys.argv[3])):
        print(f"TRM_TEST_SEED={each}", flush=True)
        {"alone": alone, "ranks": ranks}[sys.argv[1]](each)
