#!/bin/sh
# Where watching is impossible, the job still runs.
# shellcheck source=tests/cases/cases.sh disable=SC2016
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/costly/watch_lib.sh
. "$srcdir/tests/cases/costly/watch_lib.sh"

plain_job() {
    three_files
    kernel 'say("%s", slurp(line->data));'
}
under() { exits 0 "$@" trireme run ./k.so in -n 1 --executors 1 -o out && result_is 'a 1 b 2 c 3'; }
needs() { command -v "$1" >/dev/null || skip_case "there is no $1"; }

case_without_ptrace_an_edit_needs_the_users_word() {
    plain_job
    ${CC:-cc} -x c - -o refuse <<'EOF'
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
int main(int count, char **words)
{
    struct sock_filter code[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0), BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_ptrace, 0, 1),
                                 BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | EPERM), BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW)};
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){4, code}) || execvp(words[1], words + 1);
}
EOF
    under ./refuse
    [ "$(grep -c unwatched "$work/err")" = 1 ] || wrong 'not one line'
    under ./refuse
    echo d >>in
    exits 3 job
    says 'computed unwatched.*--adopt'
    exits 0 job --unwatched
    computed d
}

case_under_strace() {
    needs strace
    plain_job
    under strace -f -o /dev/null -e trace=none
}

case_under_gdb() {
    needs gdb
    plain_job
    under gdb -nx -batch -return-child-result -ex 'handle all nostop noprint pass' -ex run --args sh -c '"$@"' sh
    gdb -nx -batch -ex run --args "$(command -v sh)" -c 'trireme test ./k.so in >tried' >/dev/null 2>&1
    holds tried 'a\t1\nb\t2\nc\t3\n'
}

case_a_program_under_valgrind() {
    needs valgrind
    three_files
    exits 0 commands --map 'read -r f; valgrind -q --tool=none cat $f'
    result_is '1 2 3'
}

case_a_program_under_strace() {
    needs strace
    three_files
    exits 0 commands --map 'read -r f; strace -o /dev/null cat $f'
    result_is '1 2 3'
}

case_a_program_with_the_leak_sanitizer() {
    three_files
    echo 'int main(void) { return __builtin_puts("x") < 0; }' | ${CC:-cc} -fsanitize=address -x c - -o checked ||
        skip_case 'the compiler has no sanitizer'
    exits 0 commands --map ./checked
    result_is 'x x x'
}

case_a_setuid_program_keeps_its_rights() {
    [ "$(id -u)" = 0 ] || skip_case 'only root can give a file away'
    three_files
    cp "$(command -v id)" . && chown 1 id && chmod u+s id
    [ "$(./id -u)" = 1 ] || skip_case 'this file system ignores the bit'
    exits 0 commands --map './id -u'
    result_is '1 1 1'
}

case_the_death_of_the_watcher_costs_one_attempt() {
    three_files
    exits 0 commands --map 'read -r f; if mkdir /proc/self/cwd/once 2>/dev/null; then kill -9 $(sed -n "s/^TracerPid://p" /proc/self/status | grep -vw 0); fi; cat $f'
    [ -d once ] || wrong 'no task has tried'
    result_is '1 2 3'
}

case_a_daemon_that_a_task_leaves_hangs_nothing() {
    three_files
    kernel 'if (!fork()) { setsid(); for (int fd = 0; fd < 3; fd++) close(fd); for (;;) slurp("/etc/passwd"), usleep(1000); }
    say("1");'
    exits 0 job
    result_is 'a 1 b 1 c 1'
}

run_cases
