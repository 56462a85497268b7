#!/bin/sh
# A store of 0.6.0 (make-stored-stores) may hold results of other rules, so it serves only on the user's word.
here=$(cd "$(dirname "$0")" && pwd)
[ "$(uname -m)" = x86_64 ] || { echo 'skipped: the stored kernel is for x86-64' && exit 77; }
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

unpack() { tar -xpJ --no-same-owner --strip-components 1 -f "$here/0.6.0-stores.tar.xz"; }
field() { trireme run ./field.so --header --separator , list "$@"; }
scale() { trireme run ./scale.so numbers -p model=factor --reuse scale-store "$@"; }

case_results_of_the_old_rules_are_refused() {
    unpack
    holds old/part-00000 'position\n'
    for output in old new -; do
        exits 3 field --reuse old-store -o $output
        says 'whether TRIREME_DEFAULTS was set.*--adopt'
    done
    exits 3 field --reuse old-store -o plain
    holds old/part-00000 'position\n'
    exits 0 field --reuse new-store -o new
    holds new/part-00000 'name\n'
}

case_the_user_vouches_for_a_store() {
    unpack
    exits 3 field --reuse plain-store -o plain
    exits 0 field --reuse plain-store -o new --adopt
    exits 0 field --reuse plain-store -o new
    says 'reusing 1 of 1 '
    holds new/part-00000 'name\n'
}

case_a_store_goes_on_until_the_file_that_a_parameter_names_changes() {
    unpack
    touch factor
    seq 4 >numbers
    exits 0 scale -o new
    says 'reusing 3 of 4 '
    holds new/part-00000 '10\n20\n30\n40\n'
    echo '10 and a remark' >factor
    exits 3 scale -o new
    says "factor' of -p model has changed.*--adopt"
    exits 0 scale -o new --adopt
    exits 0 scale -o new
    holds new/part-00000 '10\n20\n30\n40\n'
}

run_cases
