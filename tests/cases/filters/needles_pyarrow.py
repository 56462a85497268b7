"""Finds a few rows of files in which a page that has none of them is damaged."""
import random
import subprocess
import sys
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq

ROWS = 60000
rng = random.Random(int(sys.argv[1]))
needles = sorted({rng.randrange(5000, 7000), 14000, *rng.sample(range(45000, ROWS), 3), ROWS - 1})
table = pa.table({"hit": [i in needles for i in range(ROWS)], "name": [f"row{i}" for i in range(ROWS)],
                  "kind": [f"k{i % 11}" if i % 3 else None for i in range(ROWS)]})
path = Path("a.parquet")
pq.write_table(table, path, compression="none", dictionary_pagesize_limit=99000, write_statistics=False,
               write_page_checksum=True, data_page_size=3000, write_batch_size=700)
path.write_bytes(path.read_bytes().replace(b"row30000", b"damaged!"))


def rows(condition):
    return subprocess.run(["trireme", "run", "-q", "grep", "-p", "pattern=^", "--where", condition, path, "-o", "-"],
                          stdout=subprocess.PIPE, text=True)


wanted = [f"true,row{i},{table['kind'][i].as_py() or ''}" for i in needles]
assert rows("hit=true").stdout.splitlines()[1:] == wanted
assert rows("hit=false").returncode == 3

# The damage is now in the tested column, whose pages have statistics: in their headers, or in a column index.
names = [f"row{i:05}" for i in range(ROWS)]
for has_index in False, True:
    pq.write_table(pa.table({"name": names}), path, compression="none", use_dictionary=False,
                   write_page_index=has_index, write_page_checksum=True, data_page_size=3000, write_batch_size=700)
    path.write_bytes(path.read_bytes().replace(b"row30000", b"damaged!"))
    for edge in 699, 700, rng.randrange(20000):
        assert rows(f"name<={names[edge]}").stdout.split()[1:] == names[:edge + 1]
        assert rows(f"name>={names[42000 + edge % 9000]}").stdout.split()[1:] == names[42000 + edge % 9000:]
    assert rows("name=row30001").returncode == 3
