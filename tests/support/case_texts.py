"""Finds the cases in a script of tests/cases, and those that differ from an earlier tree's."""
import re

# A case reaches to the last closing brace before the next one, because it may contain C code.
CASE = re.compile(r"^case_(\w+)\(\) (?:[^\n]*\}$|(?:(?!^case_|^\w+\(\) \{).)*^\}$)", re.M | re.S)


def cases_of(script):
    """Returns each case's text, with the code that all cases of the script share."""
    text = script.read_text(errors="replace")
    shared = [line for line in CASE.sub("", text).splitlines() if line and not line.startswith("# ")]
    bodies = {match[1]: match[0] for match in CASE.finditer(text)}
    return {name: (bodies.get(name), shared) for name in re.findall(r"^case_(\w+)\(\) ", text, re.M)}


def changed_cases(script, old_tree):
    """The script may have moved to another folder since."""
    before = {}
    for old_script in old_tree.rglob(script.name):
        before = cases_of(old_script)
    return {case for case, text in cases_of(script).items() if text != before.get(case)}
