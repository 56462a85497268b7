"""For breaks.sh: chooses the cases, runs them through on_release.sh, and holds the findings against corrections.txt."""
import argparse
import collections
import fnmatch
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from xml.etree import ElementTree

from case_texts import cases_of, changed_cases

SOURCE = Path(os.environ["srcdir"])
Correction = collections.namedtuple("Correction", "script case text reason")


def read_corrections(path):
    for line in path.read_text().splitlines():
        if match := re.fullmatch(r"([^#\s]+) (\w+) \| (.+) \| (\S.*)", line):
            yield Correction(*match.groups())
        elif line and not line.startswith("#"):
            sys.exit(f"{path}: this is not 'SCRIPT CASE | TEXT | REASON': {line}")


def run_python(script, cases, logs):
    report = logs / f"{script.name}.xml"
    report.write_text("<none/>")
    chosen = f"{script.name} and ({' or '.join(cases)})"
    with open(logs / f"{script.name}.log", "w") as log:
        subprocess.call([SOURCE / "tests/python/pytest.sh", "-k", chosen, "--junitxml", report], stdout=log, stderr=log,
                        env=dict(os.environ, TRM_TEST_PACKAGE=str(logs.parent / "source/python")))
    found = {case: collections.defaultdict(list) for case in cases}
    for test in ElementTree.parse(report).iter("testcase"):
        kinds = found.get(re.sub(r"^test_|\[.*", "", test.get("name")), collections.defaultdict(list))
        kinds["ran"].append(test.get("name"))
        for end in test:
            kinds["skipped" if end.tag == "skipped" else "differs"].append(" ".join(end.get("message").split()))
    return found


def run(script, cases, logs):
    """Returns the texts of the findings, by case and kind."""
    if script.suffix == ".py":
        return run_python(script, cases, logs)
    findings = logs / f"{script.name}.findings"
    findings.write_text("")
    with open(logs / f"{script.name}.log", "w") as log:
        status = subprocess.call(["bash", "-O", "xpg_echo", script], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                 env=dict(os.environ, TRM_TEST_FINDINGS=str(findings), TRM_TEST_CASES=" ".join(cases)))
    found = {case: collections.defaultdict(list) for case in cases}
    for line in findings.read_text(errors="replace").splitlines():
        case, kind, text = line.split("\t", 2)
        found[case][kind].append(text)
    if status == 77:
        for kinds in found.values():
            kinds["skipped"].append("its script cannot run here")
    return found


def complaints(subject, found, listed):
    if not (found["ran"] or found["skipped"] or found["differs"]):
        yield f"it has not run: {subject}"
    for text in dict.fromkeys(found["differs"]):
        if not any(entry.text in text for entry in listed):
            yield f"not listed: {subject} | {text}"
    for entry in listed:
        may_be_missing = found["skipped"] or found["stalled"] or entry.reason.startswith("sometimes")
        if not may_be_missing and not any(entry.text in text for text in found["differs"]):
            yield f"listed, but gone: {subject} | {entry.text}"


def judge(subject, found, listed):
    wrong = list(complaints(subject, found, listed))
    for complaint in wrong:
        print("FAILED:", complaint, flush=True)
    for why in found["skipped"] + [f"killed the release's commands after {text}" for text in found["stalled"]]:
        print(f"skipped: {subject}: {why}")
    if wrong:
        return "failed"
    return "skipped" if found["skipped"] or found["stalled"] else "passed"


def listed_in(tree):
    return {(entry.script, entry.case) for path in tree.rglob("corrections.txt") for entry in read_corrections(path)}


def choose(script, args, differing):
    if args.scripts and script.name not in args.scripts:
        return []
    changed = changed_cases(script, args.checked)
    due = [case for case in cases_of(script) if args.full or case in changed or (script.name, case) in differing]
    return fnmatch.filter(due, os.environ.get("TRM_TEST_CASE", "*"))


def main():
    parser = argparse.ArgumentParser(prog="breaks.sh")
    parser.add_argument("old", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--checked", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--full", action="store_true")
    parser.add_argument("--cases", type=Path, default=SOURCE / "tests/cases")
    parser.add_argument("--corrections", type=Path, default=SOURCE / "tests/releases/corrections.txt")
    parser.add_argument("scripts", nargs="*", type=os.path.basename)
    args = parser.parse_intermixed_args()
    scripts = sorted(args.cases.resolve().rglob("*.sh")) + sorted(args.cases.resolve().parent.glob("python/test_*.py"))
    for name in set(args.scripts) - {script.name for script in scripts}:
        parser.error(f"there is no {name} in {args.cases}")
    listed, counts = collections.defaultdict(list), collections.Counter()
    for entry in read_corrections(args.corrections):
        listed[entry.script, entry.case].append(entry)
    for subject in listed.keys() - {(script.name, case) for script in scripts for case in cases_of(script)}:
        print("FAILED: listed, but there is no such case:", *subject)
        counts["failed"] += 1
    differing = listed.keys() | listed_in(args.checked)  # a line that was deleted by mistake must be missed
    logs = args.old / "cases"
    logs.mkdir(exist_ok=True)
    with ThreadPoolExecutor(len(os.sched_getaffinity(0)) + 2) as pool:
        runs = {script.name: pool.submit(run, script, cases, logs)
                for script in scripts if (cases := choose(script, args, differing))}
        for name, running in runs.items():
            for case, found in running.result().items():
                counts[judge(f"{name} {case}", found, listed[name, case])] += 1
    if counts["failed"]:
        print(f"Restore the release's result, or say in {args.corrections} why it was wrong. Logs: {logs}")
    print("breaks: {passed} passed, {failed} failed, {skipped} skipped".format_map(counts))
    return bool(counts["failed"])


sys.exit(main())
