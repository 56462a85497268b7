"""What compare_formats.py measures of filters, groups of dates and typed outputs."""
import shlex

from format_workloads import array_job, limited, python, table_job
from workloads import INPUTS, MAKE, SIZE, Workload, duckdb, polars, script, shell, trireme

WIDE_COLUMNS = 301
INPUTS["named-sales.csv"] = f"{{ echo id,name,cents,day,town; {MAKE} sales {SIZE}; }}"
INPUTS["wide.parquet"] = f"{python('pyarrow', 'make_formats.py')} wide {WIDE_COLUMNS} {SIZE // (8 * WIDE_COLUMNS)}"


def where(*conditions):
    return " ".join(f"--where {shlex.quote(condition)}" for condition in conditions)


def climate_job(name, options, operators, prefix):
    job = array_job(prefix + "netcdf4")
    own, path = job.contenders[0], f"../{job.inputs[0]}"
    return job._replace(name=prefix + name, contenders=[
        own._replace(command=f"{own.command} {options}"), shell("cdo", "cdo", f"cdo -s -f nc2 {operators} {path} out"),
        script("xarray", "xarray", name, [path], "OPENBLAS_NUM_THREADS=1")])


def climate(prefix=""):
    box = where("lat>=30", "lat<=70", "lon>=10", "lon<=70", "time>=2000-01-02", "time<2001-01-02")
    return [climate_job("climatology", "-p by=time.month", "ymonmean", prefix),
            climate_job("box", box, "timmean -sellonlatbox,10,70,30,70 -seldate,2000-01-02,2001-01-01", prefix)]


def parquet_to_parquet(name, table, check, arguments, query, prefix):
    """All write one file with Snappy."""
    path = f"../{prefix}{table}.parquet"
    return Workload(prefix + name, [path[3:]], check, [
        trireme(f"run {arguments} {path} --format parquet --single")[0],
        duckdb(query.format(path), options="FORMAT parquet"), polars(name.replace("-", "_"), path)],
        f"{python('pyarrow', 'make_formats.py')} lines out")


def typed(prefix=""):
    return [parquet_to_parquet(*row, prefix) for row in [
        ("typed-sort", "sales", "ordered", "sort -p key=cents", "FROM '{}' ORDER BY cents"),
        ("typed-group", "more-pairs", "set", "group -p by=id -p sum=amount",
         "SELECT id, count(*), sum(amount)::BIGINT FROM '{}' GROUP BY 1")]]


def conversion():
    path, types = "../named-sales.csv", "id:int64,cents:int64,day:date"
    return Workload("csv-to-parquet", [path[3:]], "set", [
        trireme(f"run convert --records csv --header --column-types {types} {path} --format parquet --single")[0],
        duckdb(f"FROM '{path}'", options="FORMAT parquet")], f"{python('pyarrow', 'make_formats.py')} lines out")


def selective():
    rows = SIZE // 50  # about those of `sales`, whose column `id` counts them
    low, high = rows // 2, rows // 2 + rows // 100
    one_percent = table_job(
        "parquet-where", "sales", "set", f"group -p by=town -p sum=cents {where(f'id>={low}', f'id<{high}')} {{}}",
        f"SELECT town, count(*), sum(cents) FROM '{{}}' WHERE id >= {low} AND id < {high} GROUP BY 1", "")
    wide = table_job("parquet-top-wide", "wide", "ordered", "top -p field=c0 {}",
                     "FROM '{}' ORDER BY c0 DESC LIMIT 10", "")
    return [job._replace(contenders=job.contenders[:2]) for job in (one_percent, wide)]


def tables():
    return typed() + [conversion()] + selective()


def memory():
    return [limited(job) for prefix in ("", "10x-") for job in [*typed(prefix), climate(prefix)[0]]]
