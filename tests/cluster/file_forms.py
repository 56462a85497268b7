"""Every bundled job that reads fields, by every form of a file: the clean file's result, or the right refusal.

A new job is one line of JOBS, and a new form one line of FORMS.
"""
import gzip
import re

from file_jobs import expect, finish, run

SALES = [["town", "price"], ["Oslo", "12.5"], ["Köln", "3"], ["Oslo", "-0.25"], ["Lima", "40"], ["Köln", "3"]]
EDGES = [["from", "to"], ["1", "2"], ["2", "3"], ["3", "1"], ["3", "4"], ["7", "8"]]
POINTS = [["x", "y"], ["1.5", "2"], ["1", "2.25"], ["30", "40"], ["31.5", "41"]]

# Arguments, table, traits. n: field 2 must be a number; t: it is read as one; #: skips comments;
# b: keeps the bytes of plain lines.
JOBS = [
    ("sort -p key=2n,1 {}", SALES, "tb"),
    ("sort -p unique {}", SALES, "b"),
    ("top -p n=3 {}", SALES, "nt#"),
    ("distinct -p field=1 -p lines {}", SALES, ""),
    ("join left={} right={}", SALES, ""),
    ("group -p by=1 -p sum=2 -p max=2 {}", SALES, "nt#"),
    ("sample -p n=3 {}", SALES, "b"),
    ("grep -p pattern=K {}", SALES, "b"),
    ("mean {}", SALES, "nt#"),
    ("--reduce sum {}", SALES, "nt#"),
    ("sessions users={} events={}", EDGES, "nt#"),
    ("components {}", EDGES, "nt#"),
    ("pagerank -p rounds=1 {}", EDGES, "#"),
    ("pagerank_blocked -p rounds=1 {}", EDGES, "nt#"),
    ("suggest {}", EDGES, "#"),
    ("kmeans -p k=2 -p rounds=1 {}", POINTS, "nt#"),
]


def text(rows, separator="\t", end="\n"):
    return "".join(separator.join(row) + end for row in rows)


def csv(rows):
    return text(rows, ",")


def cells(rows, change):
    return [[change(cell) for cell in row] for row in rows]


def spoilt(rows, cell):
    return csv(rows[:2] + [[rows[2][0], cell]] + rows[3:])


# Name, the trait that it needs (or with ! must lack), whether it is CSV with a header, the content of one or
# several files, further options, and the refusal if one is due.
FORMS = [
    ("BOM", "!b", False, lambda r: "\ufeff" + text(r), "", None),
    ("CRLF", "!b", False, lambda r: text(r, end="\r\n"), "", None),
    ("CR", "!b", False, lambda r: text(r, end="\r"), "", "CR alone"),
    ("UTF-16", "", False, lambda r: text(r).encode("utf-16"), "", None),
    ("no final newline", "", False, lambda r: text(r)[:-1], "", None),
    ("blank lines", "!b", False, lambda r: "\n" + text(r, end="\n\n") + " \n", "", None),
    ("comments", "#", False, lambda r: "# one\n%two\n" + text(r) + "# three\n", "", None),
    ("BOM, quotes, CRLF", "", True, lambda r: "\ufeff" + text(cells(r, '"{}"'.format), ",", "\r\n"), "", None),
    ("CR in CSV", "", True, lambda r: text(r, ",", "\r"), "", "CR alone"),
    ("UTF-16 without a mark", "", False, lambda r: text(r).encode("utf-16-le"), "", "--encoding"),
    ("compressed UTF-16", "", True, lambda r: gzip.compress(text(r, "\t", "\r\n").encode("utf-16-be")),
     "--encoding UTF-16BE", None),
    ("sep=", "", True, lambda r: "sep=;\n" + text(r, ";") + "\n", "", None),
    ("decimal commas", "", True, lambda r: text(cells(r, lambda c: c.replace(".", ",")), ";"), "", None),
    ("other columns", "", True, lambda r: [csv(r[:3]), "", text([x[::-1] for x in r[:1] + r[3:]], ";")], "", None),
    ("a repeated header", "", True, lambda r: csv(r[:3] + r[:1] + r[3:]), "", None),
    ("a skipped title", "", True, lambda r: "Report, 2024\n\n" + csv(r), "--skip-lines 1", None),
    ("a title", "", True, lambda r: "Report\n" + csv(r), "", "--skip-lines"),
    ("a padded title", "", True, lambda r: "Report,\n" + csv(r), "", "title.*--skip-lines"),
    ("other names", "", True, lambda r: [csv(r), "p,q,r\n1,2,3\n"], "", "different columns: '.*0' has .* '.*1' has"),
    ("a wide row", "", True, lambda r: spoilt(r, "1,2"), "", "line 3: the row has 3 fields"),
    ("a stray quote", "", True, lambda r: spoilt(r, '"1"2'), "", "line 3: .*after its closing quote"),
    ("an unclosed quote", "", True, lambda r: spoilt(r, '"1'), "", "line 3: .*never closed"),
    ("thousands", "t", True, lambda r: spoilt(r, '"1,250"'), "", "line 3: .*thousands.*--decimal"),
    ("no number", "n", True, lambda r: spoilt(r, "none"), "", "line 3: no number in field 2"),
]


def attempt(job, content, options):
    files = {f"in{i}": one for i, one in enumerate(content if isinstance(content, list) else [content])}
    words = [word.format(name) for word in job.split() for name in (files if "{}" in word else [""])]
    return run([*words, *options.split(), "--split-size", "23"], files)


def values(output):
    """Jobs that copy rows keep their spelling, so this forgets separators, quotes and decimal marks."""
    return re.sub(r"[,;\t.]", " ", output.replace('"', ""))


for job, table, traits in JOBS:
    clean = {False: attempt(job, text(table[1:]), ""), True: attempt(job, csv(table), "--records csv --header")}
    expect(job, all(status == 0 and output for status, output, _ in clean.values()), clean)
    for name, trait, is_csv, save, options, refusal in FORMS:
        if trait and (trait[-1] in traits) == trait.startswith("!"):
            continue
        options += " --records csv --header" if is_csv else ""
        status, output, said = attempt(job, save(table if is_csv else table[1:]), options)
        if refusal:
            expect(f"{job}: {name}", status in (1, 3) and re.search(refusal, said), (status, output, said))
        else:
            right = clean[is_csv][1]
            expect(f"{job}: {name}", status == 0 and values(output) == values(right), (output, right, said))
finish()
