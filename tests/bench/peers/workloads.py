"""What compare.py measures: the inputs, and each contender's command for each workload."""
import os
import shlex
import shutil
import subprocess
from collections import namedtuple
from functools import lru_cache
from pathlib import Path


def setting(name, default):
    return os.environ.get(name) or default


HERE = Path(__file__).resolve().parent
BUILD = Path(os.environ["BENCH_BUILD"]).resolve()
BUILT = BUILD / "tests/bench/peers"
SIZE = int(os.environ["BENCH_SIZE"])
PEERS = [str(Path(os.environ["BENCH_PEERS"]).resolve() / "bin")] if setting("BENCH_PEERS", "") else []
SEARCH = os.pathsep.join([str(BUILD), *PEERS, *os.get_exec_path()])
HEADLINE = ("wordcount groupby groupby-256M 1brc terasort sort-lines sort-csv join distinct kmers pagerank "
            "wordcount-gz").split()
TEN_ROUNDS = "-p rounds=10 -p precision=0"


def output_of(*command):
    return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True).stdout


@lru_cache(None)
def python_with(module):
    """The first python3 that has `module`, or None."""
    probe = f"import importlib.util as u; print(bool(u.find_spec('{module}')))"
    found = (shutil.which("python3", path=path) for path in (SEARCH, None))
    return next((python for python in found if python and output_of(python, "-c", probe) == "True\n"), None)


# ---- Inputs: the command that writes each, in DATA ------------------------------------------------------

MAKE = shlex.quote(str(BUILT / "make_input"))
INPUTS = {
    "text": f"{MAKE} text {SIZE}",
    "text.gz": f"{MAKE} text {SIZE} | gzip -6",
    "tiny": f"{MAKE} text 10000",
    "pairs": f"{MAKE} pairs {SIZE}",
    "stations": f"{MAKE} stations {SIZE}",
    "records": f"{MAKE} records {SIZE}",
    "sales.csv": f"{MAKE} sales {SIZE}",
    "urls": f"{MAKE} urls {SIZE}",
    "reads.fq": f"{MAKE} fastq {SIZE}",
    "orders": f"{MAKE} orders {SIZE // 25}",
    "customers": f"{MAKE} customers {SIZE // 250}",
    "links": f"{MAKE} links {SIZE // 50}",
}

# ---- Contenders: a name, the programs that it needs, and a command for bash -----------------------------

# once: it runs only to check the others' results
Contender = namedtuple("Contender", "name needs command once", defaults=[False])
# as_lines: a command that prints the result for digest.c, if the contenders' files differ in form
Workload = namedtuple("Workload", "name inputs check contenders as_lines", defaults=[None])


def trireme(arguments, total_memory_mib=0):
    """With its default options, and with two ranks under mpirun."""
    def limit(ranks):
        return f"--memory {total_memory_mib // ranks}M" if total_memory_mib else ""
    return [Contender("trireme", ["trireme"], f"trireme {arguments} {limit(1)} -o out"),
            Contender("trireme -n 2", ["trireme"], f"trireme {arguments} -n 2 {limit(2)} -o out")]


def baseline_command():
    return "unset TRIREME_KERNEL_DIR; " + shlex.quote(str(Path(os.environ["BENCH_BASELINE"]).resolve()))


def beside_baseline(workload):
    """Replaces the peers with the trireme of BENCH_BASELINE."""
    own = workload.contenders[0]
    other = Contender("baseline", [], own.command.replace("trireme", baseline_command(), 1))
    return workload._replace(contenders=[own, other])


def kernel(name):
    return shlex.quote(str(BUILT / ".libs" / f"{name}.so"))


def shell(name, needs, command):
    return Contender(name, needs.split(), command)


def duckdb(query, before="", separator="\t", name="duckdb", feed=None, header=False, options=None):
    options = options or f"FORMAT csv, HEADER {header}, DELIMITER '{separator}', QUOTE '', ESCAPE ''"
    sql = f"""SET autoinstall_known_extensions = false; SET autoload_known_extensions = false;
              SET threads = 2; SET preserve_insertion_order = false; SET temp_directory = 'tmp'; {before}
              COPY ({query}) TO 'out' ({options})"""
    command = f"duckdb -init {os.devnull} -bail -c {shlex.quote(sql)}"
    if feed:
        return Contender(name, ["duckdb", feed.split()[0]], f"{feed} | {command}")
    return Contender(name, ["duckdb"], command)


def csv(path, columns="line: 'VARCHAR'", separator="\t", quote=""):
    return (f"read_csv('{path}', auto_detect = false, header = false, delim = '{separator}', "
            f"quote = '{quote}', escape = '{quote}', columns = {{{columns}}})")


def script(module, name, job, paths, environment=""):
    python, file = python_with(module) or "python3", HERE / f"with_{name}.py"
    return Contender(name, [module], f"{environment} {shlex.join([python, str(file), job, 'out', *paths])}")


def polars(job, *paths):
    return script("polars", "polars", job, paths, "POLARS_MAX_THREADS=2")


def spark(job, path):
    return script("pyspark", "spark", job, [path], "SPARK_LOCAL_IP=127.0.0.1 SPARK_LOCAL_DIRS=tmp")


def dask(job, path):
    return script("distributed", "dask", job, [path])


def links(path):
    return csv(path, "src: 'INTEGER', dst: 'INTEGER'")


def pagerank_in_duckdb(path):
    ranks = f"""CREATE TABLE links AS FROM {links(path)};
        CREATE TABLE pages AS SELECT id, sum(d)::INTEGER degree, 1::DOUBLE AS rank
        FROM (SELECT src id, 1 d FROM links UNION ALL SELECT dst, 0 FROM links) GROUP BY id;""" + 10 * """
        CREATE OR REPLACE TABLE pages AS SELECT id, degree, 0.15 + 0.85 * (coalesce(share, 0) +
            (SELECT coalesce(sum(rank) FILTER (degree = 0), 0) / count(*) FROM pages)) AS rank
        FROM pages LEFT JOIN (SELECT dst id, sum(share) AS share FROM links
            JOIN (SELECT id src, rank / degree AS share FROM pages WHERE degree > 0) USING (src)
            GROUP BY dst) USING (id);"""
    return duckdb("SELECT id, rank FROM pages", ranks)


def workloads():
    def words(path):
        return f"SELECT word, count(*) FROM (SELECT unnest(string_split(line, ' ')) word FROM {csv(path)}) GROUP BY 1"

    sums = "SELECT id, sum(amount)::BIGINT FROM " + csv("../pairs", "id: 'BIGINT', amount: 'INTEGER'") + " GROUP BY 1"
    degrees = csv("../stations", "name: 'VARCHAR', t: 'DOUBLE'", ";")
    sales = csv("../sales.csv", "id: 'BIGINT', name: 'VARCHAR', cents: 'BIGINT', day: 'DATE', town: 'VARCHAR'",
                ",", '"')
    orders = csv("../orders", "id: 'BIGINT', number: 'BIGINT', cents: 'BIGINT'")
    customers = csv("../customers", "id: 'BIGINT', name: 'VARCHAR', town: 'VARCHAR'")

    return [
        Workload("wordcount", ["text"], "set", [
            *trireme("run wordcount ../text"), duckdb(words("../text")), polars("wordcount", "../text")]),
        Workload("groupby", ["pairs"], "set", [
            *trireme(f"run {kernel('groupsum')} ../pairs"), duckdb(sums), polars("groupby", "../pairs")]),
        Workload("groupby-256M", ["pairs"], "set", [
            *trireme(f"run {kernel('groupsum')} ../pairs", 256), duckdb(sums, "SET memory_limit = '256MiB';")]),
        Workload("1brc", ["stations"], "numbers", [
            *trireme(f"run {kernel('stations')} ../stations"),
            duckdb(f"SELECT name, min(t), avg(t), max(t) FROM {degrees} GROUP BY 1"),
            polars("stations", "../stations")]),
        Workload("terasort", ["records"], "ordered", [
            *trireme("run terasort ../records"), duckdb(f"FROM {csv('../records')} ORDER BY line[1:10]"),
            polars("terasort", "../records")]),
        Workload("sort-lines", ["text"], "ordered", [
            *trireme("run sort ../text"), duckdb(f"FROM {csv('../text')} ORDER BY line"), polars("sort", "../text")]),
        Workload("sort-csv", ["sales.csv"], "ordered", [
            *trireme("run sort -p key=3n --records csv ../sales.csv"),
            duckdb(f"FROM {sales} ORDER BY cents", separator=","), polars("sortcsv", "../sales.csv")]),
        Workload("join", ["orders", "customers"], "set", [
            *trireme("run join left=../orders right=../customers"),
            duckdb(f"FROM {orders} a JOIN {customers} b USING (id)"), polars("join", "../orders", "../customers")]),
        Workload("distinct", ["urls"], "set", [
            *trireme("run distinct -p lines ../urls"), duckdb(f"SELECT DISTINCT line FROM {csv('../urls')}"),
            polars("distinct", "../urls")]),
        Workload("kmers", ["reads.fq"], "set", [
            *trireme(f"run {kernel('kmers')} ../reads.fq"),
            shell("kmc", "kmc kmc_tools", "kmc -k31 -t2 -m4 -ci2 -cs65535 -hp ../reads.fq tmp/db tmp && "
                  "kmc_tools -t2 -hp transform tmp/db dump out")]),
        Workload("pagerank", ["links"], "numbers", [
            *trireme(f"run pagerank {TEN_ROUNDS} ../links"), pagerank_in_duckdb("../links")]),
        Workload("wordcount-gz", ["text.gz"], "set", [
            *trireme("run wordcount ../text.gz"),
            duckdb(words("/dev/stdin"), name="igzip+duckdb", feed="igzip -dc ../text.gz")]),
        Workload("pagerank_blocked", ["links"], "numbers", [
            *trireme(f"run pagerank_blocked {TEN_ROUNDS} ../links"), pagerank_in_duckdb("../links")]),
        Workload("tiny", ["tiny"], "set", [*trireme("run wordcount ../tiny"), duckdb(words("../tiny"))]),
    ]
