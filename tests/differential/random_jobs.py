"""random_jobs.py SOURCE.c FIRST_SEED COUNT: runs seeded jobs with seeded options in the working directory, and compares
each with the same source compiled as a reference."""
import os
import random
import shutil
import subprocess
import sys
from pathlib import Path

source, first, count = Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3])
is_loop = source.stem == "random_loop"


def options_of(pick, lines):
    ranks, executors = pick([1] * 7 + [2, 3]), pick([1, 2, 3])
    partitions = pick([1, ranks * executors] * 4 + [5, 40] if is_loop else [1, 1, 1, 2, 2, 3, 7, 64, 700])
    options = ["--executors", executors, "--partitions", partitions, "--max-attempts", 1]
    options += ["-n", ranks] * (ranks > 1)
    options += pick([[], ["--memory", "16M"], ["--memory", "16M"], ["--memory", pick(["24M", "48M", "100M"])]])
    options += pick([[], [], ["--split-size", max(lines * 6 // pick([1, 3, 20, 150]), 8)]])
    options += pick([[], [], [], ["--compress", pick(["none", "zlib"])]])
    options += pick([[]] * 7 + [["--skip-bad-records"]])
    return [str(word) for word in options]


def compare(seed):
    counts, about = subprocess.check_output(["./reference", str(seed)], text=True).splitlines()
    counts, inputs = [int(word) for word in counts.split()], []
    for file, lines in zip("abc", counts):
        Path(file).write_text("".join(f"{n}\n" for n in range(lines)))
        inputs.append(file if is_loop else f"{file}={file}")
    options = options_of(random.Random(seed).choice, max(counts))
    print(f"seed {seed}: {about};", *options, flush=True)
    subprocess.check_call(["trireme", "run", "-q", "./job.so", "-p", f"seed={seed}", *options, *inputs, "-o", "out"])
    subprocess.check_call(["./reference", str(seed), "check", *sorted(Path("out").glob("part-*"))])
    shutil.rmtree("out")


compiler = [*os.environ.get("CC", "cc").split(), "-O1", f"-I{source.parents[2]}/jobs", source]
subprocess.check_call([*compiler, "-fPIC", "-shared", "-o", "job.so", "-lm"])
subprocess.check_call([*compiler, "-DREFERENCE", "-o", "reference", "-lm"])
for number in range(first, first + count):
    compare(number)
