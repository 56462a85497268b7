#!/bin/sh
# Lists of records as Windows, editors and spreadsheets save them: docs/data/inputs.md.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

cd "$work" || exit
compile_kernel list <<'END'
TRM_PARAM(uint64_t, reading, 0, "");
TRM_PARAM(bool, numbers, false, "fails for anything else");
static int map(trm_task *task, const trm_record *record)
{
    double number;
    if (numbers && !trm_read_f64(record->data, record->len, &number))
        return trm_fail(task, "no number");
    for (char *at = record->data; *at; at++)
        *at = *at == '\n' ? '/' : *at;
    return trm_emit(task, "", 0, record->data, record->len), 0;
}
static const char *configure(trm_job *job) { return job->in[0].reading = reading, NULL; }
TRM_JOB(list, .key = "", .in = {{.map = map}}, .configure = configure);
END
list() { trireme run --strict "$work/list.so" "$@" -o -; }
first_lines() { trireme run --strict --task-records 1 --map 'head -n 1' "$@" -o -; }
with_lf=reading=8200 # TRM_READ_LF | TRM_READ_BLANKS
as_text=reading=15   # TRM_READ_TEXT | TRM_READ_BLANKS

case_a_delimiter_matches_crlf() {
    printf 'm1\r\n$$$$\r\nm2\r\n$$$$\r\nm3\r\n$$$$\r\n' >windows
    printf 'm1\n$$$$\nm2\r\n$$$$ \r\nm3\n$$$$\n' >joined
    for input in windows joined; do prints 'm1\nm2\nm3\n' first_lines --records 'end:$$$$\n' $input; done
    prints 'm1\r\nm2\r\nm3\r\n' first_lines --records 'end:$$$$\r\n' windows
    printf 'a\r\n\r\nb\n \nc\n' >paragraphs
    prints 'a\n/b\n /c\n' list --records 'begin:\n' paragraphs
}

case_bytes_keep_crlf_apart_from_a_blank_line() {
    printf 'GET /a\r\n\r\nbody\n\nGET /b\r\n\r\nbody\n' >log
    prints 'GET /a\r\nGET /b\r\n' first_lines --records 'end:\n\n' --rule binary-input=bytes log
}

case_a_flag_reads_delimited_records_however_they_were_saved() {
    printf 'm1\nx\n$$$$\nm2\n$$$$\nm3\n$$$$\n\n' >plain
    sed 's/$/\r/' plain >windows
    { printf '\357\273\277' && sed '3,5s/$/\r/' plain; } >joined
    iconv -t UTF-16 windows >wide
    gzip <windows >packed.gz
    printf 'm1\nx\n$$$$\nm2\n$$$$\nm3\n$$$$' >unended
    for input in windows joined wide packed.gz unended; do
        prints 'm1/x/\nm2/\nm3/\n' list -p $with_lf --records 'end:$$$$\n' --task-records 1 $input
        says '3 map tasks'
        never_says warning
    done
}

case_a_mark_between_joined_files_begins_a_record() {
    printf '\357\273\277>a\r\nAC\r\n' >one
    cat one one >both
    prints '>a/AC\n>a/AC\n' list -p $with_lf --records 'begin:>' --task-records 1 both
}

case_a_flag_reads_lines_however_they_were_saved() {
    printf '\357\273\2773.5\n3.7\n\n' >marked
    printf '3.5\r\n3.7\r\n' | iconv -t UTF-16 >wide
    for input in marked wide; do prints '3.5\n3.7\n' list -p $as_text -p numbers $input; done
    prints '3.5\n3.7\n' list wide
}

case_rows_of_separators_are_skipped_only_where_they_fail() {
    compile_kernel rows <<'END'
TRM_PARAM(bool, adds, true, "");
static double rows, sum;
static int map(trm_task *task, const trm_record *row)
{
    rows++;
    if (adds)
        sum += trm_field_f64(task, trm_fields(task, row)->field);
    return 0;
}
static int end(trm_task *task) { return trm_emitf(task, "", 0, "%g %g", rows, sum), rows = sum = 0; }
TRM_JOB(count, .key = "", .in = {{.map = map, .input = TRM_CSV, .fields = "3", .cleanup = end}});
END
    printf 'a,b,1\n,,\nc,d,2\n"","",""\n,,\n' >in
    prints '2 3\n' trireme run --strict ./rows.so in -o -
    prints '2 3\n' trireme run --strict ./rows.so in --skip-bad-records -o -
    prints '5 0\n' trireme run --strict ./rows.so -p adds=false in -o -
    printf 'e,,\n' >>in
    exits 1 trireme run ./rows.so in -o -
    says 'line 6.*no number in field 3'
}

run_cases
