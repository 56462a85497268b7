import re
import subprocess
import sys
import tarfile
import venv
from pathlib import Path

import pytest
import trireme
from conftest import finish, script, start

TOP = Path(__file__).resolve().parents[2]


def test_the_version_is_that_of_the_command():
    assert subprocess.check_output(["trireme", "version"], text=True).split()[1] == trireme.__version__


def test_a_missing_cloudpickle_is_named_with_its_remedy():
    said = script("sys.modules['cloudpickle'] = None; trireme.map(abs, [1])", status=1)
    assert f"trireme needs cloudpickle: install it with `{sys.executable} -m pip" in said.splitlines()[-1]


@pytest.mark.parametrize("version, message", [("0.2.0", "is version 0.2.0, but this package needs 0.3 or later"),
                                              ("0.10.0", "unknown command")])
@pytest.mark.parametrize("call", ["map(abs, [1])", "Executor().submit(abs, 1).result()"])
def test_only_a_command_that_is_too_old_is_called_so(monkeypatch, version, message, call):
    command = Path("bin/trireme").absolute()
    command.parent.mkdir()
    command.write_text(f"""#!/bin/sh
        [ $1 != version ] || exec echo 'trireme {version} (interface 2)'
        echo "trireme: error: unknown command '$1'" >&2
        exit 2""")
    command.chmod(0o755)
    monkeypatch.setenv("PATH", str(command.parent), prepend=":")
    assert message in script(f"trireme.{call}", status=1).splitlines()[-1]


def test_pip_installs_a_tarball_into_a_venv_that_runs_the_manual(monkeypatch):
    with tarfile.open("trireme.tar.xz", "w:xz") as archive:
        for name in re.findall(r"= ((?:python/|pyproject)\S+)", (TOP / "python/Makefile.inc").read_text()):
            archive.add(TOP / name, f"trireme/{name}")
    monkeypatch.delenv("PYTHONPATH")
    venv.create("it's a venv", system_site_packages=True, symlinks=True)
    python = "it's a venv/bin/python"
    subprocess.run([python, "-m", "pip", "install", "--no-index", "--no-build-isolation", "--no-cache-dir",
                    "trireme.tar.xz"], check=True)
    page = (TOP / "docs/commands/python.md").read_text()
    examples = re.findall(r"```python\n(.*?)```.*?<!-- output -->\n```\n(.*?)```", page, re.S)
    assert len(examples) == page.count("```python") > 0
    for example, shown in examples:
        assert finish(start(example, python=python)) == shown
    check = f"assert trireme.map(lambda _: sys.prefix, [1]) == [sys.prefix] != [{sys.prefix!r}]"
    finish(start(check, python=python))
