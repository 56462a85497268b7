"""Workers that outlive their calls."""
import concurrent.futures
import os
import signal
import threading
from pathlib import Path

import pytest
import trireme
from conftest import LIMIT, at_gate, eventually, finish, ran, script, start


def test_rounds_share_an_interpreter_and_its_initializer():
    script("""
        import functools
        model, P = None, {"k": 0}
        def prepare():
            global model
            model = os.getpid()
            note("prepared")
        def work(): return model, P["k"]
        def outer(): return lambda _: model
        with trireme.Executor(1, initializer=prepare) as pool:
            worker = pool.submit(os.getpid).result()
            futures = [pool.submit(work) for P["k"] in (1, 2, 3)]
            assert [future.result() for future in futures] == [(worker, k) for k in (1, 2, 3)]
            assert pool.submit(functools.partial(outer(), 0)).result() == worker
    """)
    assert ran() == ["prepared"]


def test_a_large_variable_travels_once_and_results_leave_no_files():
    script("""
        import pathlib
        big = bytearray(5 << 20)
        def work(): return big * k
        seen = set()
        with trireme.Executor(1) as pool:
            for k in 1, 2, 3:
                assert pool.submit(work).result() == big * k
                seen |= {path for path in pathlib.Path(pool._futures.inputs).parent.rglob("[!.]*")
                         if path.stat().st_size > 1 << 20}
            big[0] = 1
            assert pool.submit(work).result()[0] == 1
        assert len(seen) == 1
    """)


@pytest.mark.parametrize("calls", [13, 20])
def test_a_change_that_was_too_costly_to_see_at_once_is_named(calls):
    assert "big is too large to compare" in script(f"""
        big = bytearray(20 << 20)
        def work(): return big[0]
        with trireme.Executor(1) as pool:
            pool.submit(os.system, "gate a")
            for n in range({calls}):
                big[0] = n > 10
                pool.submit(work)
            open("a", "w")
        sys.exit(7)
    """, status=7)


def test_a_slow_call_holds_back_no_result_print_or_cancel(capsys):
    def work(n):
        if n == 1:
            os.system("echo begun; gate b")
        os.mkdir(f"ran{n}")

    with trireme.Executor(1) as pool:
        list(pool.map(work, range(-50, 0)))
        pool.submit(os.system, "gate a")
        at_gate("a")
        futures = [pool.submit(work, n) for n in range(4)]
        Path("a").touch()
        at_gate("b")
        futures[0].result(LIMIT)
        eventually(futures[3].cancel)
        eventually(lambda: "begun" in capsys.readouterr().out)
        Path("b").touch()
    assert os.path.exists("ran2") and not os.path.exists("ran3")


def test_a_result_does_not_wait_for_threads_but_shutdown_does():
    with trireme.Executor(1) as pool:
        pool.submit(lambda: threading.Thread(target=os.system, args=["gate a; touch late"]).start()).result(LIMIT)
        Path("a").touch()
    assert os.path.exists("late")


def test_deaths_are_caught_as_with_the_standard_pool():
    with trireme.Executor(1) as pool:
        error = pool.submit(os.abort).exception(LIMIT)
        assert isinstance(error, concurrent.futures.BrokenExecutor) and isinstance(error, trireme.Error)
        assert pool.submit(abs, -1).result(LIMIT) == 1
    with trireme.Executor(1, initializer=int, initargs=["x"]) as pool:
        assert isinstance(pool.submit(int).exception(LIMIT), concurrent.futures.BrokenExecutor)


def test_a_call_whose_executor_is_lost_runs_again():
    with trireme.Executor(1) as pool:
        shell = pool.submit(os.getppid).result(LIMIT)
        future = pool.submit(os.system, "gate a")
        at_gate("a")
        os.kill(os.getpgid(shell), signal.SIGKILL)
        eventually(lambda: len(Path("a.began").read_text().split()) == 2)
        Path("a").touch()
        assert future.result(LIMIT) == 0


def test_the_time_limit_has_status_4():
    finish(start("""
        try:
            trireme.map(os.system, ["true", "gate a"], options="--time-left 30s")
        except trireme.Error as error:
            sys.exit(error.status)
    """), 4)


def test_scipy_gives_the_serial_result():
    optimize = pytest.importorskip("scipy.optimize")

    def best(workers):
        return optimize.differential_evolution(optimize.rosen, [(0, 2)] * 2, workers=workers, updating="deferred",
                                               seed=1, maxiter=9, polish=False).fun

    with trireme.Executor(2) as pool:
        assert best(pool.map) == best(map)


def meeting(count):
    """A function that returns only when `count` calls of it run at once."""
    return lambda _: os.system(f"echo >>here; [ $(wc -l <here) -lt {count} ] || touch all; timeout {LIMIT} gate all")


def test_dask_uses_all_workers():
    dask = pytest.importorskip("dask")
    count = min(os.cpu_count() + 1, 9)
    with trireme.Executor(options=f"-j{count}") as pool:
        assert dask.compute(*map(dask.delayed(meeting(count)), range(count)), scheduler=pool) == (0,) * count


def test_joblib_uses_all_workers_and_goes_on_after_an_exception():
    joblib = pytest.importorskip("joblib")
    pytest.importorskip("trireme.joblib")
    with joblib.parallel_backend("trireme", options="-j3"):
        assert joblib.Parallel()(map(joblib.delayed(meeting(3)), range(3))) == [0] * 3
        with pytest.raises(ValueError):
            joblib.Parallel()(map(joblib.delayed(int), "1x3"))
        assert joblib.Parallel()(map(joblib.delayed(abs), range(-99, 0))) == list(range(99, 0, -1))


def test_what_calls_have_stored_in_variables_goes_when_the_script_changes_one():
    script("""
        model, CACHE = None, {}
        def work():
            global model
            if model is None:
                model = k
                note(k)
            return model, CACHE.setdefault(0, k)
        with trireme.Executor(1) as pool:
            for k in 1, 1, 2, 2:
                model = None
                CACHE.clear()
                assert pool.submit(work).result() == (k, k)
    """)
    assert ran() == ["1", "2"]


def test_definitions_that_change_within_a_round_count_at_once():
    script("""
        class Plain: k = 0
        class Nested: k = [0]
        def default(k=0): return k
        def mutable(k=[0]): return k[0]
        def marked(): return getattr(marked, "k", 0)
        def work(): return Plain.k, Nested.k[0], default(), mutable(), marked(), k and late
        with trireme.Executor(1) as pool:
            pool.submit(os.system, "gate a")
            futures, k = [], 0
            for _ in range(2):
                futures.append(pool.submit(work))
                Plain.k = Nested.k[0] = mutable.__defaults__[0][0] = marked.k = k = late = 1
                default.__defaults__ = 1,
            open("a", "w")
        assert [future.result() for future in futures] == [(0,) * 6, (1,) * 6]
    """)


def test_a_module_that_goes_by_value_is_compared():
    Path("cfg.py").touch()
    script("""
        import cfg, cloudpickle
        cloudpickle.register_pickle_by_value(cfg)
        def work(): return cfg.k
        with trireme.Executor(1) as pool:
            assert [pool.submit(work).result() for cfg.k in (1, 2)] == [1, 2]
    """)


def test_a_modules_mapped_file_is_not_read_to_compare_it():
    Path("cfg.py").write_text("import numpy\ndata = numpy.memmap('data', mode='w+', shape=9999)")
    script("import cfg; os.truncate('data', 0); trireme.map(abs, [1])")  # reading would give SIGBUS


def test_map_uses_the_submit_of_a_subclass():
    class Doubling(trireme.Executor):
        def submit(self, function, x):
            return super().submit(function, 2 * x)

    with Doubling(1) as pool:
        assert list(pool.map(abs, [1])) == [2]


def test_a_forked_script_leaves_the_executor_to_its_parent():
    assert "before the fork" in script("""
        with trireme.Executor(1) as pool:
            worker = pool.submit(os.getpid).result()
            if not os.fork():
                try:
                    pool.submit(int)
                except trireme.Error as error:
                    print(error)
                sys.exit()
            os.wait()
            assert pool.submit(os.getpid).result() == worker
    """)


@pytest.mark.parametrize("output", [None, "o"])
def test_a_calls_forked_child_makes_no_further_calls(output):
    assert script(f"""
        def work(n):
            note(n)
            return os.waitstatus_to_exitcode(os.wait()[1]) if os.fork() else sys.exit(n)
        print(*trireme.map(work, range(6), {output!r}, options="-j1"))
    """).split() == ran() == list("012345")


def test_joblib_never_waits_for_room_while_it_holds_its_callbacks_lock():
    pytest.importorskip("joblib")
    script("""
        import joblib, trireme.joblib
        trireme._executor.UNFINISHED_BYTES_MAX = 1
        with joblib.parallel_backend("trireme", options="-j1"):
            assert joblib.Parallel(pre_dispatch="all")(map(joblib.delayed(abs), range(99))) == list(range(99))
    """)


@pytest.mark.parametrize("before, change", [
    ("class Base: k = 2\nclass Sub(Base): k = 1\ndef see(): return Sub.k", "Sub.k = 2"),
    ("int = lambda _: 1\ndef see(): return int(2)", "del int"),
    ("def put():\n global k; k = 1\npool.submit(put)\ndef see(): return k", "k = 2"),
    ("def see(): return 1 + os.path.exists('here')", "os.mkdir('here'); pool.submit(os.chdir, '/').result()"),
    ("def make():\n class Local:\n  def see(self): return k\n return lambda: Local().see()\n"
     "k, see = 1, make()\npool.submit(list, [see]).result()", "k = 2"),
], ids=["attribute", "deletion", "global", "directory", "returned class"])
def test_earlier_calls_leave_nothing_stale(before, change):
    see = "print(pool.submit(see).result())"
    assert script(f"pool = trireme.Executor(1)\n{before}\n{see}\n{change}\n{see}") == "1\n2\n"


def test_every_change_inside_a_large_variable_arrives():
    script("""
        import numpy
        pair = [numpy.zeros(1 << 16), numpy.zeros(1 << 16)]
        def work(): return [one[-1] for one in pair]
        with trireme.Executor(1) as pool:
            for at, value in (0, 0), (1, 1), (1, 1), (0, 2), (0, 0):
                pair[at][-1] = value
                assert pool.submit(work).result() == work()
                pair.reverse()
                assert pool.submit(work).result() == work()
    """)


def test_a_file_that_the_function_keeps_open_is_complete():
    script("""
        out = None
        def work(n):
            global out
            out = out or open("ran", "a")
            out.write(f"{n}\\n")
        trireme.map(work, range(10))
    """)
    assert ran() == list("0123456789")


@pytest.mark.parametrize("leak", ["bytearray(30 << 20)", "[[] for _ in range(300000)]"])
def test_a_call_that_lacks_memory_after_others_gets_a_new_worker(leak):
    assert script(f"""
        kept = []
        def work(n):
            kept.append({leak})
            return n
        print(trireme.map(work, range(16), memory="100M", options="-j1"))
    """) == f"{list(range(16))}\n"


@pytest.mark.skipif(os.environ["TRM_TEST_SANITIZED"] == "1", reason="a sanitizer needs unlimited memory")
def test_a_call_that_lacks_memory_alone_fails():
    assert "MemoryError" in script('trireme.map(bytearray, [1, 1 << 30], memory="100M", options="-j1")', status=1)
