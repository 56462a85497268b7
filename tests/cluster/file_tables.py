"""Random tables, written by Python's csv in random dialects and cut into tiny tasks, are read as it reads them."""
import csv
import io
import json
import os
import random

from file_jobs import expect, finish, run

PIECES = ["", "a", "b c", '"', '""', ",", ";", "\t", "|", "\n", "\r\n", " ", "é", "𝐀", "1,5", "#", ',"', ';"']


def save(draw, rows, separator):
    order = draw.sample(range(len(rows[0])), len(rows[0]))
    text = io.StringIO()
    end = draw.choice(["\n", "\r\n"])
    writer = csv.writer(text, delimiter=separator, lineterminator=end,
                        quoting=draw.choice([csv.QUOTE_MINIMAL, csv.QUOTE_ALL]))
    text.write(draw.choice(["", "", f"sep={separator}{end}", end]))
    writer.writerows([row[i] for i in order] for row in rows)
    content = text.getvalue()[:-len(end)] + draw.choice(["", end, 2 * end])
    return content.encode(draw.choice(["utf-8", "utf-8", "utf-8-sig", "utf-16"]))


for seed in range(2000 if os.environ.get("TRM_TEST_FULL") else 60):
    draw = random.Random(seed)
    names = ["id"] + [f"c{i}" for i in range(draw.randint(1, 4))]
    rows = [[str(i)] + ["".join(draw.choices(PIECES, k=draw.randint(0, 4))) for _ in names[1:]]
            for i in range(draw.randint(0, 25))]
    cut = draw.randint(0, len(rows))
    files = {name: save(draw, [names] + part, draw.choice(",;\t|"))
             for name, part in (("a", rows[:cut]), ("b", rows[cut:]))}
    status, output, said = run(["sort", "-p", "key=id:n", "--records", "csv", "--header", "--partitions", "1",
                                "--split-size", str(draw.choice([1, 3, 7, 20, 64])), *files,
                                *(["--format", "json"] if seed % 2 else [])], files)
    if seed % 2:
        got = [json.loads(line) for line in output.split("\n")[:-1]]
    else:
        separator = next((c for c in ",;\t|" if c in output.split("\n")[0]), ",")
        got = list(csv.reader(io.StringIO(output, newline=""), delimiter=separator))
    records = [dict(zip(got[0], row)) for row in got[1:] if len(row) == len(names)]
    expect(f"seed {seed}", status == 0 and len(got) == len(rows) + 1 and
           records == [dict(zip(names, row)) for row in rows], (said, got, rows))
finish()
