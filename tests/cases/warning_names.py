"""warning_names.py SOURCE TABLE: prints the product's warnings without a name of the table, and its unused names."""
import re
import sys
from pathlib import Path

CALL = re.compile(r"^\s+(?:trm_warning|trm_warn_named|trm_warnings_addf)\((.*?)\);$", re.S | re.M)
source = Path(sys.argv[1])
names = set(re.findall(r"^    (\S+)", Path(sys.argv[2]).read_text(), re.M))
TEXT = re.compile(r'^#define (TRM_\w+_TEXT)\b.*?( \[[a-z0-9-]+\]")$', re.S | re.M)
HEADERS = "jobs/reuse/reuse_dir.h", "cli/farm/farm_setting.h"
texts = dict(pair for header in HEADERS for pair in TEXT.findall((source / header).read_text()))
CHOICES = re.search(r"choices\[\] = {(.*?)}", (source / "jobs/model/warnings/warning_names.c").read_text(), re.S)
if len(names) > 25:
    print(f"{len(names)} names are too many to learn")
names |= {"note", *re.findall(r'"(.*?)"', CHOICES[1])}
unused = names - {"kernel", "formula"}
for makefile in source.glob("*/Makefile.inc"):
    if makefile.parent.name == "tests":
        continue
    for path in makefile.parent.rglob("*.[ch]"):
        for call in CALL.findall(path.read_text()):
            call = re.sub(r"\w+", lambda word: texts.get(word[0], word[0]), call)
            found = set(re.findall(r' \[([a-z0-9-]+)\]"', re.sub(r'(?<!\\)"\s+"', "", call)))
            unused -= found
            if not found or found - names:
                print(f"{path.name}: no name of the table: {call[:80]}")
for name in sorted(unused):
    print(f"unused: {name}")
