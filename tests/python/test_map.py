import ctypes
import os
import pickle
import signal
import sys
import threading
import time
from pathlib import Path

import numpy
import pytest
import trireme
from conftest import at_gate, eventually, finish, is_gone, ran, script, start
from trireme._batches import Batches
from trireme._map import Map
from trireme._task import Limits, make_calls


def test_results_are_in_order_and_interpreters_stay_warm():
    offset = 7
    results = trireme.map(lambda x: (x + offset, os.getpid()), iter(range(3000)), options=["-j2"])
    assert [value for value, _ in results] == list(range(7, 3007))
    assert len({process for _, process in results}) <= 2
    assert trireme.map(abs, []) == []
    assert not os.listdir("tmp")


def test_calls_that_a_task_has_no_time_for_run_once_elsewhere(monkeypatch):
    def logged(x):
        os.mkdir(str(x))
        return x, os.getpid()

    monkeypatch.setattr("trireme._batches.Batches.plan", lambda *_: Limits(3, -1, 0, 1, 0))
    results = dict(trireme.map(logged, range(5), "o"))
    assert list(results) == list(range(5)) and len(set(results.values())) == 5


def test_a_round_is_limited_by_time_and_shared_among_the_slots():
    work = Batches(Map([], [], None))
    work.calls.waiting.extend(range(1000))
    assert work.plan(2).calls == 1
    work.first_result, work.first_call, work.later_call = 0.1, 0.01, 0.01
    assert (work.plan(2).calls, work.plan(100).calls) == (270, 10)


def test_a_task_is_recalled_for_idle_cores(monkeypatch):
    def wait_for_recall(x):
        while not any(path.read_bytes()[:1] == b"\1" for path in Path("o").glob("*/.trireme-python-*/[0-9a-f]*")):
            time.sleep(0.01)
        return os.getpid()

    monkeypatch.setattr("trireme._batches.Batches.plan", lambda *_: Limits(2, 60, 0, 0, 0))
    assert len(set(trireme.map(lambda x: os.getpid() if x else wait_for_recall(x), [0, 1], "o", options="-j 2"))) == 2


def test_a_task_ends_before_the_time_limit_and_with_enough_bytes(monkeypatch):
    monkeypatch.setattr("trireme._task.time", lambda: 100)
    monkeypatch.setattr("trireme._task.BYTES_MAX", 1000)
    for size, time_limit, made in (1, 0, 3), (1, 101, 1), (600, 0, 2):
        assert len(make_calls(bytes, [size] * 3, "/dev/zero", Limits(3, 60, 0, 0, time_limit))[0]) == made


def test_the_scripts_classes_work_as_they_do_there():
    script("""
        import atexit, dataclasses, functools
        @dataclasses.dataclass
        class Case:
            a: int
            @functools.cached_property
            def fields(self):
                return dataclasses.asdict(self)
        class Slim:
            __slots__ = ["a"]
        class Lost(OSError):
            def __init__(self, path):
                super().__init__(2, "lost", path)
        def work(case):
            atexit.register(os._exit, 11)
            slim = Slim()
            slim.a = case.fields
            return slim, Lost("x")
        [(slim, lost)] = trireme.map(work, [Case(1)])
        assert (slim.a, type(lost), str(lost)) == ({"a": 1}, Lost, str(Lost("x")))
    """)


def test_a_setting_that_tasks_lack_gets_one_warning():
    Path("model.py").write_text("STEP, LIMIT, CACHE = {'t': 1}, 2, []\ndef run(x): CACHE.append(x)")
    text = "import model; model.STEP['t'], model.LIMIT = 9, None; trireme.map(model.run, [1, 2], 'out'); sys.exit(7)"
    for _ in "computed", "resumed":
        assert script(text, status=7).count("warning: STEP, LIMIT of") == 1


def test_calls_share_neither_items_nor_results():
    reused = []

    def grow(item):
        item.append(1)
        reused[:] = item
        return reused

    assert trireme.map(grow, [[]] * 20 + [[2]], options=["-j1"]) == [[1]] * 20 + [[2, 1]]


def test_values_that_look_like_pickles_or_failures_stay_as_they_are():
    values = [pickle.dumps(1), b"", (b"a", "b"), None, "\udc80\0", 1 << 99]
    assert trireme.map(lambda x: x, values) == values


def test_a_large_array_travels_both_ways():
    array = numpy.arange(9_000_000.0)
    [result] = trireme.map(lambda a: numpy.negative(a, out=a), [array])
    assert result.flags.writeable and numpy.array_equal(result, -array)


def test_prints_arrive_beside_the_results(capsys):
    def talk(x):
        print("python")
        ctypes.CDLL(None).puts(b"c")
        os.system("echo child; echo complaint >&2")
        return x

    assert trireme.map(talk, [1]) == [1]
    assert capsys.readouterr() == ("python\nc\nchild\n", "complaint\n")


def test_an_exception_arrives_as_itself_and_keeps_the_other_results():
    script("""
        class Refusal(ValueError):
            def __init__(self, item, why):
                super().__init__(f"{item} is {why}")
                self.why = why
        def check(x):
            note(x)
            if x in "bd":
                raise Refusal(x, "bad")
            return x
        try:
            trireme.map(check, "abcd")
        except Refusal as error:
            cause = error.__cause__
            assert (str(error), error.why, cause.item, cause.results[::2]) == ("b is bad", "bad", "b", ["a", "c"])
            assert 'raise Refusal(x, "bad")' in str(cause)
            note("raised")
    """)
    assert ran() == ["a", "b", "c", "d", "raised"]


def test_a_call_that_ends_its_interpreter_fails_alone():
    endings = {3: lambda: os.kill(os.getpid(), 9), 5: lambda: os._exit(0), 6: sys.exit}
    results = trireme.map(lambda x: endings.get(x, lambda: x)(), range(8), return_exceptions=True, options=["-j1"])
    assert [x for x in results if not isinstance(x, trireme.Error)] == [0, 1, 2, 4, 7]
    assert "signal 9" in str(results[3])


def test_what_cannot_be_pickled_is_named():
    settings = {"n": 1, "guard": threading.Lock()}
    with pytest.raises(pickle.PicklingError, match=r"variable settings\['guard'\] \(of type lock"):
        trireme.map(lambda x: settings, [1])
    results = trireme.map(lambda x: x and [threading.Lock()], [0, settings, 1], return_exceptions=True)
    assert results[0] == 0 and "item 1['guard']" in str(results[1]) and "the result[0]" in str(results[2])


def test_sizes_apply_and_one_that_fits_nowhere_is_refused(monkeypatch):
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "5")
    names = ["TRIREME_CORES", "CUDA_VISIBLE_DEVICES"]
    assert trireme.map(os.getenv, names, cores=2, gpus=1, options=["-j2"]) == ["2", "5"]
    with pytest.raises(trireme.Error, match="no host has room for.*memory=60T"):
        trireme.map(abs, [1], memory="60T")
    with pytest.raises(trireme.Error, match="--wrong") as refusal:
        trireme.map(abs, [1], options=["--wrong"])
    assert refusal.value.status == 2


def test_a_task_cannot_start_more():
    with pytest.raises(trireme.Error, match="a task cannot use"):
        trireme.map(lambda x: trireme.map(abs, [x]), [1])


def test_random_numbers_differ_or_raise():
    from random import random
    assert len(set(trireme.map(lambda _: random(), range(2), chunksize=1))) == 2
    generator = numpy.random.default_rng()
    with pytest.raises(trireme.Error, match="same numbers"):
        trireme.map(lambda _: generator.random(), [1])


def test_an_edit_during_the_run_reaches_no_task():
    source = "def edit(x):\n    open(__file__, 'w').write('edit = str')\n    return x\n"
    Path("model.py").write_text(source)
    assert script("import model; print(trireme.map(model.edit, [1, 2], options=['-j1']))") == "[1, 2]\n"
    Path("model.py").write_text(source)
    assert script("""
        def late(x):
            import model
            return model.edit(x)
        print(trireme.map(late, [1, 2], "out", chunksize=1, options=["-j1"]))
    """) == "[1, 2]\n"


def test_the_progress_line_counts():
    Path("said").touch()
    process = start("sys.stderr = open('said', 'w'); trireme.map(os.system, ['true', 'gate a'], progress=True)")
    eventually(lambda: "1/2 done" in Path("said").read_text())
    Path("a").touch()
    finish(process)


@pytest.mark.parametrize("number, text", [
    (signal.SIGINT, "trireme.map(os.system, ['gate a'])"),
    (signal.SIGKILL, "trireme.map(os.system, ['gate a'])"),
    (signal.SIGINT, "trireme.mapreduce(os.system, max, ['gate a'])"),
    (signal.SIGINT, "with trireme.Executor() as pool: pool.submit(os.system, 'gate a')"),
    (signal.SIGINT, "with trireme.Executor() as pool: pool.submit(os.system, 'gate a').result()"),
    (signal.SIGINT, "trireme.Executor().submit(os.system, 'gate a').result()")])
def test_a_signal_stops_everything(number, text):
    process = start(text)
    gate = at_gate("a")
    process.send_signal(number)
    finish(process, -number)
    eventually(lambda: is_gone(gate))
