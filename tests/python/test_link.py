"""The link between a script and its workers admits nobody else, and has a way round."""
import contextlib
import os
import pickle
import random
import shutil
import socket
from pathlib import Path

import pytest
import trireme
from conftest import LIMIT
from trireme import _link, _listener


class Marker:
    """Shows that it was unpickled."""

    def __reduce__(self):
        return os.mkdir, ("unpickled",)


@pytest.fixture
def elsewhere(monkeypatch):
    """The workers take the script for one on another host."""
    monkeypatch.setattr("socket.gethostname", lambda: "elsewhere")
    monkeypatch.setenv("TRIREME_PYTHON_LINK", "127.0.0.1")


def addresses():
    return pickle.loads(max(Path("tmp").glob("**/card-*")).read_bytes())[2]


def frames(key, *messages):
    with socket.socket(socket.AF_UNIX) as unused:
        link = _link.Link(unused, key, b"")
    for message in messages:
        link.put(message)
    return [bytes(frame) for frame in link.unsent]


def received(data):
    ours, theirs = socket.socketpair()
    with ours, theirs:
        theirs.sendall(data)
        return _link.Link(ours, b"back", b"key").receive()


def test_only_the_peers_frames_in_their_order_are_unpickled():
    first, second = frames(b"key", 1, Marker())
    assert received(first) == [1]
    for data in second, first + first, frames(b"back", Marker())[0], b"\xff" * 5:
        with pytest.raises(ConnectionError):
            received(data)
    draw = random.Random(1)
    for _ in range(2000):
        damaged = bytearray(second)
        damaged[draw.randrange(len(second))] ^= draw.randrange(1, 256)
        with contextlib.suppress(ConnectionError):
            assert received(first + damaged + draw.randbytes(draw.randrange(99))) == [1]
    assert not os.path.exists("unpickled")


def test_a_worker_refuses_a_script_without_the_secret():
    ours, theirs = socket.socketpair()
    with ours, theirs, pytest.raises(ConnectionError, match="not the script"):
        theirs.sendall(bytes(64))
        _link.greet(ours, b"secret", 0)


def test_one_host_needs_no_port():
    with trireme.Executor(1) as pool:
        assert pool.submit(abs, -1).result(LIMIT) == 1
        assert [door.family for door in pool._futures.ways[0].listener.doors] == [socket.AF_UNIX]
        assert next(Path("tmp").glob("**/socket")).parent.stat().st_mode & 0o77 == 0


def test_strangers_disturb_nothing_and_the_port_ends_with_the_executor(elsewhere, capsys):
    with trireme.Executor(1, max_tasks_per_child=1) as pool, contextlib.ExitStack() as stack:
        assert pool.submit(abs, -1).result(LIMIT) == 1
        [address] = addresses()
        strangers = [stack.enter_context(socket.create_connection(address, LIMIT))
                     for _ in range(_listener.STRANGERS_MAX + 9)]
        strangers[-1].sendall(b"x")
        strangers[-2].sendall(pickle.dumps(Marker()) * 9)
        with pytest.raises(ConnectionError, match="closed"):
            _link.greet(strangers[-3], b"another secret", 1)
        assert len(strangers[0].makefile("rb").read()) == _link.TOKEN_BYTES
        assert pool.submit(bytes, 3 << 20).result(LIMIT) == bytes(3 << 20)
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(address)
    assert not os.path.exists("unpickled") and not capsys.readouterr().err


def test_calls_go_through_files_if_no_link_can_be_made(elsewhere, monkeypatch, capsys):
    monkeypatch.setattr("trireme._listener.Listener.accept", lambda _, door: door.accept()[0].close())
    assert trireme.map(abs, [-1, -2]) == [1, 2]
    assert capsys.readouterr().err.count("cannot reach the script") == 1


def test_the_link_can_be_turned_off(monkeypatch):
    monkeypatch.setenv("TRIREME_PYTHON_LINK", "off")
    assert trireme.map(lambda _: list(Path("tmp").glob("**/socket")), [1]) == [[]]


def test_calls_go_through_files_with_a_command_that_cannot_keep_workers(monkeypatch, capsys):
    Path("trireme").write_text(f"""#!/bin/sh
        case $* in *--restarts*) echo 'trireme: error: the option --restarts=0 is not supported' >&2; exit 2; esac
        exec '{shutil.which("trireme")}' "$@"
    """)
    Path("trireme").chmod(0o755)
    monkeypatch.setenv("PATH", os.getcwd(), prepend=":")
    assert trireme.map(abs, [-1, -2]) == [1, 2]
    assert capsys.readouterr().err.count("older than this package") == 1


def test_a_launcher_that_prints_much_blocks_nothing(monkeypatch):
    Path("trireme").write_text(f"""#!/bin/sh
        case $1 in run | serve) head -c 2M /dev/zero; esac
        exec '{shutil.which("trireme")}' "$@"
    """)
    Path("trireme").chmod(0o755)
    monkeypatch.setenv("PATH", os.getcwd(), prepend=":")
    assert trireme.map(abs, [-1, -2]) == [1, 2]
    assert dict(trireme.mapreduce(lambda n: [(0, n)], lambda _, all: sum(all), [1, 2])) == {0: 3}
