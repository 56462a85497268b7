"""sample_cases.py SEED COUNT TREE OLD-TREE: prints "SCRIPT CASE" for each case that is new or changed since OLD-TREE,
and for COUNT that are drawn. The seed alone decides on each, so a change to one case does not change the draw."""
import hashlib
import sys
from pathlib import Path

from case_texts import cases_of, changed_cases

seed, count, tree, old_tree = sys.argv[1], int(sys.argv[2]), Path(sys.argv[3]), Path(sys.argv[4])
changed, every = [], []
for script in sorted(tree.glob("tests/cases/**/*.sh")):
    due = changed_cases(script, old_tree)
    for case in cases_of(script):
        every.append(f"{script.relative_to(tree)} {case}")
        if case in due:
            changed.append(every[-1])
drawn = sorted(every, key=lambda line: hashlib.sha1(f"{seed} {line}".encode()).digest())[:count]
print(*dict.fromkeys(changed + drawn), sep="\n")
