#!/bin/sh
# Files with a format, whichever module reads them, and binary files that none does.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
${CC:-cc} -fPIC -shared -I"$srcdir/jobs" "$srcdir/tests/cases/inputs/toy_format.c" -o "$work/toy.so"

toy() { trireme run --max-attempts 1 --file-format .toy="$work/toy.so" -o - "$@"; }
rows() { toy grep -p pattern=^ "$@"; }

case_a_file_reads_as_csv_with_a_header() {
    echo 6 4 id word day >a.toy
    all='id,word,day\n0,word,1970-01-01\n1,"a,b",1970-01-02\n2,,1970-01-03\n3,#tag,1970-01-04\n'
    all=$all'4,"say ""hi""",1970-01-05\n5,"two\nlines",1970-01-06\n'
    prints "$all" rows a.toy
    prints "$all" toy --map cat a.toy
    prints "$all" toy --map cat --records csv --header a.toy
    prints 'word\nword\n"a,b"\n""\n#tag\n"say ""hi"""\n"two\nlines"\n' rows --columns word a.toy
    prints ',2\n#tag,3\n"a,b",1\n"say ""hi""",4\n"two\nlines",5\nword,0\n' \
        toy --reduce sum --columns word,id,day --format csv --partitions 1 a.toy
}

case_groups_by_codes_and_bits_are_those_of_the_text() {
    echo 9000 500 id word day >a.toy
    echo 40000 500 id word day >b.toy # more keys than the cache of bits holds
    rows -q a.toy b.toy >all.csv
    for by in word id word,day; do
        set -- group -p by=$by -p sum=id -p min=id --partitions 1 --split-size 1G -q
        toy "$@" a.toy b.toy >typed
        trireme run "$@" --records csv --header all.csv -o - | cmp - typed
    done
}

case_every_piece_is_read_once_at_any_split() {
    echo 1000 33 id >a.toy
    echo 0 1 id >b.toy
    echo 3 9 id >c.toy
    for size in 1 3 7 100; do
        prints "id\n$(seq 0 999)\n0\n1\n2\n" rows --split-size $size '?.toy'
    done
    prints "id\n$(seq 999 -1 0)\n" toy sort -p key=id:nr --partitions 3 --tasks 4 a.toy
}

case_a_sample_covers_an_ordered_file() {
    echo 40000 100 id >a.toy
    head -c 9000 /dev/zero >>a.toy
    exits 0 toy sort -p key=1n --partitions 2 a.toy -o out
    [ "$(wc -l <out/part-00000)" -gt 15000 ]
    [ "$(wc -l <out/part-00001)" -gt 15000 ]
}

case_only_the_needed_columns_are_read() {
    echo 9 9 list id crash >a.toy
    prints 'count,sum_id\n9,36\n' toy group -p sum=2 a.toy
    prints 'count\n9\n' toy group a.toy
    exits 0 toy distinct -p field=id a.toy
    exits 3 rows a.toy
    says "'list' of input '.*a.toy' is a list.*--columns"
    exits 3 toy group -p by=ids a.toy
    says "no column 'ids'.*list,id,crash"
}

case_files_are_matched_by_their_names_of_columns() {
    echo 1 1 id day >a.toy
    echo 1 1 day id >b.toy
    echo 2 1 day more id >c.toy
    prints 'id,day\n0,1970-01-01\n0,1970-01-01\n' rows a.toy b.toy
    for files in 'a.toy c.toy' 'c.toy a.toy'; do
        # shellcheck disable=SC2086
        exits 3 rows $files
        says "c.toy' has 'more', but '.*a.toy' has not"
    done
    prints 'count,sum_id\n3,1\n' toy group -p sum=id c.toy a.toy
    prints 'id,more\n0,0\n' toy join --columns id,more left=c.toy right=a.toy
    for path in unsorted balance; do prints 'id,more\n0,0\n' toy join -p $path --columns id,more left=c.toy right=a.toy; done
    exits 3 toy join --columns id,mroe left=c.toy right=a.toy
    says "no input has a column 'mroe'"
}

case_hive_directories_are_columns() {
    for dir in t/year=2024/town=S%2FP t/year=__HIVE_DEFAULT_PARTITION__/town=Oslo; do
        mkdir -p $dir
        echo 1 1 id >$dir/0.toy
    done
    prints 'id,year,town\n0,2024,S/P\n0,,Oslo\n' rows t
    prints 'town,count,sum_year\nOslo,1,\nS/P,1,2024\n' toy group -p by=town -p sum=year --partitions 1 t
}

case_text_beside_such_files_needs_a_header() {
    echo 2 1 id word >a.toy
    printf 'word;id\nx;7\n' >b.csv
    exits 3 rows a.toy b.csv
    says "b.csv' is not.*--header"
    prints 'id,word\n0,word\n1,"a,b"\n7,x\n' rows --records csv --header a.toy b.csv
    prints 'word;id\nx;7\nword;0\na,b;1\n' rows --records csv --header b.csv a.toy
    prints 'count,sum_id\n5,9\n' toy group -p sum=id --records csv --header --allow overlap a.toy b.csv a.toy
    exits 3 toy join left=a.toy right=b.csv
    says "b.csv' would count as a row"
}

case_a_side_input_has_its_header_as_a_line() {
    compile_kernel k <<'END'
static int map(trm_task *task, const trm_record *none)
{
    trm_records *lines = trm_side(task, "more");
    for (const trm_record *line; (line = trm_next(lines));)
        trm_emit(task, "", 0, line->data, line->len);
    return 0;
}
TRM_JOB(k, .key = "", .side = {"more"}, .in = {{.map = map, .input = TRM_NONE}});
END
    echo 2 1 id word >a.toy
    prints 'id,word\n0,word\n1,"a,b"\n' toy ./k.so more=a.toy
}

case_a_failing_module_or_a_growing_file_is_named() {
    for fault in 'fail a page is damaged' 'crash SIGABRT' 'swap another column' 'grow has changed'; do
        echo 9 2 "${fault%% *}" >a.toy
        exits 3 rows a.toy
        says "a.toy'.*${fault#* }"
        exits 3 rows --skip-bad-records a.toy
    done
}

case_a_bad_value_is_named_by_its_row() {
    echo 3 9 id word >a.toy
    exits 1 toy group -p sum=word a.toy
    says "a.toy' at row 1: no number.* in column 'word'"
    prints 'count,sum_id,sum_word\n1,2,\n' toy group -p sum=id,word --skip-bad-records a.toy
}

case_columns_and_the_module_are_part_of_the_job() {
    echo 2 1 id day >a.toy
    cp "$work/toy.so" .
    set -- trireme run --file-format .toy=toy.so sort a.toy -o out
    exits 0 "$@"
    exits 0 "$@"
    says 'done already'
    exits 3 "$@" --columns id
    echo >>toy.so
    exits 3 "$@"
    echo 'int x;' | compile_kernel toy
    exits 3 "$@" --overwrite
    says 'is no format module'
}

case_options_for_the_other_kind_of_input_are_refused() {
    echo 2 1 id >a.toy
    seq 3 >b
    exits 2 rows --columns id b
    exits 2 rows --skip-lines 1 a.toy
    exits 2 rows --decimal , a.toy
    exits 2 rows --format npy a.toy
    exits 3 toy group -p by=id b
    exits 3 rows --records lines:2 a.toy
    prints '2 1 id\n' toy --records file --map cat a.toy
}

# refused FILE MESSAGE
refused() {
    exits 3 env TRIREME_FORMAT_DIR=/nowhere trireme run --max-attempts 1 wordcount "$1" -o -
    says "$2"
}

case_a_format_that_is_not_built_or_supported_is_refused_by_name() {
    printf 'PAR1\025\0' >p && refused p 'is Parquet, but .* built without it.*--with-parquet'
    { head -c 1024 /dev/zero && printf '\211HDF\r\n\032\n'; } >h && refused h 'is HDF5'
    printf 'GRIB\0\0\0\2' >g && refused g 'is GRIB.*cdo'
    printf 'BAM\1\0\0' | gzip >b && refused b 'is BAM.*--file-format'
    printf 'CDF\1\0\0' | gzip >a.nc.gz && refused a.nc.gz 'is NetCDF, compressed'
    : >e.parquet && refused e.parquet 'empty, truncated or damaged'
    head -c 600 /dev/zero >z.nc && refused z.nc 'empty, truncated or damaged'
    mkdir -p zarr/tas delta/_delta_log delta/y=1 ice/data ice/metadata
    echo | tee zarr/tas/.zarray zarr/tas/0.0 >ice/metadata/v1.metadata.json
    tee delta/y=1/p <p >ice/data/p
    refused zarr 'Zarr'
    refused 'delta/*/p' 'Delta'
    refused ice/data 'Iceberg'
    refused delta/y=1/. 'Delta'
    mkdir -p ice/data/01/10 && mv ice/data/p ice/data/01/10 && mv ice 'ice[1]' && cd 'ice[1]' && refused data 'Iceberg'
}

case_text_stays_text() {
    printf 'PAR1\t7\n' >a
    printf 'G01 X1\n' >b.nc
    printf 'ORCID\n' >c
    prints 'PAR1\t7\nG01 X1\nORCID\n' rows a b.nc c --allow unused-format
    printf 'CDF\001x\n' >e
    printf 'SIMPLE  =                    T\n' >f
    echo G1 | tee g.nc | gzip >h.nc.gz
    prints 'CDF\001x\nSIMPLE  =                    T\nG1\nG1\n' rows e f g.nc h.nc.gz --allow unused-format
    exits 3 rows e
    says "no input ends with '.toy'"
    printf 'CDF\1\0\0' >d
    seq 99 >>d
    exits 3 toy grep -p pattern=ID c d --allow unused-format
    says "d' would count as text too"
    prints 'ORCID\n' toy grep -p pattern=ID c d --allow unused-format,binary-input
    exits 3 toy group -p by=1 a b.nc c d
    mv d d.nc
    exits 3 toy group -p by=name c d.nc
    says 'leave out inputs of other kinds'
}

run_cases
