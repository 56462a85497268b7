#!/bin/sh
# What `make figures` writes into the manual, and what it refuses.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

write() { python3 -B "$srcdir/docs/site/write_figures.py" "$@"; }
page_with() { printf 'before\n<!-- measured: %s -->\n%b<!-- end -->\nafter\n' "$1" "$2"; }

case_a_page_gets_the_tables_and_lists_of_its_section() {
    printf '## One\n\nProse.\n\n| a | duckdb |\n\n- b\n- versions: c 1\n\n### Two\n\n| d |\n' >bench.md
    page_with One '| old |\n' >page
    exits 0 write bench.md page
    page_with One '\n| a | DuckDB |\n\n- b\n\n' >wanted
    exits 0 cmp page wanted
}

case_an_incomplete_run_changes_no_page() {
    printf '## One\n\n| a |\n\n## Two\n\n| b |\n\n- skipped, not found: polars\n' >bench.md
    page_with One '| old |\n' | tee first >wanted
    for title in Two Three; do
        page_with $title '' >second
        exits 1 write bench.md first second
        says "\"$title\" is missing or incomplete"
        exits 0 cmp first wanted
    done
}

run_cases
