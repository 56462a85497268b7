#!/bin/sh
# Runs the examples in the last release's manual with this build. In the build directory:
#
#   srcdir=.. ../tests/releases/last_manual.sh [PAGE.md…]
#
# By default it runs the pages that have lost or changed an example: the tests of today's manual run all others.
# An example may fail only if broken_examples.txt quotes its upgrade step from NEWS.md.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
# shellcheck source=tests/support/steps.sh
. "$srcdir/tests/support/steps.sh"
# shellcheck source=tests/support/page_inputs.sh
. "$srcdir/tests/support/page_inputs.sh"
# shellcheck source=tests/releases/list.sh
. "$srcdir/tests/releases/list.sh"
plain_file_system
unset TRIREME_KERNEL_DIR TRIREME_FORMAT_DIR MAKEFLAGS MFLAGS MAKELEVEL
history=${TRM_HISTORY:-$srcdir} old=$work/release
git -C "$history" cat-file -e "$last_release" || { echo 'skipped: it needs the git history' && exit 77; }
! grep -q '^#define TRM_SANITIZED' "$builddir/config.h" || { echo 'skipped: a build with a sanitizer is not for installing' && exit 77; }
mkdir "$old" && git -C "$history" archive "$last_release" README.md docs | tar -x -C "$old" || exit 99
grep '^[^#]' "$srcdir/tests/releases/broken_examples.txt" | sed 's/ | /\t/; s/\(.*\) | /\1\t/' >"$work/broken"
tab=$(printf '\t')

check_upgrade_steps() {
    awk '/^## / && seen++ { exit } seen' "$srcdir/NEWS.md" >"$work/news"
    while IFS=$tab read -r page text words; do
        if [ -n "$words" ] && grep -qF -e "$words" "$work/news"; then
            pass "$page: $text: its upgrade step"
        else
            fail "$page: $text" "the top section of NEWS.md does not say '$words'"
        fi
    done <"$work/broken"
}

# runnable PAGE: prints its name for steps.sh. The rest needs Slurm, Snakemake or BAM files, which only its own test has.
runnable() {
    case $1 in
    docs/on-a-cluster.md | docs/kernels/own-formats.md) return 1 ;;
    docs/commands/queue.md) echo "$1#-snakemake-on-a-queue" ;;
    *) echo "$1" ;;
    esac
}

# examples_of FILE: prints a checksum for each of its files, and for each step with the output that it shows.
examples_of() {
    rm -rf "$work/examples" && mkdir "$work/examples" && steps "$work/examples" "$1" || exit 99
    find "$work/examples" -type f -exec cksum {} + | cut -d ' ' -f 1,2
}

changed_pages() {
    for page in $(cd "$old" && grep -rl --exclude-dir=internals '^<!-- run' README.md docs | sort); do
        part=$(runnable "$page") || continue
        { [ ! -e "$srcdir/$page" ] || examples_of "$srcdir/$page"; } >"$work/today"
        ! examples_of "$old/$part" | grep -qvxFf "$work/today" || echo "$page"
    done
}

# Kernels and programs compile against an installed tree.
install_this_build() {
    flock "$builddir" make -s -C "$builddir" install DESTDIR="$work/root" >"$work/err" 2>&1 ||
        { fail 'make install' 'it fails' && finish; }
    prefix=$work/root$(sed -n 's/^prefix = //p' "$builddir/Makefile")
    export PATH="$prefix/bin:$PATH" PKG_CONFIG_PATH="$prefix/lib/pkgconfig" LD_LIBRARY_PATH="$prefix/lib"
}

write_inputs() {
    name=$(page_name "$1")
    case $name in
    recipes) python3 "$srcdir/tests/support/recipes.py" make ;;
    README | tutorial | kernels | programs | debugging | languages) mkdir data && cp "$srcdir/LICENSE" data ;;
    troubleshooting) inputs && trireme run -q -n 2 wordcount data -o out ;;
    *) inputs ;;
    esac
}

# is_listed PAGE STEP
is_listed() {
    while IFS=$tab read -r its_page text _; do
        [ "$its_page" = "$1" ] && grep -qF -e "$text" "$2" && return
    done <"$work/broken"
    return 1
}

run_page() {
    part=$(runnable "$1") || { skip "$1" 'its examples cannot run here' && return; }
    mkdir -p "$work/pages/$1" && cd "$work/pages/$1" && write_inputs "$1" && steps . "$old/$part" || exit 99
    for step in step-*; do
        title="$1: $(grep -m 1 . "$step" | cut -c 1-70)"
        timeout -k 60 $((4 * JOB_SECONDS)) sh -e "$step" >"$work/stdout" 2>"$work/err" </dev/null
        status=$?
        if [ $status = 77 ]; then
            skip "$title" 'its tool is missing'
        elif [ $status = 0 ] || is_listed "$1" "$step"; then
            pass "$title"
        else
            fail "$title" "exit status $status: make it work, or list it in broken_examples.txt with its upgrade step"
        fi
    done
}

check_upgrade_steps
pages=${*:-$(changed_pages)} || exit 99
if [ -n "$pages" ]; then install_this_build; else pass "today's manual has all examples of $last_release"; fi
for page in $pages; do run_page "$page"; done
nothing_left 'after all'
finish
