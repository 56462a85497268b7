#!/bin/sh
# Later rounds of a loop get the same batches without reading their files.
# shellcheck source=tests/cases/arrays/matrix_files.sh
. "${srcdir:-.}/tests/cases/arrays/matrix_files.sh"

# loop ASKS ARGUMENT…: see batch_digest.c.
loop() {
    [ -r /proc/self/io ] || skip_case 'this system does not count reads'
    asks=$1
    shift
    rm -rf out
    trireme run -n 1 --executors 1 --tasks 1 "$(kernel_of batch_digest)" -p asks="$asks" "$@" -o out && cat out/part-*
}

# reads_in PATTERN ASKS ARGUMENT…: rounds that ask the same agree, and those with a 1 in the pattern read files.
reads_in() {
    pattern=$1
    shift
    exits 0 loop "$@"
    awk '$1 in seen && seen[$1] != $2 { printf "(differs)" } { seen[$1] = $2; printf "%d", ($3 > 0) }' "$work/stdout" >reads
    holds reads "$pattern"
}

counters() { grep -Eo '"map_(records|bytes)_in": *[0-9]+' out/_SUCCESS; }

# The digest reads text that it also takes as numbers, so the first round that uses such a cache fills it again.
is_kept() {
    reads_in "11${refills:-0}10" lmmlm "$@"
    counters >with_cache
    reads_in 11111 lllll "$@"
    counters | cmp - with_cache
    reads_in "1${refills:-0}0" mmm "$@"
    reads_in "11$((1 - ${refills:-0}))01" mvvvm "$@"
}

case_text_is_kept() {
    { echo x,y,z && numbers 3000 3 | tr '\t' , && echo '"4",NA,1e3'; } >a.csv
    printf 'z;y;x\n1,5;2;3\n' | gzip >b.csv.gz
    refills=1
    is_kept --records csv --header a.csv b.csv.gz
}

case_arrays_are_kept() {
    numbers 5000 3 >table
    as_npy table c.npy
    as_npy table f.npy True
    is_kept c.npy f.npy
}

case_axes_and_attributes_outlive_their_file() {
    for n in 1 2; do
        netcdf $n.nc nc4 "dimensions: t = 2; s = 2; variables: int t(t), y(t), v(t, s); string s(s); t:units = \"h\";
            v:units = \"K\"; v:_FillValue = $n; data: t = ${n}0, ${n}1; s = \"A\", \"B\"; y = 7, $n; v = 1, 2, 3, 4;"
    done
    is_kept -p fields=v,y,t 1.nc 2.nc
}

case_a_batch_that_the_kernel_changes_is_not_kept() {
    numbers 3000 3 >table
    for turns in mMm mVm mCm; do
        reads_in 111 $turns table
    done
}

case_a_failure_names_the_same_place() {
    numbers 3000 3 >table
    for turns in x mmx; do
        exits 1 loop $turns table
        grep -o "table' at byte [1-9].*, line .* or one of the next .*as asked" "$work/err" >$turns
    done
    cmp x mmx
}

case_input_that_does_not_fit_is_read_again() {
    { npy_header '|u1' '50000, 100' && yes | head -c 5000000; } >large.npy
    reads_in 111 mmm --memory 64M large.npy
}

run_cases
