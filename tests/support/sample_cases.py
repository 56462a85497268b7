"""sample_cases.py SEED COUNT TREE OLD-TREE: prints "SCRIPT CASE" for each case that is new or changed since OLD-TREE,
and for COUNT others."""
import random
import sys
from pathlib import Path

from case_texts import cases_of, changed_cases

seed, count, tree, old_tree = sys.argv[1], int(sys.argv[2]), Path(sys.argv[3]), Path(sys.argv[4])
changed, others = [], []
for script in sorted(tree.glob("tests/cases/**/*.sh")):
    due = changed_cases(script, old_tree)
    for case in cases_of(script):
        (changed if case in due else others).append(f"{script.relative_to(tree)} {case}")
print(*changed, *random.Random(seed).sample(others, min(count, len(others))), sep="\n")
