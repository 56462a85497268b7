"""Changes that the script makes during a fast series of submits, when there is no time to pickle its variables."""
from pathlib import Path

import pytest
from conftest import script

MODULE = """
import array, types
K, options, layers, seen = 0, {"solver": {"k": 0}}, [1, 2], set()
config, weights, large = types.SimpleNamespace(k=0), array.array("d", [0]), bytearray(1 << 20)
class Model:
    k = 0
def work(): return K
"""


def warnings_after(statements):
    Path("cfg.py").write_text(MODULE)
    return script(f"""
        import cfg
        def call(): pool.submit(cfg.work).result()
        with trireme.Executor(1) as pool:
            call()
            pool._futures.script.settings.due = float("inf")
            {statements}
        sys.exit(7)
    """, status=7)


def test_a_setting_for_only_one_call_is_named():
    changes = {"K": ".K = {}", "options": ".options['solver']['k'] = {}", "config": ".config.k = {}",
               "weights": ".weights[0] = {}", "Model": ".Model.k = {}", "layers": ".layers[2:] = [3] * {}",
               "seen": ".seen ^= {{1}}"}
    said = warnings_after("; ".join(f"cfg{one.format(1)}; call(); cfg{one.format(0)}" for one in changes.values()))
    assert [line.split()[2] for line in said.splitlines()] == list(changes)
    assert said.count("is not the same in tasks") == len(changes)


@pytest.mark.parametrize("later", ["pass", "pool._futures.script.settings.due = 0; call(); cfg.large[0] = 0"])
def test_a_change_inside_a_large_setting_is_named_later(later):
    assert "cfg.py was changed in place" in warnings_after(f"cfg.large[0] = 1; call(); {later}")


def test_an_equal_value_or_a_setting_after_the_last_call_has_no_warning():
    assert warnings_after("cfg.layers = [1, 2]; call(); cfg.K = 1") == ""


def test_a_growing_variable_is_not_read_for_ever_and_hides_no_other():
    said = warnings_after("[(cfg.layers.append(0), call()) for _ in range(20)]; last = pool._futures.script.last; "
                          "cfg.layers.append(0); call(); assert pool._futures.script.last is last; cfg.K = 1; call()")
    assert "K, layers of" in said


def test_a_setting_beside_large_data_reaches_its_one_call():
    script("""
        state = {"table": bytearray(20 << 20), "k": 0}
        def work(): return state["k"]
        with trireme.Executor(1) as pool:
            pool.submit(os.system, "gate a")
            futures = []
            for n in range(14):
                state["k"] = int(n == 11)
                futures.append(pool.submit(work))
            open("a", "w")
        assert [future.result() for future in futures] == [0] * 11 + [1, 0, 0]
    """)
