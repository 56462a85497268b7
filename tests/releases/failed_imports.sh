#!/bin/sh
# An import deletes the files of an earlier release. One that cannot finish must leave them all.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

list_old_files() { cksum failed/.each/*.out failed/.each/*.log; }
unpack() {
    tar -xpJ --no-same-owner -f "$srcdir/tests/releases/9ba0ea7-farms.tar.xz"
    list_old_files >before
}
farm() { trireme each -o failed 'sh step a {}' ::: 1 2 3; }
nothing_is_lost() {
    list_old_files | cmp - before
    exits 0 farm
    says '2 of 3 commands are done already'
    holds failed/part-00000 'a-1-old\na-2-new\na-3-old\n'
}

case_a_list_that_cannot_be_written_costs_nothing() {
    unpack
    mkdir failed/.each/lists
    mount -t tmpfs -o ro,mode=700 tmpfs failed/.each/lists 2>/dev/null || skip_case 'cannot mount a tmpfs'
    farm 2>"$work/err" && problem='it succeeds'
    umount failed/.each/lists
    [ -z "${problem:-}" ] || wrong "$problem"
    says 'cannot import the results'
    nothing_is_lost
}

case_the_farms_of_two_releases_are_not_mixed() {
    unpack
    cp -a failed/.each old
    exits 0 farm
    cp -a old/. failed/.each
    exits 3 farm
    says 'the farms of two releases'
    list_old_files | cmp - before
    rm failed/.each/passes
    exits 0 farm
    holds failed/part-00000 'a-1-old\na-2-new\na-3-old\n'
}

run_cases
