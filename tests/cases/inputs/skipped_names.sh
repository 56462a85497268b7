#!/bin/sh
# The names that a directory or a pattern skips.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

make_files() {
    for file; do
        mkdir -p "${file%/*}"
        echo w >"$file"
    done
}

case_a_partition_is_data_whatever_its_name() {
    make_files t/e=a/f t/e=user.new/f t/e=x.tmp/f t/_day=1/f t/.e=b/f t/_tmp.e=c/f
    for input in t 't/*' 't/*/f'; do
        prints 'w\t4\n' trireme run wordcount "$input" -o -
        never_says skipped
    done
}

case_a_skipped_name_that_may_hold_data_stops_the_job() {
    for name in e=1.tmp _2020.csv _old/f; do
        rm -rf t
        make_files t/f t/_metadata "t/$name"
        exits 3 trireme run wordcount t -o -
        says "t/${name%/f}'.*--allow skipped-names"
        exits 3 trireme run wordcount 't/*' -o -
        prints 'w\t1\n' trireme run --allow skipped-names wordcount t -o -
    done
}

case_links_are_followed() {
    make_files t/f other/f far/f
    ln -s ../other/f t/file
    ln -s ../far t/directory
    prints 'w\t3\n' trireme run wordcount t -o -
}

case_a_link_to_nothing_or_to_its_own_directory_is_refused() {
    make_files t/f
    for target in nothing .; do
        ln -sfn $target t/link
        exits 3 trireme run wordcount t -o -
        says t/link
    done
}

case_a_file_that_is_named_twice_stops_the_job() {
    make_files t/f
    exits 3 trireme run wordcount t/f t -o -
    says 'are one file.*--allow overlap'
    prints 'w\t2\n' trireme run --allow overlap wordcount t/f t -o -
    ln -s f t/latest
    exits 3 trireme run wordcount t -o -
    exits 0 trireme run join left=t/f right=t/f -o -
}

case_bookkeeping_and_the_own_output_stop_nothing() {
    make_files t/f t/_metadata t/_common_metadata t/.f.tmp t/_temporary/0/f t/_committed_1
    for _ in run again; do
        exits 0 trireme run wordcount t -o t/_out
    done
    prints 'w\t1\n' parts t/_out
}

case_a_result_that_lacks_a_partition_is_refused() {
    make_files t/e=a/f t/e=z/f
    exits 0 trireme run wordcount t -o out
    sed -i 's/,"warnings":..//' out/_SUCCESS # so that it may be of any release
    make_files t/e=user.new/f t/_day=1/f
    exits 3 trireme run wordcount t -o out
    prints 'w\t2\n' parts out
}

run_cases
