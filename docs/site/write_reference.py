"""Prints a page of the reference in Markdown.

    write_reference.py commands TRIREME     from the help of each command
    write_reference.py c-interface HEADER   from trireme.h
"""
import re
import subprocess
import sys
from pathlib import Path
from textwrap import dedent
from typing import Iterator

NOTICE = "<!-- written by `make reference` -->"
REPEATED_BYTES_MAX = 60  # a longer description stands only once


def prose(text: str) -> str:
    """One line, in which only `code` is markup."""
    pieces = " ".join(text.split()).split("`")
    pieces[::2] = [re.sub(r"([\\*|\[\]]|\b_)", r"\\\1", piece).replace("<", "&lt;") for piece in pieces[::2]]
    return "`".join(pieces)


def fenced(text: str, language: str = "text") -> str:
    return f"```{language}\n{text}\n```"


def entries(block: str, command: str, first_seen: dict[str, str]) -> str:
    """A list of options or the like. An option whose text an earlier command has is only named."""
    lines = []
    shared: dict[str, list[str]] = {}
    for entry in re.split(r"\n(?=  \S)", block):
        name, *text = re.split(r"\s\s+| (?=[A-Z][a-z])", entry.strip(), maxsplit=1)
        owner = first_seen.setdefault(entry, command)
        if owner != command and name.startswith("-") and len(entry) > REPEATED_BYTES_MAX:
            shared.setdefault(owner, []).append(f"`{name}`")
        else:
            lines.append(": ".join([f"- `{name}`", *map(prose, text)]))
    lines += [f"- {', '.join(names)}: as in [{owner}](#trireme-{owner})" for owner, names in shared.items()]
    return "\n".join(lines)


def commands(trireme: str) -> Iterator[str]:
    yield "# Commands and options"
    yield "This page has what `trireme COMMAND --help` and the manual pages say. Defaults are in brackets."
    first_seen: dict[str, str] = {}
    for command in re.findall(r"^  ([a-z]+)  ", subprocess.check_output([trireme, "help"], text=True), re.M):
        usage, *blocks = subprocess.check_output([trireme, command, "--help"], text=True).rstrip().split("\n\n")
        yield f"## trireme {command}"
        yield fenced(dedent(usage.replace("Usage:", " " * len("Usage:"))))
        for block in blocks:
            title, *body = re.split(r"(?:^|\n)(?=  )", block, maxsplit=1)
            if not body:
                yield prose(title)
                continue
            title = f"**{title}**" if title and "." not in title else prose(title)
            if body[0].startswith("    "):
                yield from [title, fenced(dedent(body[0]))]
            else:
                yield from [title, entries(body[0], command, first_seen)]


def paragraphs(comment: str) -> Iterator[str]:
    for block in re.sub(r"^ \* ?", "", comment, flags=re.M).strip("\n").rstrip().split("\n\n"):
        for piece in filter(None, re.split(r"((?:^    .*\n?)+)", block, flags=re.M)):
            if piece.startswith("    "):
                yield fenced(dedent(piece).rstrip())
                continue
            text, *items = re.split(r"^ - ", piece, flags=re.M)
            is_heading = items and re.fullmatch(r"[\w ]+\n", text)
            yield f"## {prose(text)}" if is_heading else prose(text)
            yield "\n".join(f"- {prose(item)}" for item in items)


def declarations(code: str) -> Iterator[str]:
    """Under a heading with their names, so that the search finds them. Macros lose their expansions."""
    code = re.sub(r"TRM_API |\s+TRM_PRINTF\(.*?\)| *(\\\n[^\\\n]*)+", "", code).strip()
    bare = re.sub(r"/\*.*?\*/", "", code, flags=re.S)
    names = re.findall(r"\btrm_\w+(?=\()|(?<=^} )\w+|(?<=^struct )\w+|(?<=^#define )\w+(?=\()", bare, re.M)
    if names:
        yield "### " + ", ".join(names)
    if code:
        yield fenced(code, "cpp")


def c_interface(header: str) -> Iterator[str]:
    yield "# The C interface"
    text = Path(header).read_text(encoding="utf-8").partition("/* ---- Behind the macros")[0]
    text = re.sub(r"#ifndef TRIREME_H.*?#define TRM_PRINTF[^\n]*", "/* ---- Version and limits - */", text, flags=re.S)
    for comment, code in re.findall(r"^/\* (.*?)\*/(\n.*?)(?=^/\*|\Z)", text, re.M | re.S):
        section = re.match(r"---- (.*?) -+", comment)
        if section:
            yield f"## {section[1]}"
            comment = comment[section.end():]
        explained, *others = re.split(r"\n\n(?=\S)", code)
        yield from declarations(explained)
        yield from paragraphs(comment)
        for other in others:
            yield from declarations(other)
    yield "## Other headers"
    yield ("`trireme_test.h` is for [unit tests](../kernels/debugging.md), "
           "and `trireme_format.h` for [your own file formats](../kernels/own-formats.md).")


if __name__ == "__main__":
    page = {"commands": commands, "c-interface": c_interface}[sys.argv[1]](sys.argv[2])
    markdown = "\n\n".join(filter(None, [next(page), NOTICE, *page])) + "\n"
    sys.stdout.buffer.write(markdown.encode())
