#!/usr/bin/env python3
"""Prints what a build of Trireme offers to programs and scripts, one fact per line.

    surface.py TRIREME LIBRARY SOURCE_TREE [--release]

The facts are exported symbols, commands, flags, and the JSON keys of two small jobs. Rare events are covered by
"word" lines: the names that the source contains as strings. --release keeps only the words that the release
documents; that is how the files releases/*.surface are made. The files releases/*.versions have the
third column of `nm -D --defined-only --with-symbol-versions`.
"""
import json
import pathlib
import re
import subprocess
import sys
import tempfile


def output_of(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, universal_newlines=True, check=False).stdout


def symbols(library):
    for line in output_of("nm", "-D", "-S", "--defined-only", library).splitlines():
        fields = line.split()
        name = fields[-1].split("@")[0]
        if name.startswith("trm_private_"):
            continue
        if fields[-2] == "T":
            yield f"symbol {name} function"
        elif fields[-2] != "A":
            yield f"symbol {name} data {int(fields[1], 16)}"


def flags(trireme):
    for command in re.findall(r"^  ([a-z]+)  ", output_of(trireme, "help"), re.M):
        yield f"command {command}"
        text = output_of(trireme, command, "--help")
        for letter, name, value in re.findall(r"^ {2,6}(?:(-\w), )?(--[\w-]+)( \S)?", text, re.M):
            yield f"flag {command} {name} {'value' if value else 'alone'}"
            if letter:
                yield f"flag {command} {letter} {name}"


def keys(path, value):
    kinds = {dict: "object", list: "array", str: "string", bool: "boolean", int: "number", float: "number"}
    yield f"key {path} {kinds.get(type(value), 'null')}"
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from keys(f"{path}.{key}", inner)
    elif isinstance(value, list):
        for inner in value:
            yield from keys(f"{path}[]", inner)


def job_keys(trireme, work):
    """One job succeeds, and one fails on a line that is too long."""
    (work / "in").write_text("to be or not to be\n" + "x" * 5000 + "\n")
    for name, options in ("good", []), ("bad", ["--line-max", "1K"]):
        out = work / name
        subprocess.run([trireme, "run", "-n", "1", "-q", "invertedindex", str(work / "in"), "-o", str(out)] + options,
                       stderr=subprocess.DEVNULL, check=False)
        status = json.loads(output_of(trireme, "status", "--json", str(out)))
        yield from keys("status", status)
        for line in (out / ".trireme/events.jsonl").read_text().splitlines():
            event = json.loads(line)
            # Times are left out of an event when they are zero.
            yield from keys(f"event:{event['event']}", {k: v for k, v in event.items() if not k.endswith("_ms")})
    yield from keys("_SUCCESS", json.loads((work / "good/_SUCCESS").read_text()))


def words(tree, documented_only):
    found = set()
    for folder in "runtime", "jobs", "scheduler", "workers", "inspect", "launcher", "rank", "cli":
        for source in (tree / folder).rglob("*.c"):
            found.update(re.findall(r'"([a-z_]+)"', source.read_text(encoding="utf-8")))
    if documented_only:
        found &= set(re.findall(r"`([a-z_]+)`", next(tree.glob("docs/**/events.md")).read_text(encoding="utf-8")))
    return (f"word {word}" for word in found)


def main():
    trireme, library, tree = sys.argv[1:4]
    with tempfile.TemporaryDirectory() as work:
        facts = {*symbols(library), *flags(trireme), *job_keys(trireme, pathlib.Path(work)),
                 *words(pathlib.Path(tree), "--release" in sys.argv)}
    print("\n".join(sorted(facts)))


if __name__ == "__main__":
    main()
