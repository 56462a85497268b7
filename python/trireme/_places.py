"""The directories that hold pickles. To write there is to run code as the user, so they must be private."""
from __future__ import annotations

import contextlib
import fcntl
import os
import shutil
import tempfile
import weakref
from pathlib import Path
from typing import Any, Callable, Iterator, Sequence

from . import Error, _hashing
from ._command import is_local


def remove_file(path: str) -> None:
    with contextlib.suppress(OSError):
        os.remove(path)


class Input:
    """The name of a file for tasks, which is removed with this object."""

    def __init__(self, directory: str) -> None:
        self.path = os.path.join(directory, os.urandom(8).hex())
        weakref.finalize(self, remove_file, self.path).atexit = False


def close_to_others(path: Any) -> None:
    """For a new directory: an inherited ACL may have overruled its mode."""
    mode = os.stat(path).st_mode
    if mode & 0o077:
        with contextlib.suppress(OSError):
            os.chmod(path, mode & 0o7700)


def check_own(path: Any, forbidden_modes: int = 0o022) -> None:
    about, user = os.stat(path), os.geteuid()
    if about.st_uid != user:
        with contextlib.suppress(OSError), tempfile.TemporaryFile(dir=path) as probe:
            user = os.fstat(probe.fileno()).st_uid  # a file server may map users
    if about.st_uid != user or about.st_mode & forbidden_modes:
        raise Error(f"another user may write to '{path}', and pickles can run code: use a directory of your own, "
                    "closed with chmod go-rwx")


@contextlib.contextmanager
def temporary(options: Sequence[str] = (), within: Any = None) -> Iterator[str]:
    """Other hosts share only the working directory."""
    if not within and not is_local(options):
        within = os.getcwd()
    path = os.path.abspath(tempfile.mkdtemp(prefix=".trireme-python-", dir=within))
    close_to_others(path)
    owner = os.getpid()
    try:
        yield path
    finally:
        if os.getpid() == owner:
            shutil.rmtree(path, ignore_errors=True)


@contextlib.contextmanager
def saved(output: Any, kind: str, code: tuple[str, dict[str, str]], on_change: str,
          has_results: Callable[[Path], bool]) -> Iterator[Path]:
    """Locks `output`, and yields its directory KIND-DIGEST. Another digest there shows a change.

    `code` is of Digests.of_code. The lock's file has the parts of the last one, only for the message."""
    if not os.fspath(output) or os.path.isfile(output):
        raise Error(f"the output '{output}' is no directory: name one, which need not exist")
    path = Path(output).absolute() / f"{kind}-{code[0]}"
    path.parent.mkdir(parents=True, exist_ok=True)
    check_own(path.parent, forbidden_modes=0)
    with open(os.open(path.parent / f".{kind}.lock", os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600), "r+") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Error(f"another call is writing to '{output}': wait for it, or name another output", 5) from None
        except OSError:
            pass  # a file system without locks: the queue and the job still keep their results apart
        places = sorted(path.parent.glob(kind + "-" + "[0-9a-f]" * len(code[0])), key=os.path.getmtime, reverse=True)
        for place in places:
            check_own(place)
        earlier_places = [] if path.exists() else places[:1]  # the user has rejected older ones
        other = next(filter(has_results, earlier_places), None)
        if other and on_change == "error":
            earlier = lock.read()
            changed = ", ".join(name for name, digest in code[1].items() if f"{name!a} {digest}" not in earlier)
            keep = ", or 'keep' if they still hold" if kind == "map" else ""
            raise Error(f"the code or its data has changed ({changed}) since the results in '{output}' were computed: "
                        f"name another output, or pass on_change='recompute'{keep}")
        if other and on_change == "keep":
            other.rename(path)
            with contextlib.suppress(FileNotFoundError):
                _hashing.seed_file(other).rename(_hashing.seed_file(path))
        _hashing.check_saved(path)
        with contextlib.suppress(FileExistsError):
            path.mkdir(0o700)
            close_to_others(path)
        check_own(path)
        os.utime(path)
        lock.writelines(f"{name!a} {digest}\n" for name, digest in code[1].items())
        lock.truncate()
        for stale in path.glob(".trireme-python-*"):
            shutil.rmtree(stale, ignore_errors=True)
        yield path
