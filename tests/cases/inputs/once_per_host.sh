#!/bin/sh
# Work that is the same for all executors is not repeated by each.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# make_kernel FLAG…: early.so says whether the module for .npy was loaded before it in the second executor.
# The first is forked before any module is loaded.
make_kernel() {
    ${CC:-cc} -D_GNU_SOURCE -fPIC -shared -I"$srcdir/jobs" -o early.so "$@" -x c - <<'END'
#include <link.h>
#include <stdlib.h>
#include <string.h>
#include <trireme.h>
#include <unistd.h>
static int is_module(struct dl_phdr_info *it, size_t size, void *none) { return !!strstr(it->dlpi_name, "/npy.so"); }
__attribute__((constructor)) static void look(void)
{
    const char *slot = getenv("TRIREME_SLOT");
    if (slot && strcmp(slot, "2") == 0 && symlink(dl_iterate_phdr(is_module, NULL) ? "1" : "0", "found"))
        abort();
}
static int map(trm_task *task, const trm_record *row)
{
    char found;
    while (readlink("found", &found, 1) != 1)
        usleep(1000);
    return trm_emit_record(task, &found, 1), 0;
}
TRM_JOB(early, .in = {{.map = map}}, .out = {{.format = TRM_RECORDS}});
END
}

inherits() { rm -f found && trireme run --executors 2 ./early.so "$1" -o - | grep -x '[01]' | uniq; }

make_array() {
    mkdir -p data/year=1
    printf '\223NUMPY\1\0\166\0%-117s\n%0800d' "{'descr': '|u1', 'fortran_order': False, 'shape': (800,), }" 0 >data/year=1/a.npy
}

case_executors_inherit_the_module_of_a_format() {
    make_array
    make_kernel
    for input in data/year=1/a.npy data "$PWD/data/" 'data/*/*.npy'; do prints '1\n' inherits "$input"; done
    echo 1 >data/text
    prints '0\n' inherits 'data/t*'
}

case_a_kernel_with_libraries_is_loaded_before_any_module() {
    make_array
    echo 'int own;' | compile_kernel libown
    make_kernel -Wl,--no-as-needed "$PWD/libown.so"
    prints '0\n' inherits data
}

case_the_ranks_of_a_host_share_the_table_of_a_join() {
    [ "$sanitized" = 0 ] || skip_case 'a sanitizer must be the first library'
    df -P "$work" | awk 'NR == 2 { exit $4 * 10 < $2 }' || skip_case 'scratch is nearly full'
    seq 400000 | sed 's/$/\tright/' >right
    seq 7 7 400000 | sed 's/$/\tleft/' >left
    head -c 120 /dev/zero >counters
    exits 0 env LD_PRELOAD="$builddir/tests/bench/mpi/.libs/count_calls.so" COUNT_FILE="$PWD/counters" COUNT_INPUT="$(pwd -P)/right" \
        trireme run -n 3 --executors 2 --speculate off join --allow overlap -p unsorted left=left left=left left=left left=left right=right --split-size 400K -o -
    sed 's/$/\tright/' left left left left | cmp - "$work/stdout"
    # Once for the table, and once by the maps of right.
    [ $(($(od -An -j104 -N8 -tu8 counters) / $(wc -c <right))) = 2 ] || wrong "bytes read: $(od -An -j104 -N8 -tu8 counters)"
}

run_cases
