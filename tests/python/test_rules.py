"""One table of scripts, which runs through every interface. In a script, `apply` is that interface."""
import importlib.util
import os
import re
import subprocess
import textwrap
import zipfile
from pathlib import Path

import pytest
from conftest import LIMIT, ran, start

APPLY = {
    "map": "def apply(f, items, **more): return trireme.map(f, items, **more)",
    "Executor": "pool = trireme.Executor(1)\ndef apply(f, items): return list(pool.map(f, items))",
    "files": "os.environ['TRIREME_PYTHON_LINK'] = 'off'\n"
             "pool = trireme.Executor(1)\ndef apply(f, items): return list(pool.map(f, items))",
    "mapreduce": "def apply(f, items, **more): return dict(trireme.mapreduce(lambda x: [(0, f(x))], "
                 "lambda _, all: list(all), items, options='-j1 --tasks=1 --partitions=1 --max-attempts=1', **more))[0]"
}
CFG = """
import datetime, enum, functools, logging, math, random, re, threading
class Mode(enum.Enum): A, B = 1, 2
class Plain:
    def __init__(self): self.lock, self.k = threading.Lock(), 1
none, day, mode, plain, many = None, datetime.date(2000, 1, 1), Mode.A, Plain(), list(range(200))
names, log, pattern, rng = {"a", "b", "c", "d"}, logging.getLogger("a"), re.compile("a"), random.Random(1)
@functools.lru_cache
def f(x, unused=("a", "b")): return math.floor(x) if x not in {"p", "q", "r"} else ("a", "b")
def draw(_): return rng.random()
cache, model = {}, None
def cached(x):
    if x and x not in cache: cache[x] = 2 * x
    return cache.get(x, 0)
def load():
    global model
    model = model or 5
    return model
def limit(): return many[-1]
class Solver:
    def solve(self, _): return limit()
"""
# A script, and what it must say. One that is to say nothing must not warn.
RULES = {
    "the state at each call": ("""
        import decimal
        P = {"k": 0}
        class Config: k = 0
        def see(_):
            third = len(str(decimal.Decimal(1) / 3)) - 2
            return P["k"], Config.k, int(os.environ["K"]), int(os.getcwd()[-1]), int(sys.argv[-1]), third
        for k in 1, 2:
            os.mkdir(f"{sys.path[0]}/{k}")
            os.chdir(f"{sys.path[0]}/{k}")
            P["k"] = Config.k = decimal.getcontext().prec = k
            os.environ["K"] = sys.argv[-1] = str(k)
            assert apply(see, [0]) == [(k,) * 6]
            os.rmdir(os.getcwd())
    """, ""),
    "shared objects, cycles and classes": ("""
        import enum
        MISSING, REGISTRY, task = object(), {}, []
        BOTH = [task, task]
        class Base:
            def __init_subclass__(cls): REGISTRY[cls.__name__] = cls
        class Sub(Base): pass
        class Shape: pass
        class Square(Shape): pass
        class Planet(enum.Enum):
            EARTH = 5, 6
            def __init__(self, mass, radius): self.mass = mass
        def even(n): return not n or odd(n - 1)
        def odd(n): return n and even(n - 1)
        def see(n, default=MISSING):
            return default is MISSING, BOTH[1] is task, REGISTRY, Shape.__subclasses__(), Planet.EARTH.mass, even(n)
        assert (seen := apply(see, [4])) == [see(4)], seen
    """, ""),
    "a cleared cache": ("""
        import functools, pathlib
        @functools.cache
        def load(_): return open("v").read()
        for v in "12":
            pathlib.Path("v").write_text(v)
            load.cache_clear()
            assert apply(load, [0]) == [v]
    """, ""),
    "an edit counts after a reload": ("""
        import cfg, importlib, pathlib
        assert apply(cfg.f, [1.5]) == [1]
        pathlib.Path("cfg.py").write_text(open("cfg.py").read().replace("floor", "ceil"))
        assert apply(cfg.f, [1.5]) == [1]
        importlib.reload(cfg)
        assert apply(cfg.f, [1.5]) == [2]
    """, ""),
    "settings that the function does not read are named": ("""
        import array, cfg
        cfg.none, cfg.day, cfg.mode = array.array("d", [1]), cfg.day.replace(day=2), cfg.Mode.B
        cfg.plain.k = cfg.many[150] = 2
        assert apply(cfg.f, [1]) == [1]
    """, "warning: none, day, mode, plain, many of"),
    "caches, clocks and a function's own settings are no errors": ("""
        with open("cfg.py", "a") as file: file.write("START = datetime.datetime.now(); LABEL = str(START)")
        import cfg
        cfg.cached(1), cfg.load()
        cfg.day = None
        def work(x):
            cfg.day = cfg.datetime.date(2000, 1, 1)
            return cfg.cached(x) + cfg.load() + cfg.day.day + (cfg.LABEL == "")
        assert apply(work, [2, 0]) == [10, 6]
    """, "warning: "),
    "generators that are unused, seeded or one for each item are no errors": ("""
        import cfg, random
        unused, each, own = random.Random(), [random.Random(0), random.Random(1)], random.Random()
        def work(n):
            own.seed(n)
            return bool(unused) and each[n].random() == own.random()
        assert apply(work, [0, 1]) == [True, True]
    """, "unless each call seeds it"),
    "an exit with 0 is no result": ("""
        import traceback
        try:
            apply(lambda x: print("the", "reason", file=sys.stderr) or os._exit(0), ["item" + "7"])
        except trireme.Error:
            assert "item7" in traceback.format_exc()
            traceback.print_exc()
    """, "the reason"),
}


def run(interface, text, *args, status=0):
    process = start(APPLY[interface] + "\n" + textwrap.dedent(text), *args)
    out, said = process.communicate(timeout=LIMIT)
    assert process.returncode == status, said
    return out.strip(), said


@pytest.mark.parametrize("interface", APPLY)
@pytest.mark.parametrize("rule", RULES)
def test_a_task_sees_what_the_script_saw_or_the_difference_is_named(rule, interface):
    Path("cfg.py").write_text(CFG)
    text, expected = RULES[rule]
    said = run(interface, text)[1]
    assert expected in said if expected else not said


@pytest.mark.parametrize("interface", APPLY)
@pytest.mark.parametrize("text, expected", [
    ("cfg.many[-1] = 5; apply(cfg.Solver().solve, [1])", "Error: many of .* inside the function"),
    ("cfg.plain.k = 5; apply(lambda _: cfg.plain.k, [1])", "Error: plain of"),
    ("apply(cfg.draw, [1])", "Error: the random generator in rng of .* a seed in the item"),
    ("apply(functools.partial(random.Random.randrange, random.Random()), [9])", "Error: the random generator")])
def test_a_call_that_would_give_another_result_raises(text, expected, interface):
    Path("cfg.py").write_text(CFG)
    assert re.search(expected, run(interface, "import cfg, functools, random; " + text, status=1)[1])


def in_json(k):
    Path("k.json").write_text(str(k))
    Path("cfg.py").write_text("K = int(open('k.json').read())")
    return "import cfg\ndef f(_): return cfg.K"


def in_setting(k):
    Path("cfg.py").write_text("import os; K = int(os.environ['K'])")
    return f"os.environ['K'] = '{k}'\nimport cfg\ndef f(_): return cfg.K"


def in_linked_package(k):
    if k == 1:
        os.mkdir("real")
        os.mkdir("top")
        os.symlink("../real", "top/sub")
    Path("real/deep.py").write_text(f"K = {k}" + " " * k)  # a .pyc file goes by size and seconds
    return "import top.sub.deep\ndef f(_): return top.sub.deep.K"


def in_zip(k):
    with zipfile.ZipFile("own.zip", "w") as archive:
        archive.writestr("zipped.py", f"K = {k}")
    return "sys.path.append('own.zip')\nimport zipped\ndef f(_): return zipped.K"


def in_enum(k):
    return f"import enum\nclass Rate(enum.Enum): LOW = {k}\ndef f(_): return Rate.LOW.value"


def in_library(k):
    subprocess.run("cc -shared -o k.so -xc -".split(), input=b"int k(void) { return %d; }" % k, check=True)
    return "import ctypes\ndef f(_): return ctypes.CDLL('./k.so').k()"


def in_items_file(k):
    Path("item.txt").write_text(str(k))
    return "def f(item): return int(os.popen(f'cat {item}').read())"


def in_items_directory(k):
    os.makedirs(f"item.txt/{k}")
    return "def f(item): return len(os.listdir(item))"


def in_file_of_items_directory(k):
    os.makedirs("item.txt", exist_ok=True)
    Path("item.txt/a").write_text(str(k))
    return "def f(item): return open(os.path.abspath(item) + '/a').read()"


def in_variables_file(k):
    Path("mask").write_text(str(k))
    return "MASK = 'mask'\ndef f(_): return int(os.popen(f'cat {MASK}').read())"


saving = pytest.mark.parametrize("interface", ["map", "mapreduce"])


@saving
@pytest.mark.parametrize("place", [in_json, in_setting, in_linked_package, in_zip, in_enum, in_library, in_items_file,
                                   in_items_directory, in_file_of_items_directory, in_variables_file])
def test_saved_results_depend_on_what_was_used(place, interface):
    call = "\nprint(*apply(lambda x: note(1) or f(x), ['item.txt'], output='o', on_change=sys.argv[1]))"
    assert run(interface, place(1) + call, "error") == ("1", "")
    text = place(2) + call
    if "items" in place.__name__:
        assert run(interface, text, "error") == ("2", "")
    else:
        assert re.search("has changed .*on_change='recompute'", run(interface, text, "error", status=1)[1])
    assert run(interface, text, "recompute") == run(interface, text, "error") == ("2", "")
    assert len(ran()) == 2


def test_only_the_items_of_a_changed_file_are_computed_again():
    text = "print(*apply(lambda x: note(x) or open(x).read(), sys.argv[2:], output='o', on_change=sys.argv[1]))"
    text = text.replace("output", "options='-j1', output")
    names = [f"{n}.txt" for n in range(6)]
    for name in names:
        Path(name).write_text("a")
    run("map", text, "error", *names)
    Path("3.txt").write_text("b")
    assert "(3.txt)" in run("map", text, "keep", *names)[1]
    assert run("map", text, "recompute", *names) == ("a a a b a a", "")
    assert ran() == sorted([*names, "3.txt"])
    Path("1.txt").write_text("c")
    Path("2.txt").touch()
    assert run("map", text, "error", *names) == ("a c a b a a", "")
    assert ran() == ["1.txt"]


def test_a_variable_that_the_function_does_not_read_stops_nothing():
    Path("cfg.py").write_text("import os; JOB = os.environ['JOB']\ndef f(x): return x")
    for job in "12":
        text = f"os.environ['JOB'] = '{job}'; import cfg; print(*apply(lambda x: note(x) or cfg.f(x), [7], output='o'))"
        assert run("map", text)[0] == "7"
    assert ran() == ["7"]


def test_keeping_results_does_not_bring_back_those_that_were_replaced():
    text = "import own\nprint(*apply(lambda x: note(x) or own.f(x), ['a'], output='o', on_change=sys.argv[1]))"
    code = "def f(path): return open(path).read()\n"

    def step(on_change, data, comments):
        Path("a").write_text(data)
        Path("own.py").write_text(code + "#\n" * comments)
        return run("map", text, on_change), len(ran())

    assert step("error", "1", 0) == (("1", ""), 1)
    assert step("recompute", "2", 0) == (("2", ""), 1)
    for on_change in "keep", "error", "recompute":
        assert step(on_change, "2", 1) == (("2", ""), 0)
    assert step("recompute", "1", 1) == (("1", ""), 1)  # and not the first one, which the next run would pass over
    assert step("error", "1", 1) == (("1", ""), 0)
    assert step("recompute", "3", 1) == (("3", ""), 1)
    Path("a").unlink()
    assert run("map", text, "error") == ("3", "")
    assert "an input has changed (a)" in step("keep", "4", 2)[0][1]
    assert step("error", "4", 2) == (("3", ""), 0)


UNCHANGED = {
    "enum": """
        def make():
            class State(enum.Enum): OK = 1
            return lambda _: State.OK
        f = make()
    """,
    "numba": "K = 3\n@numba.njit\ndef f(x): return K * x",
    "xarray": """
        if not os.path.exists("a.nc"):
            xarray.Dataset({"v": ("x", [4, 5])}).to_netcdf("a.nc")
        data = xarray.open_dataset("a.nc")
        def f(x): return int(data.v[x])
    """,
}


@saving
@pytest.mark.parametrize("module", UNCHANGED)
def test_an_unchanged_script_resumes(module, interface):
    if not importlib.util.find_spec(module):
        pytest.skip(f"there is no {module}")
    text = f"import {module}\n{textwrap.dedent(UNCHANGED[module])}\n"
    text += "assert apply(lambda x: note(x) or f(x), [1], output='o') == [f(1)]"
    assert "trireme:" not in run(interface, text)[1] + run(interface, text)[1]
    assert ran() == ["1"]
