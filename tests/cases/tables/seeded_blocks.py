"""seeded_blocks.py KERNEL FIRST END: runs the kernel of blocks.sh on seeded tables, with batches and without.

Most rows are regular, so that blocks are long. A table has at most one fault, as a batch may find a later one first.
"""
import random
import re
import subprocess
import sys
from pathlib import Path

# '|' stands for the separator.
PLAIN = ["Oslo", "a", "", "key", "é", "p" * 70, " b", "#c", "17"]
QUOTED = ['"Bonn"', '""', '"d|e"', '"f ""g"""', '""""', '"' + "q|" * 40 + '"']
ODD = ['5" disk', "h\ri", '"j\rk"']
NUMBERS = [("%d", 99), ("%d", 1e15), ("%.2f", 1e3), ("%g", 100), ("%.17g", 1), ("%.7f", 1e6)]
FAULTS = ["a|12x|b|c", "refused|1|b|c", "\ufeffrefused|1|b|c", 'a|1|b|"c"d', "a|1|b|c|d", "a|1|b|" + "c" * 3000, "a"]
READ_TABLE, READ_NOTES, READ_COMMENTS, READ_RAGGED = 15, 16, 32, 128


def make_lines(draw: random.Random, names: list[str], is_csv: bool, has_header: bool) -> list[str]:
    texts = PLAIN + draw.sample(QUOTED, draw.choice([0, 2, 6]) * is_csv)
    odd_texts = ODD + ['"l\nm"', '"n\r\n1|2|3|4\n"'] * is_csv
    form, size = draw.choice(NUMBERS)
    header = "|".join(names)
    odd_share = draw.choice([0, 0.01, 0.05, 0.5])
    lines = [header] * has_header
    for row in range(draw.choice([300, 2000, 7000])):
        cells = [form % draw.uniform(-size, size) if name == "x" else draw.choice(texts) for name in names]
        line = "|".join(cells)
        if row > 200 and draw.random() < odd_share:
            others = ["", " ", "|||", "# a|1|b|c", "\ufeffa|1|b|c", line + "\r", line + "|", "a|NA|b|c"]
            others += ["|".join(cells[:3] + [text]) for text in odd_texts]
            others += [header, '"' + '"|"'.join(names) + '"', "a|1\nb|2", "#note"] * has_header
            line = draw.choice(others)
        lines.append(line)
    return lines


def run(command: list[str]) -> tuple[int, list[bytes], bytes]:
    done = subprocess.run(command, capture_output=True)
    kind = b"error:" if done.returncode else b"warning:"
    said = done.stderr
    if not done.returncode:  # of each kind of warning, a job shows the one whose task is committed first
        said = re.sub(rb"'[^'\n]*\.txt'|\".*\"|(byte|line) \d+", b"", said)
    return done.returncode, sorted(line for line in said.split(b"\n") if kind in line), done.stdout


def check(kernel: str, seed: int) -> None:
    draw = random.Random(seed)
    is_csv, has_header, has_fault = draw.random() < 0.8, draw.random() < 0.7, seed % 4 == 3
    separator = draw.choice(",,;\t" + ":" * (not is_csv))
    for path, names in ("1.txt", ["key", "x", "one", "two"]), ("2.txt", ["two", "x", "key", "one"]):
        lines = make_lines(draw, names, is_csv, has_header)
        if has_fault and path == "1.txt":
            lines.insert(draw.randrange(250, len(lines)), FAULTS[seed // 4 % len(FAULTS)])
        end = draw.choice(["\n", "\r\n"])
        Path(path).write_bytes((end.join(lines) + draw.choice([end, ""])).replace("|", separator).encode())
    reading = draw.choice([READ_TABLE, READ_TABLE | READ_NOTES, READ_TABLE | READ_COMMENTS, READ_RAGGED])
    command = ["trireme", "run", kernel, "1.txt", "2.txt", "-o", "-", "--executors=1", "--max-attempts=1",
               "--line-max=2K", f"--separator={separator}", "--decimal=.", "-p", f"reading={reading}",
               "-p", "fields=" + draw.choice(["2,3,4", "2,4,1", "2,*", "2,4", "2,1,1"]),
               f"--split-size={draw.choice([draw.randrange(20000, 90000), 1 << 20])}"]
    command += ["--records=csv"] * is_csv + ["--header"] * has_header
    by_row, by_block = run(command), run(command + ["-p", "batches"])
    if by_row != by_block or (by_row[0] and not has_fault):
        sys.exit(f"seed {seed}: {command}\nby row: {by_row[:2]}\nby block: {by_block[:2]}")


for number in range(int(sys.argv[2]), int(sys.argv[3])):
    check(sys.argv[1], number)
