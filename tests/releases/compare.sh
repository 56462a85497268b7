#!/bin/sh
# Builds a release from the history, and holds this build against it. Run it in the build directory:
#
#   srcdir=.. ../tests/releases/compare.sh RELEASE [--sample SEED | PAGE.md… | TEST.sh…]
#
# - Both run the commands of the release's manual, in the same place. Statuses, output and files must be equal.
# - This build runs the release's tests of results, with the kernels and programs that the release has compiled.
#
# differences.txt must list each difference with its reason, and none that is gone.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
# shellcheck source=tests/support/steps.sh
. "$srcdir/tests/support/steps.sh"
plain_file_system
unset TRIREME_KERNEL_DIR MAKEFLAGS MFLAGS MAKELEVEL
release=$1
shift
here=$srcdir/tests/releases
# shellcheck source=tests/releases/release.sh
. "$here/release.sh"
texts=$old/source/docs # fixed, because some differences depend on where a text is cut
TESTS_OF_RESULTS='data_sets.sh driver.sh each.sh environment.sh examples.sh files.sh inputs.sh like_parallel.sh local.sh
    outputs.sh pipes.sh poison.sh program.sh recipes.sh stream.sh sweeps.sh'

# Leaves the release's build directory with this build's product in place of its own.
prepare_its_tests() {
    cd "$old/source" || exit
    # These cases run into a limit that has since grown 64-fold, which takes minutes.
    sed -i '/^wrong .*limit of 1024 stages/d' tests/cluster/*.sh
    # Either rank may be the one that says this.
    sed -i '/have loaded different kernels/s/rank [01] /rank [01] /g' tests/cluster/*.sh
    # This commit ends a race in a test of the releases before it.
    git -C "$history" show 5d717614 | patch -p1 --forward --batch || :
    cd ../build || exit
    echo 'used: $(filter tests/kernels/% tests/support/% tests/bench/%.la,$(check_LTLIBRARIES) $(check_PROGRAMS))' |
        make -s -j"$(nproc)" -f Makefile -f - used
    rm -rf trireme .libs examples/.libs kernels/.libs
    mkdir -p kernels
    ln -s "$builddir/trireme" "$builddir/.libs" .
    ln -s "$builddir/kernels/.libs" examples
    ln -s "$builddir/kernels/.libs" kernels
}

# run_page PAGE PREFIX: prints "WHAT TAB DIGEST" for each step and each result.
run_page() (
    # shellcheck source=tests/support/page_inputs.sh
    . "$srcdir/tests/support/page_inputs.sh"
    export PATH="$2/bin:$PATH" PKG_CONFIG_PATH="$2/lib/pkgconfig" LD_LIBRARY_PATH="$2/lib"
    name=$(basename "$1" .md)
    mkdir "$work/page" && cd "$work/page" || exit 99
    case $name in
    recipes) python3 "$old/source/tests/support/recipes.py" make ;;
    teravalidate) trireme run -q -n 1 --tasks 16 teragen -p records=10K -o made && trireme run -q -n 1 terasort made -o sorted ;;
    README | tutorial | kernels | programs | debugging | fields | languages | porting) mkdir data && cp "$old/source/LICENSE" data ;;
    operations | troubleshooting) inputs && trireme run -q -n 2 wordcount data -o out ;;
    *) inputs ;;
    esac
    steps . "$1"
    sed -i 's/numpy.random.rand(/numpy.random.RandomState(1).rand(/' step-*
    for step in step-*; do
        case $name in graphs | text) ! grep -q -e '-o out' "$step" || mv out "before-$step" 2>/dev/null ;; esac # each example has its own
        timeout -k 60 $((4 * JOB_SECONDS)) sh -e "$step" >"$step.out" 2>>"$work/err" </dev/null
        printf '%s\tstatus %s\n' "$step" $?
    done
    python3 "$here/page_results.py"
    rm -rf "$work/page" "${work:?}/bin"
)

# These write a line to $work/found for each difference.
compare_page() {
    run_page "$old/source/$1" "$old/prefix" >"$work/before"
    run_page "$old/source/$1" "$today" >"$work/now"
    grep -vxFf "$work/now" "$work/before" | cut -f 1 >"$work/found"
    sed -n '/\tstatus 77$/d; s/\tstatus [1-9].*/ fails in the release itself/p' "$work/before" >>"$work/found"
    grep -q status "$work/before" || echo 'no step has run' >>"$work/found"
}

run_test() {
    (cd "$old/build" && srcdir=$old/source builddir=$old/build "$old/source/tests/cluster/$1") >"$work/err" 2>&1 </dev/null
    status=$?
    sed -n '/: see above$/d; s/^FAILED:\{0,1\} //p' "$work/err" >"$work/found"
    [ $status = 0 ] || [ -s "$work/found" ] || echo "it ends with status $status" >"$work/found"
}

# judge SUBJECT: a listed text stands for the differences that contain it.
judge() {
    cp "$work/err" "$old/${1##*/}.log"
    : >"$work/err"
    wrong=$(awk -F ' [|] ' -v subject="$release $1" -v skips="$(grep -c '^skipped' "$old/${1##*/}.log")" '
        NR == FNR && !/^#/ && NF != 3 { print "\n  malformed: " $0 }
        NR == FNR { if ($1 == subject) listed[$2] = 0; next }
        { for (text in listed) if (index($0, text)) { listed[text]++; next } print "\n  not listed: " $0 }
        END { for (text in listed) if (!listed[text] && !skips) print "\n  listed, but gone: " text }' ORS= "$here/differences.txt" "$work/found")
    if [ -z "$wrong" ]; then pass "$release $1"; else fail "$release $1" "see $old/${1##*/}.log$wrong"; fi
}

once install_release
once prepare_its_tests
flock "$builddir" make -s -C "$builddir" install DESTDIR="$work/today" >"$work/err" 2>&1 ||
    { fail 'make install' 'it fails' && finish; }
today=$work/today$(sed -n 's/^prefix = //p' "$builddir/Makefile")
: >"$work/err"
case $release in
1d356ee | 8e393cf) export TRIREME_DEFAULTS=0.1 ;;
9ba0ea7) export TRIREME_DEFAULTS=0.2 ;;
esac
[ "$release" != 1d356ee ] || cp "$today/lib/pkgconfig/trireme-1.pc" "$today/lib/pkgconfig/trireme.pc" # docs/reference/compatibility.md

# These pages need other programs, inputs or hosts, which only their own cases provide.
pages=$(cd "$old/source" && grep -rl --exclude=own-formats.md --exclude=snakemake.md --exclude=on-a-cluster.md '^<!-- run' README.md docs | sort)
# shellcheck disable=SC2086
[ $# -gt 0 ] || set -- $pages $TESTS_OF_RESULTS
drawn() { for one in $2; do echo "$(echo "$seed $one" | sha1sum) $one"; done | LC_ALL=C sort | sed -n "1,$1s/.* //p"; }
# Only `.ci/run --full` installs Snakemake, which the queue's page needs.
# shellcheck disable=SC2046
[ "$1" != --sample ] || { seed=$2 && set -- $(drawn 3 "$(echo "$pages" | grep -v '/queue\.md$')") $(drawn 1 "$TESTS_OF_RESULTS"); }
for subject; do
    case $subject in
    *.md) compare_page "$subject" ;;
    *) if [ -e "$old/source/tests/cluster/$subject" ]; then run_test "$subject"; else continue; fi ;;
    esac
    judge "$subject"
done
finish
