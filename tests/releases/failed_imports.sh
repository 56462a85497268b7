#!/bin/sh
# An import deletes the files of an earlier release. One that cannot finish must leave them all.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

list_old_files() { cksum unfinished/.each/*.out unfinished/.each/*.log; }
unpack() {
    tar -xpJ --no-same-owner -f "$srcdir/tests/releases/9ba0ea7-readings.tar.xz"
    list_old_files >before
    touch mended
}
farm() { trireme each -o unfinished -N 2 'echo x{}; test {#} = 1 -o -e mended' ::: a b c d; }
nothing_is_lost() {
    list_old_files | cmp - before
    exits 0 farm
    says '1 of 2 commands are done already'
    holds unfinished/part-00000 'xa b\nxc d\n'
}

case_a_list_that_cannot_be_written_costs_nothing() {
    unpack
    mkdir unfinished/.each/lists
    mount -t tmpfs -o ro,mode=700 tmpfs unfinished/.each/lists 2>/dev/null || skip_case 'cannot mount a tmpfs'
    farm 2>"$work/err" && problem='it succeeds'
    umount unfinished/.each/lists
    [ -z "${problem:-}" ] || wrong "$problem"
    says 'cannot import the results'
    nothing_is_lost
}

case_the_farms_of_two_releases_are_not_mixed() {
    unpack
    cp -a unfinished/.each old
    exits 0 farm
    cp -a old/. unfinished/.each
    exits 3 farm
    says 'the farms of two releases'
    list_old_files | cmp - before
    rm unfinished/.each/passes
    exits 0 farm
    holds unfinished/part-00000 'xa b\nxc d\n'
}

run_cases
