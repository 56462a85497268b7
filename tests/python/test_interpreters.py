"""Where a task's interpreter differs from the script's, through all three interfaces."""
import ctypes
import os
from pathlib import Path

import numpy
import pytest
import trireme
from conftest import ran, script


def by_map(function, items, **more):
    return trireme.map(function, items, chunksize=1, **more)


def by_executor(function, items):
    with trireme.Executor(max_tasks_per_child=1) as pool:
        return list(pool.map(function, items))


def by_mapreduce(function, items, **more):
    return dict(trireme.mapreduce(lambda item: [(0, function(item))], lambda _, values: list(values), items,
                                  options=["--partitions=1"], **more))[0]


everywhere = pytest.mark.parametrize("apply", [by_map, by_executor, by_mapreduce])


@pytest.fixture(autouse=True)
def no_seed(monkeypatch):
    monkeypatch.delenv("PYTHONHASHSEED", raising=False)


@pytest.mark.parametrize("stage", ["map", "reduce"])
def test_a_library_that_exits_with_0_loses_no_pairs(stage):
    def stop(at, n):
        if n == 2 and os.path.exists(at):
            ctypes.CDLL(None).exit(0)
        return n

    def job():
        return dict(trireme.mapreduce(lambda n: [(stop("map", n), 1)], lambda n, _: stop("reduce", n), range(4), "o",
                                      options=["--tasks=1", "--partitions=1", "--max-attempts=1"]))

    Path(stage).touch()
    with pytest.raises(trireme.Error, match="ended its interpreter"):
        job()
    Path(stage).unlink()
    assert job() == {n: n for n in range(4)}


@everywhere
def test_tasks_hash_alike_with_the_users_seed_or_ours(apply, monkeypatch):
    first, second = apply(hash, ["a", "a"])
    assert first == second
    monkeypatch.setenv("PYTHONHASHSEED", "7")
    assert apply(hash, ["a"]) == [int(script("print(hash('a'))"))]


def test_a_set_keeps_its_order_in_a_resumed_run():
    text = """
        GENES = SAME = {f"g{n}" for n in range(300)}
        def row(n):
            note(n)
            assert GENES is SAME
            return tuple(GENES)
        print(len(set(trireme.map(row, range(%d), "o"))))
    """
    assert script(text % 1) == script(text % 2) == "1\n"
    assert ran() == ["0", "1"]


@pytest.mark.parametrize("apply", [by_map, by_mapreduce])
def test_results_of_unknown_seeds_are_kept_with_a_warning(apply, capsys):
    saved = apply(os.urandom, [8], output="o")
    assert apply(os.urandom, [8], output="o") == saved
    assert "seeds" not in capsys.readouterr().err
    next(Path("o").glob(".*.seed")).unlink()  # as 0.3.0 has left it
    assert apply(os.urandom, [8], output="o") == saved
    assert "other hash seeds" in capsys.readouterr().err


@everywhere
def test_a_lost_write_to_a_memmap_raises(apply):
    variable, item, view = (numpy.memmap(name, "f8", "w+", shape=4) for name in ("variable", "item", "view"))
    view = numpy.asarray(view)[::2]

    def write(holder):
        part = numpy.asarray(holder.pop())[1:]
        variable[0] = part[0] = view[0] = 1
        variable.flush()

    with pytest.raises(trireme.Error, match="/item', '.*/variable', '.*/view' has not changed: return the values"):
        apply(write, [[item[:2]], [item[2:]]])


def test_a_memmap_can_be_read_and_a_private_one_written(capsys):
    table = numpy.memmap("table", "i8", "w+", shape=(2, 3), order="F")
    table[:] = [[1, 2, 3], [4, 5, 6]]
    private = [numpy.memmap("table", mode="c"), table.copy()]
    views = [table, table.T, table[0], table[:, ::-2], table[:0], table[0, 0, ...], table.view("M8[s]"),
             table.view("i4,i4"), numpy.asarray(table)]

    def read(view):
        private[0][0] = private[1][0] = 9
        return type(view), view.tolist(), view.flags.writeable, view.flags.aligned

    assert trireme.map(read, views, "o") == [(type(view), view.tolist(), True, True) for view in views]
    assert "memmap" not in capsys.readouterr().err
