"""Changes that the script makes during a fast series of submits, when there is no time to pickle its variables."""
from pathlib import Path

import pytest
from conftest import script

pytest.importorskip("numpy")
MODULE = """
import collections, math as backend, numpy, types
K, options, layers, seen = 0, {"solver": {"k": 0}}, [1, 2], set()
config, weights, large = types.SimpleNamespace(k=0), numpy.zeros(1, "M8[D]"), {"t": numpy.zeros(1 << 17)}
keys = {0: 1}
class Model:
    k = 0
class Solver:
    options = {"k": 0}
class Config(dict): pass
class Metres(float): pass
attributes = Config({f"key{n}": n + 0.5 for n in range(350)})
lengths, zeros = [Metres(0)], [numpy.zeros(1, "i8")]
attributes.k = 0
order = collections.OrderedDict.fromkeys([0, 1])
class Slots:
    __slots__ = "k",
slots, step, field = Slots(), [numpy.float64(0)], numpy.zeros(200)
slots.k = 0
def work(): return 0
"""


def warnings_after(statements):
    Path("cfg.py").write_text(MODULE)
    Path("driver.py").write_text(MODULE)
    return script(f"""
        import cfg, driver, importlib, trireme._settings
        def call(): pool.submit(cfg.work).result()
        with trireme.Executor(1) as pool:
            call()
            settings = pool._futures.script.settings
            settings.due = float("inf")
            {statements}
        sys.exit(7)
    """, status=7)


def test_a_setting_for_only_one_call_is_named():
    changes = {"K": ".K = {}", "options": ".options['solver']['k'] = {}", "config": ".config.k = {}",
               "weights": ".weights[0] = {}", "Model": ".Model.k = {}", "layers": ".layers[2:] = [3] * {}",
               "seen": ".seen ^= {{1}}", "keys": ".keys[{}] = cfg.keys.popitem()[1]", "slots": ".slots.k = {}",
               "step": ".step[0] = None; cfg.step[0] = cfg.numpy.float64({})",  # at the same address
               "field": ".field[:] = {}", "Solver": ".Solver.options['k'] = {}", "attributes": ".attributes.k = {}",
               "lengths": ".lengths[0] = None; cfg.lengths[0] = cfg.Metres({})",
               "zeros": ".zeros[0].dtype = ['i8', 'f8'][{}]", "order": ".order.move_to_end({}, last=False)",
               "backend": ".backend = importlib.import_module(['math', 'cmath'][{}])"}
    said = warnings_after("; ".join(f"cfg{one.format(1)}; call(); cfg{one.format(0)}" for one in changes.values())
                          + "; call()")
    assert [line.split()[2] for line in said.splitlines()] == list(changes)
    assert said.count("is not the same in tasks") == len(changes)


def test_only_the_calls_that_lack_a_setting_fail():
    Path("cfg.py").write_text("K = 1\ndef work(): return K\ndef prepare(k): globals()['K'] = k")
    assert script("""
        import cfg
        with trireme.Executor(1) as pool:
            for cfg.K in 1, 5, 1:
                future = pool.submit(cfg.work)
                print(type(future.exception()).__name__, pool.submit(abs, -2).result())
        cfg.K = 5
        with trireme.Executor(1, initializer=cfg.prepare, initargs=[6]) as pool:
            print(pool.submit(cfg.work).result())
    """) == "NoneType 2\nError 2\nNoneType 2\n6\n"


def test_a_deleted_variable_is_named():
    assert "warning: layers of" in warnings_after("del cfg.layers; call()")


def test_a_submodule_that_only_the_script_imports_is_no_setting():
    Path("package").mkdir()
    Path("package/__init__.py").write_text("def work(_): return 1")
    Path("package/plots.py").touch()
    assert script("import package.plots; trireme.map(package.work, [0]); sys.exit(7)", status=7) == ""


@pytest.mark.parametrize("later", ["pass", "settings.due = 0; call(); call(); cfg.large['t'][1] = 0", "del cfg.large",
                                   "cfg.large['done'] = True", "importlib.reload(driver); call()"])
def test_a_change_inside_a_large_setting_is_named_later_and_once(later):
    assert warnings_after(f"cfg.large['t'][1] = 1; call(); {later}").count("cfg.py has changed in the script") == 1


def test_what_no_call_can_have_missed_has_no_warning():
    assert warnings_after("cfg.layers = [1, 2]; driver.large['t'][1] = 1; call(); cfg.K = 1") == ""


def test_no_object_of_a_module_is_kept_alive():
    warnings_after("driver.out = open('f', 'w'); driver.out.write('x'); call(); driver.out = None; "
                   "assert open('f').read() == 'x'; driver.weights.resize(6)")


def test_digests_take_only_their_share_of_the_time():
    warnings_after("trireme._settings.monotonic = iter(range(99)).__next__; settings.due = 0; call(); "
                   "assert not settings.has_skipped; call(); assert settings.has_skipped")


def test_a_growing_variable_is_not_read_for_ever_and_hides_no_other():
    said = warnings_after("[(cfg.layers.append(0), call()) for _ in range(300)]; last = pool._futures.script.last; "
                          "cfg.layers.append(0); call(); assert pool._futures.script.last is last; cfg.K = 1; call()")
    assert "K, layers of" in said


@pytest.mark.parametrize("definition, setting", [
    ("state = {'table': numpy.zeros(3 << 20), 'k': 0}", "state['k']"),
    ("class State: table, options = numpy.zeros(3 << 20), {'k': 0}", "State.options['k']")])
def test_a_setting_beside_large_data_reaches_its_one_call(definition, setting):
    script(f"""
        import numpy
        {definition}
        def work(): return {setting}
        with trireme.Executor(1) as pool:
            pool.submit(os.system, "gate a")
            futures = []
            for n in range(14):
                {setting} = int(n == 11)
                futures.append(pool.submit(work))
            open("a", "w")
        assert [future.result() for future in futures] == [0] * 11 + [1, 0, 0]
    """)
