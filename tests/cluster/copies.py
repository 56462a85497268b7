"""For copies.sh: runs the commands of each job's page with the bundled job, and with its copy in the given folder."""
import shutil
import subprocess
import sys
from pathlib import Path

from matrix_jobs import WORK, Unavailable, commands_of


def result_of(command, job, kernel):
    """Returns the standard output and the visible files. Both runs have one path, because results may name inputs."""
    place = Path(shutil.copytree(command.files, WORK / "trial", symlinks=True))
    arguments = list(command.arguments)
    arguments[arguments.index(job)] = kernel
    printed = subprocess.check_output(["trireme", *arguments], cwd=place)
    names = [path.relative_to(place) for path in place.rglob("*") if path.is_file()]
    files = {name: (place / name).read_bytes() for name in names if not any(part[0] in "._" for part in name.parts)}
    shutil.rmtree(place)
    return printed, files


for copy in sorted(Path(sys.argv[1]).iterdir()):
    if copy.stem == "each":  # only `trireme each` can start it
        continue
    try:
        for command in commands_of(copy.stem):
            if result_of(command, copy.stem, copy.stem) != result_of(command, copy.stem, str(copy)):
                sys.exit(f"the copy gives another result: trireme {' '.join(command.arguments)}")
    except Unavailable as why:
        print(f"skipped: {copy.stem}: {why}")
