#!/bin/sh
# Byte order marks and --encoding: docs/data/inputs.md.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

saved() { printf '%b' "$2" | iconv -f UTF-8 -t "$1"; } # ENCODING TEXT
copy() { trireme run --map cat "$@" -o -; }

case_tools_and_commands_get_utf8() {
    saved CP1252 'größe,€\nZürich,1\nZürich,2\n' >in
    gzip -k in
    for input in in in.gz; do
        prints 'größe,€\nZürich,1\nZürich,2\n' copy --encoding windows-1252 --split-size 5 $input
        exits 0 trireme test group -p by=größe -p sum=€ --records csv --header --encoding windows-1252 $input
        grep -qx 'Zürich,2,3' "$work/stdout" || wrong 'group has another result'
    done
    prints 'Zürich,1\nZürich,2\n' trireme run grep -p pattern=ü --encoding cp1252 in -o -
    exits 0 trireme describe in
    grep -q 'as in --encoding' "$work/stdout" || wrong 'describe does not name the option'
    exits 0 trireme describe --encoding cp1252 in
    grep -q 'options  *--encoding cp1252 --records csv --header' "$work/stdout" || wrong 'describe shows other options'
}

case_records_of_all_forms_and_side_inputs_are_converted() {
    compile_kernel side <<'END'
static int map(trm_task *task, const trm_record *record)
{
    trm_records *lines = trm_side(task, "more");
    for (const trm_record *line; (line = trm_next(lines));)
        trm_emitf(task, "", 0, "%s %s", record->data, line->data);
    return 0;
}
TRM_JOB(side, .key = "", .in = {{.map = map}}, .side = {"more"});
END
    saved LATIN1 'é;ü' >in
    saved LATIN1 'ß\n' >side
    prints 'é ß\nü ß\n' trireme test ./side.so --encoding latin1 --records 'end:;' in more=side
    prints 'é;ü ß\n' trireme test ./side.so --encoding latin1 --records file in more=side
    prints 'é;ü ß\n' trireme run ./side.so --encoding latin1 --task-records 1 in more=side -o -
    saved UTF-16 'ß\n' >side
    exits 3 trireme test ./side.so in more=side
    says "side' is in UTF-16.*--encoding"
}

# Characters straddle the reader's chunks, and the last three encodings have a state.
case_long_files_arrive_whole() {
    for pair in UTF-16LE:a𝐀 UTF-32BE:é SHIFT_JIS:a日本 CP874:กกกกกกกกกกกกกกกก ISO-2022-JP:日a本 UTF-7:éé CP1258:a; do
        seq 30000 | sed "s/\$/${pair#*:}/" | head -c -1 >plain
        iconv -f UTF-8 -t "${pair%:*}" plain >in
        echo >>plain
        trireme run -q grep -p pattern=. --encoding "${pair%:*}" --split-size 10K in -o - >got
        cmp -s plain got || wrong "${pair%:*} gives other lines"
    done
}

case_a_mark_overrides_the_option() {
    for encoding in UTF-8 UTF-16LE UTF-16BE UTF-32LE UTF-32BE; do saved $encoding '\0357\0273\0277é\n' >$encoding; done
    prints 'é\t4\n' trireme run wordcount UTF-16?? UTF-32?? -o -
    saved LATIN1 'é\n' >unmarked
    prints 'é\né\né\né\né\né\n' copy --encoding latin1 UTF-* unmarked
}

case_invalid_bytes_are_refused_with_their_offset() {
    { seq 20000 && printf '\201\n'; } >in
    exits 3 copy --encoding cp1252 --skip-bad-records in
    says "/in' is not valid cp1252 at byte 108894: .*--encoding"
    printf '\377\376a\0\n\0\0\330b\0' >surrogate
    printf '\377\376a\0\n\0b' >odd
    for input in surrogate odd; do
        exits 3 trireme run wordcount $input -o -
        says "/$input' is not valid UTF-16LE at byte 6"
    done
}

case_an_unknown_or_useless_encoding_is_a_mistake_of_usage() {
    seq 4 >in
    for command in 'run -o out wordcount' 'test wordcount' describe 'each --arg-file' 'submit --queue q --arg-file'; do
        for name in klingon ''; do
            # shellcheck disable=SC2086
            exits 2 trireme $command in --encoding "$name"
            says "encoding '$name' is unknown.*iconv -l"
        done
    done
    [ ! -e out ] || wrong 'the job has begun'
    exits 2 copy --encoding latin1 --records bytes:2 in
    says 'leave out --encoding'
}

case_another_encoding_is_another_job() {
    printf '\344\n' >in
    exits 0 trireme run --map cat --encoding latin1 in -o out
    exits 0 trireme run --map cat --encoding latin1 in -o out
    says 'done already'
    exits 3 trireme run --map cat --encoding koi8-r in -o out
    says 'encoding was latin1'
    exits 3 trireme run --map cat in -o out
}

case_another_encoding_is_another_version_for_reuse() {
    compile_kernel echo <<'END'
static int map(trm_task *task, const trm_record *line) { return trm_emit(task, "", 0, line->data, line->len), 0; }
TRM_JOB(echo, .key = "", .in = {{.map = map, .task_records = 1}});
END
    printf 'a\n\344\n' >in
    prints 'a\nä\n' trireme run ./echo.so --reuse kept --encoding latin1 in -o -
    exits 3 trireme run ./echo.so --reuse kept --encoding koi8-r in -o -
    says 'another version.*encoding was latin1'
    prints 'a\nä\n' trireme run ./echo.so --reuse kept --encoding latin1 in -o -
    says 'reusing 2 of 2'
}

case_utf16_without_a_mark_needs_its_name() {
    for encoding in UTF-16LE UTF-16BE; do
        seq 2000 | iconv -t $encoding >in
        gzip -f -k in
        for command in 'run -o - --split-size 99 sort in' 'test wordcount in.gz' 'describe in' 'each echo :::: in' 'each --csv echo :::: in' \
            'run -o - --split-size 99 --map cat in' 'run -o - wordcount @in'; do
            # shellcheck disable=SC2086
            exits 3 trireme $command
            says 'zero in every other byte.*iconv -f UTF-16LE'
        done
        prints '2000\n' trireme test grep -p pattern=2000 --encoding $encoding in
    done
}

case_lines_that_end_with_cr_alone_are_refused() {
    printf 'k,v\ra,1\r' >short
    { seq 2000 | tr '\n' , && printf '\ra\r'; } >long
    iconv -t UTF-16 short >wide
    for input in short long wide; do
        for command in 'run -o - --split-size 99 group --records csv -p by=1' describe 'each echo ::::' 'each --csv echo ::::'; do
            # shellcheck disable=SC2086
            exits 3 trireme $command $input
            says "$input' has lines that end with CR alone: convert it with tr"
        done
    done
    exits 3 trireme run wordcount @short -o -
    says 'CR alone'
    for input in short long; do
        exits 3 copy --split-size 99 $input
        says 'CR alone'
    done
}

case_other_crs_and_zeros_are_data() {
    printf '"a\rb",1' >quoted
    prints '"a\rb",1\n' trireme test sort --records csv quoted
    printf 'a\rb\r' >mac
    prints 'a\rb\r\n' copy --rule binary-input=bytes mac
    printf '"a\rb\nc\n' >progress
    prints '"a\rb\nc\n' copy progress
    printf 'a\0\n\0b\0\n\0' >zeros
    prints 'a\0\n\0b\0\n\0\n' copy --rule binary-input=bytes zeros
    printf '\377\376a\0\r\0' >binary
    for records in bytes:2 file; do prints '6\n' trireme run --map 'wc -c' --records $records binary -o -; done
    printf '\0\1\r\2\3' >binary
    exits 0 trireme describe binary
}

case_lines_of_utf16_are_not_given_as_bytes() {
    printf '\377\376a\0\n\0' >in
    echo plain >plain
    gzip -k in
    for input in in in.gz; do
        prints 'a\n' copy $input
        prints 'a\nplain\n' copy --encoding UTF-8 $input plain
    done
    prints '\0377\0376a\0\n\0\n' copy --rule binary-input=bytes in
}

case_a_compressed_list_of_values_is_refused() {
    seq 3 | gzip >list
    for option in -r -0 --csv; do
        exits 3 trireme each $option echo :::: list
        says "'list' is compressed"
    done
}

case_lists_of_values_are_converted() {
    saved UTF-16 'é\r\nü\r\n' >marked
    prints 'é\nü\n' trireme each -k echo :::: marked
    saved LATIN1 'é,ü\n' >in
    prints 'é,ü ß\n' trireme each --encoding latin1 echo :::: in ::: ß
    prints 'ü\n' trireme each --encoding latin1 --csv echo '{2}' :::: in
    saved LATIN1 'é\0ü' >in
    prints 'é\nü\n' trireme each -k -0 --encoding latin1 echo <in
    exits 3 trireme each --encoding UTF-8 echo <in
    says 'standard input. is not valid UTF-8 at byte 0'
    prints "echo 'é'\necho 'ü'\n" trireme submit --dry-run -0 --encoding latin1 --queue q echo <in
}

run_cases
