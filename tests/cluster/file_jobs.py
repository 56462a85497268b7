"""What the tests of files.sh share: runs jobs in the working directory, and counts what fails."""
import subprocess
import sys
from pathlib import Path

counts = {"passed": 0, "failed": 0}


def run(arguments, files):
    """Writes the files and runs the job. Returns its exit status, output and messages."""
    for name, content in files.items():
        Path(name).write_bytes(content if isinstance(content, bytes) else content.encode())
    done = subprocess.run([sys.argv[1], "test", "-q", *arguments], capture_output=True, timeout=120, check=False)
    return done.returncode, done.stdout.decode(errors="replace"), done.stderr.decode(errors="replace")


def expect(name, holds, details):
    counts["passed" if holds else "failed"] += 1
    if not holds:
        print(f"FAILED {name}: {details!r:.700}")


def finish():
    print(f"{counts['passed']} passed, {counts['failed']} failed")
    sys.exit(1 if counts["failed"] or not counts["passed"] else 0)
