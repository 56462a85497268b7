#!/bin/sh
# A shared file system without hard links, whose locks are local to each host.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

weaken() {
    [ "$sanitized" != 1 ] || skip_case 'a sanitizer must be loaded first'
    compile_kernel weak <<'END'
#include <errno.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>
int link(const char *from, const char *to) { errno = EPERM; return -1; }
int statfs(const char *path, struct statfs *out)
{
    int result = (int)syscall(SYS_statfs, path, out);
    out->f_type = 0x19830326; /* BeeGFS */
    return result;
}
END
    export LD_PRELOAD="$PWD/weak.so"
}

case_two_allocations_share_a_farm_without_hard_links() {
    weaken
    for _ in 1 2; do start trireme each -j1 -o out 'gate all; echo {} | tee -a ran' ::: 1 2 3 4; done
    eventually has_lines all.began 2
    touch all
    for job in $started; do ends 0 "$job"; done
    holds out/part-00000 '1\n2\n3\n4\n'
    prints '1\n2\n3\n4\n' sort ran
    [ -d out/.each/log/1 ]
}

# With a new lock file, the second finds what it would have found an instant before the first got in.
case_of_two_launches_that_start_together_one_gets_in() {
    needs_other_host
    weaken
    echo line >input
    set -- trireme run "$TRM_TEST_PATIENCE" --map 'gate a; cat' input -o out
    start unshare --mount sh -c "$other_host" sh "$@"
    eventually has_lines a.began 1
    rm out/.trireme/lock
    exits 5 "$@"
    says 'another launch is writing .* local to each host'
    touch a
    ends 0 "$job"
    [ "$(find out -name 'claim-*' | wc -l)" = 1 ]
}

case_a_launch_that_did_nothing_keeps_nobody_waiting() {
    needs_other_host
    weaken
    echo line >input
    set -- trireme run wordcount input -o out
    exits 0 "$@"
    exits 0 unshare --mount sh -c "$other_host" sh "$@"
    exits 0 "$@" --overwrite
    never_says waiting
    [ "$(find out -name 'claim-*' | wc -l)" = 1 ]
}

case_a_farm_that_died_on_another_host_goes_on_at_once() {
    needs_other_host
    set -- trireme each -j1 -o out --election-timeout 100ms '[ {} = 1 ] || gate a; echo {} >>ran'
    start unshare --mount sh -c "$other_host" sh "$@" ::: 1 2
    eventually has_lines a.began 1
    eventually test -s out/.trireme/status.json
    kill -9 "$job" "$(rank_of a)" || :
    ends 137 "$job"
    no_process_left || wrong "$why"
    touch a
    exits 0 "$@" ::: 1 2 3
    holds ran '1\n2\n3\n'
}

case_private_directories_stay_private_under_inherited_permissions() {
    cat >inherit.c <<'END'
#include <fcntl.h>
#include <sys/stat.h>
int mkdirat(int dir_fd, const char *path, mode_t mode) { return mkdir(path, mode) ? -1 : chmod(path, mode | 070); }
END
    ${CC:-cc} -shared -fPIC inherit.c -o inherit.so
    set -- env LD_PRELOAD="$PWD/inherit.so" ASAN_OPTIONS="${ASAN_OPTIONS:-}:verify_asan_link_order=0" trireme
    exits 0 "$@" submit --queue q true
    exits 0 "$@" each -o out echo ::: a
    prints '700\n700\n' stat -c %a q out/.trireme
}

run_cases
