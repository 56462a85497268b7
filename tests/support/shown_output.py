"""shown_output.py PRINTED: compares a step's output with what its page shows, which is on standard input.

The first line is the page's mark, whose words loosen the comparison (tests/README.md#the-manual).
Passes the output on, and removes its file."""
import os
import re
import socket
import sys
from pathlib import Path

NUMBER = r"\d+(\.\d+)?( ?([kKMGT]i?B|B|ms|s)\b)?"


def lines_of(text, mark):
    text = text.replace(os.getcwd(), "/home/you")
    text = re.sub(rf"\b{re.escape(socket.gethostname())}\b", "node1", text)
    if "numbers vary" in mark:
        text = re.sub(NUMBER, "0", text)
        text = text.replace("trireme[0]:", "trireme:")  # rank 0 does not give its number
    lines = [" ".join(line.split()) for line in text.splitlines()]
    return sorted(lines) if "in any order" in mark else lines


def pattern_of(line):
    if line == "…":
        return r"(.*\n)*?"
    return ".*".join(map(re.escape, line.split("…"))) + r"\n"


def main(path):
    mark, _, shown = sys.stdin.buffer.read().decode().partition("\n")
    printed = path.read_bytes()
    path.unlink()
    sys.stdout.buffer.write(printed)
    text = printed.decode(errors="replace")
    found = "".join(line + "\n" for line in lines_of(text, mark))
    if not re.fullmatch("".join(map(pattern_of, lines_of(shown, mark))), found):
        sys.exit(f"The page shows:\n{shown}but the step has printed:\n{text}")


main(Path(sys.argv[1]))
