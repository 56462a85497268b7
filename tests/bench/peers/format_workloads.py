"""What compare_formats.py measures: Parquet, arrays, text beside another build, and memory."""
import shlex

from workloads import (HEADLINE, HERE, INPUTS, MAKE, SIZE, Workload, beside_baseline, duckdb, polars, python_with,
                       script, setting, shell, trireme, workloads)

LAYOUTS = ["classic", "netcdf4", "by-step", "along-time"]
MEMORY_MIB = int(setting("BENCH_MEMORY_MIB", 128))
COLLAPSE = "run collapse -p over=time -p mean=tas --format netcdf"


def python(module, file):
    return shlex.join([python_with(module) or "python3", str(HERE / file)])


for name, amount, separator, columns in [
        ("stations", SIZE, ";", "name:string t:float64"),
        ("pairs", SIZE * 14 // 25, "\t", "id:int64 amount:int64"),
        ("more-pairs", SIZE, "\t", "id:int64 amount:int64"),
        ("sales", SIZE, ",", "id:int64 name:string cents:int64 day:date32 town:string"),
        ("orders", SIZE // 50, "\t", "id:int64 number:int64 cents:int64"),
        ("customers", SIZE // 500, "\t", "id:int64 name:string town:string")]:
    for prefix, times in ("", 1), ("10x-", 10):
        INPUTS[f"{prefix}{name}.parquet"] = (f"{MAKE} {name.removeprefix('more-')} {times * amount} | "
                                             f"{python('pyarrow', 'make_formats.py')} parquet '{separator}' {columns}")
for layout in LAYOUTS:
    for prefix, times in ("", 1), ("10x-", 10):
        steps = times * max(SIZE // 250000, 2)
        INPUTS[f"{prefix}{layout}.nc"] = f"{python('netCDF4', 'make_formats.py')} netcdf {layout} {steps}"


def table_job(name, tables, check, arguments, query, prefix):
    """All write CSV. Only Trireme's has a header."""
    inputs = [f"{prefix}{table}.parquet" for table in tables.split()]
    paths = [f"../{file}" for file in inputs]
    commas = " | tr , '\\t'" if check == "numbers" else ""
    return Workload(prefix + name, inputs, check, [
        trireme("run " + arguments.format(*paths))[0], duckdb(query.format(*paths), separator=","),
        polars(name.replace("-", "_"), *paths)],
        "if [ -d out ]; then tail -qn +2 out/part-*; else cat out; fi" + commas)


def parquet(prefix=""):
    return [table_job(*row, prefix) for row in [
        ("parquet-group-few", "stations", "numbers", "group -p by=name -p min=t -p max=t -p mean=t {}",
         "SELECT name, count(*), min(t), max(t), avg(t) FROM '{}' GROUP BY 1"),
        ("parquet-group-many", "pairs", "set", "group -p by=id -p sum=amount {}",
         "SELECT id, count(*), sum(amount)::BIGINT FROM '{}' GROUP BY 1"),
        ("parquet-sort", "sales", "ordered", "sort -p key=3n {}", "FROM '{}' ORDER BY cents"),
        ("parquet-join", "orders customers", "set", "join left={} right={}", "FROM '{}' a JOIN '{}' b USING (id)"),
        ("parquet-distinct", "sales", "set", "distinct -p field=name -p lines {}", "SELECT DISTINCT name FROM '{}'"),
        ("parquet-top", "sales", "ordered", "top -p field=cents {}", "FROM '{}' ORDER BY cents DESC LIMIT 10")]]


def array_job(name):
    """All write one NetCDF file. CDO and ncra read step by step, so their cache must hold a step's chunks."""
    path = f"../{name}.nc"
    cache = f"--cnk_csh {2 * SIZE}" if "along-time" in name else ""
    return Workload(name, [f"{name}.nc"], "numbers", [
        trireme(f"{COLLAPSE} {path}")[0], script("netCDF4", "numpy", "mean", [path], "OPENBLAS_NUM_THREADS=1"),
        shell("cdo", "cdo", f"cdo -s -f nc2 timmean {path} out"),
        shell("ncra", "ncra", f"ncra -h -6 --no_tmp_fl {cache} {path} out")],
        f"{python('netCDF4', 'with_numpy.py')} lines out")


def arrays():
    return [array_job(layout) for layout in LAYOUTS]


def baseline():
    """The other build runs its own bundled jobs, and this build's kernels of tests/bench."""
    return [beside_baseline(job) for job in workloads() if job.name in [*HEADLINE, "tiny"]]


def limited(job):
    """Gives Trireme little memory. One peer checks the result."""
    own, peer = job.contenders[:2]
    return job._replace(contenders=[own._replace(command=f"{own.command} --memory {MEMORY_MIB}M"), peer])


def memory():
    return [limited(job) for prefix in ("", "10x-") for job in [*parquet(prefix)[1:3], array_job(prefix + "netcdf4")]]
