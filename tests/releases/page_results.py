"""For compare.sh: prints "NAME TAB DIGEST" for each result that a page's steps have left in the working directory.

A digest leaves out what no release promises: messages, the division among parts, and the last digits of doubles. It is
of sorted lines, because the order of hashed keys follows from that division; the release's tests check the promised
orders.
"""
import collections
import gzip
import hashlib
import re
from pathlib import Path

# These print times, hosts or addresses.
VARYING_STEP = re.compile(
    rb"trireme (status|explain|report|logs?|sbatch|version|new)\b|\b(gdb|valgrind|make)\b|--metrics")
MESSAGE = re.compile(rb"^trireme(\[\d+\])?: .*\n", re.MULTILINE)
VARYING_SUFFIXES = {".html", ".prom", ".so", ".o", ".a", ".mod"}


def is_result(path):
    if any(name.startswith((".", "_")) or name.endswith(".each") for name in path.parts):
        return False
    if any((parent / "environments").is_dir() and (parent / "log").is_dir() for parent in path.parents):
        return False  # a queue's own files, with times and random names
    if path.name == "job.json":
        return False  # a trace
    if path.name.startswith("step-"):
        return path.suffix == ".out" and not VARYING_STEP.search(path.with_suffix("").read_bytes())
    if path.name == "log" and (path.parent / "_SUCCESS").exists() or path.parent.name == "log":
        return False  # of a farm, with times
    return path.is_file() and path.suffix not in VARYING_SUFFIXES and not path.read_bytes().startswith(b"\x7fELF")


def without_new_ids(printed):
    """Replaces each ID from `repair` by its place in ascending order, because gaps between IDs depend on timing."""
    for place, new_id in enumerate(sorted(re.findall(rb"^\d+$", printed, re.MULTILINE), key=int)):
        printed = re.sub(rb"\b%s\b *" % new_id, b"repeat%d " % place, printed)
    return printed


def content_of(path):
    data = path.read_bytes()
    if path.name.startswith("step-"):
        printed = MESSAGE.sub(b"", data)
        repairs = b"trireme repair" in path.with_suffix("").read_bytes()
        return without_new_ids(printed) if repairs else printed
    return gzip.decompress(data) if data.startswith(b"\x1f\x8b") else data


results = collections.defaultdict(bytes)
for file in sorted(filter(is_result, Path().rglob("*"))):
    results[file.parent if file.name.startswith("part-") else file] += content_of(file)
for name, content in results.items():
    lines = re.sub(rb"\d+\.\d{8,}", lambda number: b"%.7g" % float(number[0]), content).splitlines()
    print(name, hashlib.sha256(b"\n".join(sorted(lines))).hexdigest(), sep="\t")
