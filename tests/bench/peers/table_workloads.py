"""What compare_tables.py measures: db-benchmark's questions, and inputs of other shapes.

Tables go from CSV files to one CSV file, and the peers detect the column types.
"""
import shlex

from workloads import (BUILT, INPUTS, MAKE, SIZE, TEN_ROUNDS, Contender, Workload, duckdb, kernel, links,
                       pagerank_in_duckdb, script, shell, trireme)

MAKE_TABLE = shlex.quote(str(BUILT / "make_table"))
ROWS = SIZE // 50
INPUTS.update({f"{name}.csv": f"{MAKE_TABLE} {name} {ROWS}" for name in "groups x small medium big quoted".split()})
INPUTS.update({
    "doubles.csv": f"{MAKE_TABLE} doubles {SIZE // 63}",
    "wide.csv": f"{MAKE_TABLE} wide {SIZE // 978}",
    "long-keys.csv": f"{MAKE_TABLE} long-keys {SIZE // 125}",
    "groups-10x.csv": f"{MAKE_TABLE} groups {10 * ROWS}",
    "links-10x": f"{MAKE} links {10 * ROWS}",
})


def alone(arguments: str) -> Contender:
    """Trireme with its default options."""
    return trireme(arguments)[0]


def question(name: str, inputs: list[str], keys: int, own: Contender, sql: str) -> Workload:
    """The result has `keys` leading columns that identify a row."""
    polars = script("polars", "polars_tables", name, [f"../{file}" for file in inputs], "POLARS_MAX_THREADS=2")
    return Workload(name, inputs, f"table:{keys}",
                    [own, duckdb(sql, separator=",", header=True), polars._replace(name="polars")])


def bundled(job: str, parameters: str) -> str:
    return f"run {job} --records csv --header " + " ".join(f"-p {shlex.quote(one)}" for one in parameters.split())


def grouped(name: str, by: str, aggregates: str, own: Contender, file: str = "groups.csv") -> Workload:
    keys = len(by.split(",")) + aggregates.startswith("count")
    return question(name, [file], keys, own, f"SELECT {by}, {aggregates} FROM '../{file}' GROUP BY {by}")


def group(name: str, by: str, aggregates: str, parameters: str, file: str = "groups.csv") -> Workload:
    own = alone(bundled("group", f"by={by} {parameters}") + f" ../{file} --single")
    return grouped(name, by, aggregates, own, file)


def group_by_kernel(name: str, by: str, aggregates: str, source: str) -> Workload:
    return grouped(name, by, aggregates, alone(f"run {kernel(source)} --header ../groups.csv --single"))


def join(name: str, right: str, key: str, outer: bool = False, more: str = "") -> Workload:
    job = bundled("join", f"left-field={key} right-field={key} {'left-outer' * outer} {more}")
    return question(name, ["x.csv", right], 1, alone(f"{job} left=../x.csv right=../{right} --single"),
                    f"SELECT x.{key}, x.* EXCLUDE ({key}), y.* EXCLUDE ({key}) "
                    f"FROM '../x.csv' x {'LEFT' * outer} JOIN '../{right}' y ON x.{key} = y.{key}")


def g3(file: str = "groups.csv") -> Workload:
    return group("g3", "id3", "sum(v1), avg(v3)", "sum=v1 mean=v3", file)


def questions() -> list[Workload]:
    extremes = "trireme " + bundled("group", "by=id3 min=v2 max=v1") + " ../groups.csv -o -"
    subtract = """awk -F , 'NR == 1 { print "id3,range"; next } { print $1 "," $4 - $3 }'"""
    return [
        group("g1", "id1", "sum(v1)", "sum=v1"),
        group("g2", "id1,id2", "sum(v1)", "sum=v1"),
        g3(),
        group("g4", "id4", "avg(v1), avg(v2), avg(v3)", "mean=v1,v2,v3"),
        group("g5", "id6", "sum(v1), sum(v2), sum(v3)", "sum=v1,v2,v3"),
        group_by_kernel("g6", "id4,id5", "median(v3), stddev(v3)", "median_sd"),
        grouped("g7", "id3", "max(v1) - min(v2)", shell("trireme", "trireme", f"{extremes} | {subtract} >out")),
        group_by_kernel("g8", "id6", "unnest(max(v3, 2))", "largest_two"),
        group_by_kernel("g9", "id2,id4", "pow(corr(v1, v2), 2)", "regression"),
        group("g10", "id1,id2,id3,id4,id5,id6", "count(*), sum(v3)", "sum=v3"),
        join("j1", "small.csv", "id1"),
        join("j2", "medium.csv", "id2"),
        join("j3", "medium.csv", "id2", outer=True),
        join("j4", "medium.csv", "id5"),
        join("j5", "big.csv", "id3"),
    ]


def grep(name: str, pattern: str, file: str = "text") -> Workload:
    return Workload(name, [file], "ordered", [
        alone(f"run grep -p pattern='{pattern}' ../{file}"),
        shell("ripgrep", "rg", f"rg --no-config -N '{pattern}' ../{file} >out")])


def components() -> Workload:
    """In DuckDB, each node whose label has fallen offers it to its neighbours."""
    edges = f"""CREATE TABLE links AS FROM {links('../links')};
        CREATE TABLE edges AS FROM links UNION ALL SELECT dst, src FROM links;"""
    labels = """WITH RECURSIVE labels(id, smallest) USING KEY (id) AS (
            SELECT src, least(src, min(dst)) FROM edges GROUP BY src
            UNION ALL SELECT dst, offer FROM (
                SELECT dst, min(smallest) offer FROM labels JOIN edges ON id = src GROUP BY dst)
            JOIN recurring.labels known ON known.id = dst WHERE offer < known.smallest)
        FROM labels"""
    return Workload("components", ["links"], "set", [alone("run components ../links"), duckdb(labels, edges)])


def shapes() -> list[Workload]:
    return [
        group("doubles", "id", "avg(a), avg(b), avg(c)", "mean=a,b,c", "doubles.csv"),
        group("quoted", "id1", "sum(v1)", "sum=v1", "quoted.csv"),
        question("top", ["groups.csv"], 6, alone(bundled("top", "field=v3") + " ../groups.csv --single"),
                 "FROM '../groups.csv' ORDER BY v3 DESC LIMIT 10"),
        group("wide-few", "c1", "sum(c100), sum(c200)", "sum=c100,c200", "wide.csv"),
        group("wide-all", "c1", "sum(COLUMNS(* EXCLUDE (c1)))", "sum=*", "wide.csv"),
        group("long-keys", "path", "sum(v)", "sum=v", "long-keys.csv"),
        join("j1", "small.csv", "id1", more="unsorted")._replace(name="j1-unsorted"),
        join("j2", "medium.csv", "id2", more="unsorted")._replace(name="j2-unsorted"),
        join("j3", "medium.csv", "id2", outer=True, more="unsorted")._replace(name="j3-unsorted"),
        join("j4", "medium.csv", "id5", more="unsorted")._replace(name="j4-unsorted"),
        join("j5", "big.csv", "id3", more="unsorted")._replace(name="j5-unsorted"),
        grep("grep-word", "aieusf"),
        grep("grep-nine", "mtyhz|zpypjg|oskwj|vczfwut|csaficf|dxklcnz|zaonsmai|bhkgrjzcl|xcovayz"),
        grep("grep-decimals", r"[0-9]+\.[0-9]{2}$", "groups.csv"),
        grep("grep-regex", "(foo|bar|qu[aeiou])[a-z]+ [a-z]*z"),
        components(),
    ]


def pagerank(file: str = "links") -> Workload:
    return Workload("pagerank", [file], "numbers",
                    [alone(f"run pagerank {TEN_ROUNDS} ../{file}"), pagerank_in_duckdb(f"../{file}")])
