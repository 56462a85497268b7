#!/bin/sh
# grep on inputs of many blocks, and the calls with which a kernel reads beyond its record.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

make_text() {
    awk 'BEGIN { for (i = 0; i < 90000; i++) printf i % 50 ? "%d.%d é%s\n" : "\n", i, i * 7919 % 1009, i % 3 ? "" : "\r"
                 printf "7.77 é" }' >text
}

# like_grep OPTIONS PATTERN ARGUMENT…: grep(1) is told that a CR may end a line, and that it is no character of it.
like_grep() {
    cr=$(printf '\r')
    LC_ALL=C.UTF-8 grep -aE "$1" -e "$(printf '%s\n' "$2" | sed "s/\\\$\$/$cr?&/; s/^^[.]/^[^$cr]/")" text >want
    pattern=$2
    shift 2
    exits 0 trireme test grep -p pattern="$pattern" --split-size 400K "$@"
    cmp want "$work/stdout"
}

case_blocks_give_the_lines_and_offsets_of_grep() {
    make_text
    gzip -k text
    for each in 77 '[0-9]+\.[0-9]{2} é$' '^$' '^.{9}$' '\<7+\>' '(.)\1\1\1' "$(seq -s \| 11 11 99)" "$(seq -s \| 300 7 600)"; do
        like_grep -b "$each" -p offset text
    done
    like_grep -vb '[1-5]{2}.*é$' -p invert -p offset text.gz
    like_grep -i '7 É' -p ignore-case text
}

case_a_line_ends_before_its_cr() {
    printf 'ba\r\nab\r\nca\r\na\n' >text
    prints 'ba\r\nca\r\na\n' trireme run grep -p 'pattern=a$' text -o -
    prints 'ba\r\nab\r\nca\r\n' trireme run grep -p "pattern=$(printf '\r')\$" text -o -
}

case_taken_lines_are_counted() {
    make_text
    exits 0 trireme run grep -p pattern=77 -p invert -p count text -o out
    for count in lines:90001 map_records_in:90001 "matches:$(grep -vc 77 text)"; do
        tr -d '" ' <out/_SUCCESS | grep -qw "$count" || wrong "no $count"
    done
}

case_a_block_hides_no_line_that_is_too_long() {
    printf 'a\nb\n%02000d\nc\n' 1 >text
    exits 1 trireme test grep -p pattern=c --line-max 1K text
    says 'longer than 1024 bytes'
}

case_pairs_that_a_visit_emits_are_kept() {
    compile_kernel thrice <<'END'
static int map(trm_task *task, const trm_record *line) { trm_emit_u64(task, "lines", 5, 1); return 0; }
static int setup(trm_task *task) { trm_visit_sample(task, 0, 100, map); trm_visit(task, 0, map); return 0; }
TRM_JOB(thrice, .in = {{.map = map, .setup = setup, .value = "u", .fold = trm_sum}});
END
    seq 3 >text
    prints 'lines\t9\n' trireme run ./thrice.so text -o -
}

case_a_visit_after_the_first_record_is_refused() {
    compile_kernel late <<'END'
static int map(trm_task *task, const trm_record *line) { trm_visit(task, 0, map); return 0; }
TRM_JOB(late, .in = {{.map = map}});
END
    seq 3 >text
    exits 1 trireme test ./late.so text
    says 'trm_visit works only in the setup'
}

case_patterns_of_other_dialects_are_refused() {
    seq 3 >text
    for pattern in "$(printf '1\n2')" 'x\d+' '[:digit:]'; do
        exits 3 trireme run grep -p pattern="$pattern" text -o -
        says 'error: .*pattern'
    done
    exits 0 trireme run grep -p pattern='[:]|\\d|[[:digit:]]' text -o -
    never_says warning
}

run_cases
