#!/bin/sh
# What `make figures` writes into the manual, and what it refuses.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

write() { python3 -B "$srcdir/docs/site/write_figures.py" "$@"; }
whole_run() { { cat && echo '## End of the run'; } >bench.md; }
page_with() { printf 'before\n<!-- measured: %s -->\n%b<!-- end -->\nafter\n' "$1" "$2"; }

case_a_page_gets_the_tables_and_lists_of_its_section() {
    printf '## One\n\n-1 in prose.\n\n| a | duckdb |\n\n- b\n- versions: c 1\n\n### Two\n\n| d |\n' | whole_run
    page_with One '| old |\n' >page
    exits 0 write bench.md page
    page_with One '\n| a | DuckDB |\n\n- b\n\n' >wanted
    exits 0 cmp page wanted
}

case_an_incomplete_run_changes_no_page() {
    printf '## One\n\n| a |\n\n## Two\n\n| b |\n\n- skipped, not found: polars\n## Four\n- a: duckdb failed\n' | whole_run
    page_with One '| old |\n' | tee first >wanted
    for title in Two Three Four; do
        page_with $title '' >second
        exits 1 write bench.md first second
        says "\"$title\" is missing or incomplete"
        exits 0 cmp first wanted
    done
}

case_half_a_run_and_two_runs_are_refused() {
    printf '## One\n| a |\n' | tee half | whole_run
    cat bench.md bench.md >two
    page_with One '' >page
    for output in half two; do
        exits 1 write $output page
        says 'one whole run'
    done
}

case_the_readme_quotes_elapsed_times_beside_their_peers() {
    {
        printf '## Beside plain MPI, and with many executors\n| workload | measure | Trireme | plain MPI | ratio |\n| --- |\n'
        for name in wordcount sort sort-hosts logistic; do printf '| %s-10x | %s |\n' $name 'ms | 1 | 2 | 0.5' $name 'CPU ms | 9 | 3 | 3'; done
        echo '| logistic-10x | ms for a job of 4 rounds | 6 | 8 | 0.75 |'
        echo '| wide | opens | 7 |  |  |'
        printf '## %s\n| workload | Trireme s | fastest peer | s | ratio |\n| --- |\n| %s | 8 | polars | 4 | %s |\n' \
            Screens screen 2 'Parquet to Parquet, and few rows' typed-group 2 Other top '**2.5** (1–9)' Last join '**2.4** (2–11)'
        printf '## Beside Spark and Dask\n| workload | Trireme s | peer | s | ratio |\n| --- |\n'
        printf '| wordcount | 1 | %s | %s | 0.1 |\n' spark 10 dask 9
    } | whole_run
    page_with Headline '' >page
    exits 0 write bench.md page
    for row in 'count words, 1.4 GB | 1 ms | plain MPI, 2 ms | 0.5' 'group Parquet into Parquet | 8 s | Polars, 4 s | 2' \
        'a round of logistic regression, 10 million points | 1 ms | plain MPI, 2 ms | 0.5' 'count words | 1 s | Spark, 10 s with its start | 0.1' \
        'the worst loss: top rows | 8 s | Polars, 4 s | **2.5** (1–9)'; do
        exits 0 grep -Fx "| $row |" page
    done
}

run_cases
