"""Part of the section `python` of bench.sh: python_warm.py RUNS.

Times clients on executors whose workers are warm. CPU is that of all the tool's processes, also of those that poll."""
import concurrent.futures
import glob
import importlib.util
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time

CORES = len(os.sched_getaffinity(0))
WARMING_SECONDS, SECONDS = 1.0, 1.5
TABLE = bytearray(8 << 20)
OWN_MODULE = "".join(f"n{i} = {i}\nd{i} = dict(k={i})\ndef f{i}(): return n{i}\n" for i in range(100))


def looked_up(x):
    return TABLE[x]


def trivial(x):
    return x + 1


def log_density(x):
    return -0.5 * float(x @ x)


def one_call(pool):
    return pool.submit(trivial, 1).result()


def round_of_32(pool):
    return list(pool.map(trivial, range(32)))


def round_with_table(pool):
    return list(pool.map(looked_up, range(32)))


def call_in_module(pool):
    """It comes last, because the module stays loaded."""
    import own_module
    return pool.submit(own_module.f1).result()


def evolution(pool):
    from scipy.optimize import differential_evolution, rosen
    return differential_evolution(rosen, [(0, 2)] * 2, workers=pool.map, updating="deferred", seed=1, maxiter=9,
                                  polish=False, tol=0).fun


def sampling(pool):
    import emcee
    import numpy
    numpy.random.seed(1)
    sampler = emcee.EnsembleSampler(32, 3, log_density, pool=pool)
    return sampler.run_mcmc(numpy.random.randn(32, 3), 5).coords.tolist()


def dask_array(pool):
    import dask.array
    square = dask.array.random.RandomState(1).random_sample((400, 400), chunks=200)
    return float((square + square.T).std().compute(scheduler=pool))


def monthly_means(pool):
    import numpy
    import pandas
    import xarray
    days = {"time": pandas.date_range("2001", periods=90)}
    series = xarray.DataArray(numpy.arange(900.0).reshape(90, 10), days, ("time", "x")).chunk(time=45)
    return series.groupby("time.month").mean().compute(scheduler=pool).values.tolist()


def grid_search(pool):
    import joblib
    from sklearn import datasets, model_selection, svm
    from trireme.joblib import Backend
    backend = Backend()
    backend.executor, backend.configure = pool, lambda *_, **__: CORES  # the same backend for each tool
    with joblib.parallel_backend(backend, n_jobs=CORES):
        search = model_selection.GridSearchCV(svm.SVC(), {"C": [0.1, 1, 10, 100]}, cv=3)
        return search.fit(*datasets.load_iris(return_X_y=True)).cv_results_["mean_test_score"].tolist()


CLIENTS = {"one call": (one_call, []), "a round of 32 calls": (round_of_32, []),
           "SciPy: 10 rounds of differential evolution": (evolution, ["scipy"]),
           "emcee: 5 steps": (sampling, ["emcee"]), "Dask: an array of 4 chunks": (dask_array, ["dask"]),
           "xarray: monthly means": (monthly_means, ["dask", "xarray"]),
           "scikit-learn: a grid search of 12 fits": (grid_search, ["sklearn"]),
           "a round of 32 calls that read a variable of 8 MiB": (round_with_table, []),
           "one call in your own module of 300 variables": (call_in_module, [])}


def cpu_seconds(process):
    with open(f"/proc/{process}/stat") as file:
        total = sum(map(int, file.read().rpartition(")")[2].split()[11:15])) / os.sysconf("SC_CLK_TCK")
    for path in glob.glob(f"/proc/{process}/task/*/children"):
        with open(path) as file:
            total += sum(map(cpu_seconds, file.read().split()))
    return total


def repeat(client, pool, expected, seconds):
    times, end = [], time.perf_counter() + seconds
    while len(times) < 5 or time.perf_counter() < end:
        began = time.perf_counter()
        assert client(pool) == expected
        times.append(time.perf_counter() - began)
    return times


def measure(tool):
    module, _, name = tool.rpartition(".")
    root, figures = os.getppid() if "MPI" in name else os.getpid(), {}
    with getattr(importlib.import_module(module), name)(CORES) as pool:
        list(pool.map(time.sleep, [0.5] * CORES))
        for title, (client, needs) in CLIENTS.items():
            if not all(map(importlib.util.find_spec, needs)):
                continue
            with concurrent.futures.ThreadPoolExecutor(1) as serial:
                expected = client(serial)
            for _ in "imports", "warming":
                repeat(client, pool, expected, WARMING_SECONDS / 2)
            before = cpu_seconds(root)
            times = repeat(client, pool, expected, SECONDS)
            figures[title] = statistics.median(times), (cpu_seconds(root) - before) / len(times)
    print(json.dumps(figures))


def run(tool):
    launcher = ["mpirun", "--bind-to", "none", "-n", "1"] if "MPI" in tool else []
    words = [*launcher, sys.executable, "-Wignore", __file__, tool]
    with tempfile.TemporaryDirectory() as folder:
        with open(f"{folder}/own_module.py", "w") as file:
            file.write(OWN_MODULE)
        path = os.pathsep.join(filter(None, [folder, os.environ.get("PYTHONPATH")]))
        return json.loads(subprocess.check_output(words, env=dict(os.environ, OMP_NUM_THREADS="1", PYTHONPATH=path)))


def compare(runs):
    tools = ["trireme.Executor", "concurrent.futures.ProcessPoolExecutor"]
    tools += ["mpi4py.futures.MPIPoolExecutor"] * bool(importlib.util.find_spec("mpi4py"))
    rounds = [[run(tool) for tool in tools] for _ in range(runs)]
    names = [tools[0], *(tool.rpartition(".")[2] for tool in tools[1:])]
    print("## Python, with running workers\n")
    print("| ms: elapsed (CPU) |", " | ".join(names), "| ratio |")
    print("| --- " * (len(tools) + 2) + "|")
    for title in rounds[0][0]:
        ms = [[1e3 * statistics.median(one[title][at] for one in tool) for at in (0, 1)] for tool in zip(*rounds)]
        cells = " | ".join(f"{elapsed:.2f} ({cpu:.2f})" for elapsed, cpu in ms)
        print(f"| {title} | {cells} | **{ms[0][0] / min(ms[1:])[0]:.2f}** |")
    print()


if __name__ == "__main__":
    if sys.argv[1].isdigit():
        compare(int(sys.argv[1]))
    else:
        measure(sys.argv[1])
