"""Puts the output of one `make bench` into the manual: write_figures.py OUTPUT PAGE…

A page gets the tables and lists of the section TITLE between `<!-- measured: TITLE -->` and `<!-- end -->`.
If the run has not ended, or a section is missing, has failed or stands twice, no page changes.
"""
import re
import sys
from pathlib import Path

PLACE = re.compile(r"(<!-- measured: (.*) -->\n)(?:(?!<!--).*\n)*(?=<!-- end -->)")
END = "End of the run"
INCOMPLETE = re.compile(r"skipped|failed|unchecked|interrupted|differs", re.IGNORECASE)
VERSIONS = "- versions: "
MPI = "Beside plain MPI, and with many executors"
FRAMEWORKS = "Beside Spark and Dask"
PEERS = {"duckdb": "DuckDB", "polars": "Polars", "ncra": "NCO", "cdo": "CDO", "numpy": "NumPy", "kmc": "KMC",
         "spark": "Spark", "dask": "Dask"}
DESCRIPTIONS = {
    "wordcount": "count words", "groupby": "sum by key", "groupby-256M": "the same in 256 MiB",
    "1brc": "minimum, mean and maximum by station", "terasort": "sort records of 100 bytes", "sort-lines": "sort lines",
    "sort-csv": "sort CSV by a number", "join": "join two tables", "distinct": "distinct lines",
    "kmers": "count the 31-mers of FASTQ reads", "pagerank": "PageRank", "wordcount-gz": "count a gzip file's words",
    "pagerank_blocked": "PageRank over numbered pages", "tiny": "count the words of 10 kB",
    "classic": "mean over time, classic NetCDF", "netcdf4": "mean over time, NetCDF-4",
    "by-step": "mean over time of compressed NetCDF", "along-time": "the same, with chunks along the time axis",
    "climatology": "a mean for each month", "box": "mean over time of one region and year",
    "typed-sort": "sort Parquet into Parquet", "typed-group": "group Parquet into Parquet",
    "csv-to-parquet": "CSV into Parquet with types", "parquet-where": "filter Parquet",
    "parquet-top-wide": "top 10 rows of 301 columns", "parquet-group-few": "group by few keys",
    "parquet-group-many": "group by many keys", "parquet-sort": "sort by a number", "parquet-join": "join two tables",
    "parquet-distinct": "distinct values of a column", "parquet-top": "top 10 rows of 5 columns",
    "top": "top rows", "components": "connected components",
    "grep-word": "search text for a word", "grep-nine": "search text for nine words",
    "grep-regex": "search text for a regular expression", "sort": "sort records", "kmeans": "a round of k-means",
    "logistic-pairs": "a round of logistic regression, with a pair for each point",
    "logistic": "a round of logistic regression",
    "logistic-10x": "a round of logistic regression, 10 million points",
    "screen": "screen 400 costly records", "screen-ordered": "the same, longest first",
    "wordcount-10x": "count words, 1.4 GB",
    "sort-10x": "sort records, 2 GB", "sort-memory": "sort records, with the output in memory",
    "sort-hosts": "sort records on two hosts", "sort-hosts-10x": "sort records on two hosts, 2 GB",
    "sort-hosts-1g": "the same with 1 GB a core",
    "logistic-example": "the bundled example, which is not compiled for one width",
    "logistic-5ms": "a round if each call on the shared file system takes 5 ms"}
# The README's rows, which `section_headline` in bench.sh repeats. The worst loss of the run follows them.
HEADLINE = [("Screens", "screen"), (MPI, "wordcount-10x"), (MPI, "sort-10x"), (MPI, "sort-hosts-10x"),
            (MPI, "logistic-10x"), (FRAMEWORKS, "wordcount"), ("Parquet to Parquet, and few rows", "typed-group")]
Row = dict[str, str]


def table(head: list[str], rows: list[list[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in [head, ["---"] * len(head), *rows])


class Run:
    def __init__(self, output: str) -> None:
        parts = re.split(r"(?m)^###? (.*)\n", output)
        titles = parts[1::2]
        if titles[-1:] != [END] or len(set(titles)) < len(titles):
            sys.exit("This is not the output of one whole run: save that of a single `make bench`.")
        self.sections = dict(zip(titles, parts[2::2]))
        self.output = output

    def printed(self, title: str) -> str:
        text = self.sections.get(title, "")
        if not text.strip() or INCOMPLETE.search(text):
            sys.exit(f'The section "{title}" is missing or incomplete: run `make bench` with all sections and peers.')
        kept = [line for line in text.splitlines() if line[:2] in ("", "| ", "- ") and not line.startswith(VERSIONS)]
        return re.sub(r"\n{3,}", "\n\n", "\n".join(kept)).strip()

    def rows(self, title: str) -> list[Row]:
        lines = [line for line in self.printed(title).splitlines() if line.startswith("|")]
        head, _, *rows = [[cell.strip() for cell in line[1:-1].split("|")] for line in lines]
        return [dict(zip(head, row)) for row in rows]

    def elapsed_beside_mpi(self) -> dict[str, list[str]]:
        """A loop has NAME for a round, and "NAME job of N rounds" for whole jobs."""
        return {row["workload"] + row["measure"].partition(" for a")[2]:
                [row["Trireme"], row["plain MPI"], row["ratio"]]
                for row in self.rows(MPI) if row["ratio"] and row["measure"].startswith("ms")}

    def beside_mpi(self) -> str:
        return table(["workload", "Trireme ms", "plain MPI ms", "ratio"],
                     [[re.sub(r".* job", "… a whole job", name), *cells]
                      for name, cells in self.elapsed_beside_mpi().items()])

    def versions(self) -> str:
        found = {one for line in re.findall(VERSIONS + "(.*)", self.output) for one in line.split(", ")}
        return "- " + ", ".join(sorted(one for one in found if not one.startswith("trireme")))

    def comparisons(self, title: str) -> dict[str, list[str]]:
        """By workload: Trireme's time, the peer with its time, and the ratio."""
        if title == MPI:
            return {name: [f"{own} ms", f"plain MPI, {plain} ms", ratio]
                    for name, (own, plain, ratio) in self.elapsed_beside_mpi().items()}
        if title == FRAMEWORKS:
            return {row["workload"]: [f"{row['Trireme s']} s", f"Spark, {row['s']} s with its start", row["ratio"]]
                    for row in self.rows(title) if row["peer"] == "spark"}
        return {row["workload"]: [f"{row['Trireme s']} s", f"{row['fastest peer']}, {row['s']} s", row["ratio"]]
                for row in self.rows(title)}

    def worst_loss(self) -> tuple[str, list[str]]:
        titles = [title for title, text in self.sections.items() if title == MPI or "| fastest peer |" in text]
        found = [one for title in titles for one in self.comparisons(title).items()]
        return max(found, key=lambda one: float(one[1][-1].split()[0].strip("*")))

    def headline(self) -> str:
        rows = [[DESCRIPTIONS[name], *self.comparisons(title)[name]] for title, name in HEADLINE]
        name, cells = self.worst_loss()
        rows.append([f"the worst loss: {DESCRIPTIONS.get(name, name)}", *cells])
        return table(["workload", "Trireme", "compared with", "ratio"], rows)

    def shown(self, title: str) -> str:
        derived = {"Headline": self.headline, "Beside plain MPI": self.beside_mpi, "Versions": self.versions}
        text = derived[title]() if title in derived else self.printed(title)
        for name, description in DESCRIPTIONS.items():
            text = text.replace(f"\n| {name} |", f"\n| {description} (`{name}`) |")
        return re.sub(r"\w+", lambda word: PEERS.get(word[0], word[0]), text)


def main(output: Path, *pages: Path) -> None:
    run = Run(output.read_text())
    filled = [PLACE.sub(lambda place: f"{place[1]}\n{run.shown(place[2])}\n\n", page.read_text()) for page in pages]
    for page, text in zip(pages, filled):
        page.write_text(text)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    main(*map(Path, sys.argv[1:]))
