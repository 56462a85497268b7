#!/bin/sh
# trireme describe.
# shellcheck source=tests/cases/arrays/array_files.sh
. "${srcdir:-.}/tests/cases/arrays/array_files.sh"

shows() { for text; do grep -aFq -e "$text" "$work/stdout" || wrong "does not show: $text"; done; }

case_the_page_shows_what_its_commands_print() {
    netcdf probe.nc nc4 ''
    (. "$srcdir/tests/support/steps.sh" && steps . "$srcdir/docs/data/inputs.md#looking-at-files")
    cat step-* >script
    exits 0 sh -e script
}

case_a_job_reads_text_with_the_options_that_are_shown() {
    while read -r field text; do
        printf '%b' "$text" >a
        exits 0 trireme describe a
        shows 'rows         2'
        eval "set -- $(sed -n 's/^  options  *//p' "$work/stdout")"
        exits 0 trireme test group -p sum="$field" "$@" a
        tail -n 1 "$work/stdout" | grep -Eq '^2.1004$' || wrong "with $*: $text"
    done <<'END'
v k,v\n"a,\nb",1000\nc,4\n
v Sales;\r\n\r\nk;v\r\na;1.000,5\r\nb;3,5\r\n
v sep=;\nk;v\na;1000\nb;4\n
v # one, two, three\nk\tv\n5" disk\t1000\nb\t4\n
v k|v\na|1000\nb|4\n
2 1  1000\n 2 4\n
END
}

case_storage_is_named() {
    printf '\357\273\277k,v\r\na,1\r\n' | iconv -f UTF-8 -t UTF-16LE | gzip >a
    seq 100000 199999 >b
    exits 0 trireme describe --json a b
    shows '"compression":"gzip","encoding":"UTF-16LE","newline":"CRLF"' '"rows":1,' '"rows_estimate":100000,'
}

case_names_stay_text() {
    printf '"a\033[2J""\nb",\377\302\233\n1,2\n3,4\n' >"$(printf 'x\ny')"
    exits 0 trireme describe .
    shows 'x\x0ay' 'a\x1b[2J"\x0ab' '\xff\xc2\x9b' 'not UTF-8'
    exits 0 trireme describe --json .
    shows '"name":"a\u001b[2J\"'
}

case_a_bad_file_costs_only_its_own_description() {
    compile_kernel crash <<'END'
#include <signal.h>
__attribute__((constructor)) static void die(void) { raise(SIGKILL); }
END
    mkdir in
    echo x >in/0.own
    printf '\223NUMPY\001\000' >in/1.npy
    for n in $(seq 10 29); do { npy_header '|u1' "$n, 2" && head -c $((2 * n)) /dev/zero; } >"in/$n.npy"; done
    { npy_header '|u1' '1, 3' && echo ab; } >in/wide.npy
    exits 3 trireme describe --file-format .own=crash.so in
    says "0\.own' died"
    says '/1\.npy'
    shows 'in/10.npy and 19 more like it' 'rows         780' '10 to 29' in/wide.npy
    exits 2 trireme describe
    exits 3 trireme describe absent
}

run_cases
