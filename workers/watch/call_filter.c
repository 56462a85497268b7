/* See call_filter.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/call_filter.h"

#include "runtime/base/own_calls.h"

#include <elf.h>
#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/user.h>
#include <unistd.h>

#define NO TRM_NO_ARGUMENT
enum { OPENAT2 = 437, FACCESSAT2 = 439, FCHMODAT2 = 452 }; /* on all processors; old headers lack them */
#define SPEC_ALLOW 4ul /* without this flag, kernels before 5.16 slow a filtered process down */

#if defined(__x86_64__)
#define OWN_ARCH AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define OWN_ARCH AUDIT_ARCH_AARCH64
#else
#define OWN_ARCH 0
#endif

const trm_call_row trm_call_rows[] = {
#if OWN_ARCH
    {SYS_openat, 0, 1, 2, TRM_ACCESS_OPEN, true},
    {SYS_newfstatat, 0, 1, 3, TRM_ACCESS_LOOK, true},
    {SYS_statx, 0, 1, 2, TRM_ACCESS_LOOK, true},
    {SYS_faccessat, 0, 1, NO, TRM_ACCESS_SEEK, true},
    {FACCESSAT2, 0, 1, 3, TRM_ACCESS_SEEK, true},
    {SYS_readlinkat, 0, 1, NO, TRM_ACCESS_SEEK, false},
    {SYS_chdir, NO, 0, NO, TRM_ACCESS_SEEK, true},
    {SYS_statfs, NO, 0, NO, TRM_ACCESS_SEEK, true},
    {SYS_getdents64, 0, NO, NO, TRM_ACCESS_LIST, true},
    {SYS_execve, NO, 0, NO, TRM_ACCESS_EXECUTE, true},
    {SYS_execveat, 0, 1, NO, TRM_ACCESS_EXECUTE, true},
    {OPENAT2, 0, 1, 2, TRM_ACCESS_OPEN_HOW, true},
    {SYS_fchmodat, 0, 1, NO, TRM_ACCESS_CHANGE_MODE, true},
    {FCHMODAT2, 0, 1, 3, TRM_ACCESS_CHANGE_MODE, true},
    {SYS_utimensat, 0, 1, 3, TRM_ACCESS_CHANGE_MODE, true},
    {SYS_truncate, NO, 0, NO, TRM_ACCESS_APPEND, true},
    {SYS_mkdirat, 0, 1, NO, TRM_ACCESS_MAKE_DIR, false},
    {SYS_unlinkat, 0, 1, NO, TRM_ACCESS_REPLACE, false},
    {SYS_mknodat, 0, 1, NO, TRM_ACCESS_REPLACE, false},
    {SYS_symlinkat, 1, 2, NO, TRM_ACCESS_REPLACE, false},
    {SYS_linkat, 0, 1, NO, TRM_ACCESS_LINK, false},
    {SYS_linkat, 2, 3, NO, TRM_ACCESS_REPLACE, false},
    {SYS_renameat, 0, 1, NO, TRM_ACCESS_MOVE, false},
    {SYS_renameat, 2, 3, NO, TRM_ACCESS_REPLACE, false},
    {SYS_renameat2, 0, 1, NO, TRM_ACCESS_MOVE, false},
    {SYS_renameat2, 2, 3, NO, TRM_ACCESS_REPLACE, false},
    {SYS_clone, NO, NO, 0, TRM_ACCESS_ESCAPE, false},
    {SYS_mount, NO, NO, NO, TRM_ACCESS_ESCAPE, false},
    {SYS_chroot, NO, NO, NO, TRM_ACCESS_ESCAPE, false},
    {SYS_setns, NO, NO, NO, TRM_ACCESS_ESCAPE, false},
#endif
#if defined(__x86_64__)
    {SYS_open, NO, 0, 1, TRM_ACCESS_OPEN, true},
    {SYS_creat, NO, 0, NO, TRM_ACCESS_WRITE, true},
    {SYS_stat, NO, 0, NO, TRM_ACCESS_LOOK, true},
    {SYS_lstat, NO, 0, NO, TRM_ACCESS_LOOK, false},
    {SYS_access, NO, 0, NO, TRM_ACCESS_SEEK, true},
    {SYS_readlink, NO, 0, NO, TRM_ACCESS_SEEK, false},
    {SYS_getdents, 0, NO, NO, TRM_ACCESS_LIST, true},
    {SYS_chmod, NO, 0, NO, TRM_ACCESS_CHANGE_MODE, true},
    {SYS_mkdir, NO, 0, NO, TRM_ACCESS_MAKE_DIR, false},
    {SYS_rmdir, NO, 0, NO, TRM_ACCESS_REPLACE, false},
    {SYS_unlink, NO, 0, NO, TRM_ACCESS_REPLACE, false},
    {SYS_mknod, NO, 0, NO, TRM_ACCESS_REPLACE, false},
    {SYS_symlink, NO, 1, NO, TRM_ACCESS_REPLACE, false},
    {SYS_link, NO, 0, NO, TRM_ACCESS_LINK, false},
    {SYS_link, NO, 1, NO, TRM_ACCESS_REPLACE, false},
    {SYS_rename, NO, 0, NO, TRM_ACCESS_MOVE, false},
    {SYS_rename, NO, 1, NO, TRM_ACCESS_REPLACE, false},
#endif
    {SYS_ptrace, NO, NO, NO, TRM_ACCESS_ESCAPE, false},
};

#define ROWS (sizeof trm_call_rows / sizeof trm_call_rows[0])
const unsigned trm_call_rows_count = ROWS;

/* ---- The filter ---- */

#define STEPS_OF_ROW_MAX 8u

typedef struct program {
    struct sock_filter step[ROWS * STEPS_OF_ROW_MAX];
    unsigned short count;
} program;

static void put(program *self, uint16_t code, uint32_t value, uint8_t if_true, uint8_t if_false)
{
    self->step[self->count++] = (struct sock_filter){code, if_true, if_false, value};
}

/* Decides the call if the low half of an argument passes the test. */
static void put_exception(program *self, int argument, uint16_t test, uint32_t value, uint32_t action)
{
    put(self, BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args) + sizeof(uint64_t) * argument, 0,
        0);
    put(self, BPF_JMP | test | BPF_K, value, 0, 1);
    put(self, BPF_RET | BPF_K, action, 0, 0);
}

static void put_row(program *self, const trm_call_row *row)
{
    unsigned short first = self->count;
    bool is_clone = row->access == TRM_ACCESS_ESCAPE && row->flags != NO;
    put(self, BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)row->number, 0, 0);
    if (row->dir != NO)
        put_exception(self, row->dir, BPF_JEQ, (uint32_t)TRM_OWN_AT, SECCOMP_RET_ALLOW);
    if (row->access == TRM_ACCESS_LOOK && row->flags != NO) /* that is fstat */
        put_exception(self, row->flags, BPF_JSET, AT_EMPTY_PATH, SECCOMP_RET_ALLOW);
    if (is_clone) /* as LeakSanitizer starts its tracer */
        put_exception(self, row->flags, BPF_JSET, CLONE_UNTRACED, SECCOMP_RET_TRACE);
    put(self, BPF_RET | BPF_K, is_clone ? SECCOMP_RET_ALLOW : SECCOMP_RET_TRACE, 0, 0);
    self->step[first].jf = (uint8_t)(self->count - first - 1);
}

bool trm_call_row_stops(const trm_call_row *row, const trm_stopped_call *call)
{
    if (row->number != call->number || (row->dir != NO && (int)call->argument[row->dir] == TRM_OWN_AT))
        return false;
    if (row->access == TRM_ACCESS_LOOK && row->flags != NO)
        return !(call->argument[row->flags] & AT_EMPTY_PATH);
    return row->access != TRM_ACCESS_ESCAPE || row->flags == NO ||
           call->argument[row->flags] & CLONE_UNTRACED;
}

bool trm_call_filter_is_possible(void)
{
    uint32_t action = SECCOMP_RET_TRACE;
    return OWN_ARCH && syscall(SYS_seccomp, SECCOMP_GET_ACTION_AVAIL, 0, &action) == 0;
}

bool trm_call_filter_install(void)
{
    program all = {.count = 0};
    put(&all, BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch), 0, 0);
    put(&all, BPF_JMP | BPF_JEQ | BPF_K, OWN_ARCH, 1, 0);
    put(&all, BPF_RET | BPF_K, SECCOMP_RET_TRACE, 0, 0);
    put(&all, BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr), 0, 0);
    for (unsigned i = 0; i < ROWS; i++)
        if (!i || trm_call_rows[i].number != trm_call_rows[i - 1].number)
            put_row(&all, &trm_call_rows[i]);
    put(&all, BPF_RET | BPF_K, SECCOMP_RET_ALLOW, 0, 0);
    struct sock_fprog given = {all.count, all.step};
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SPEC_ALLOW, &given) == 0;
}

/* ---- Arguments ---- */

bool trm_stopped_call_read(trm_stopped_call *out, pid_t pid)
{
#if OWN_ARCH
    struct user_regs_struct all;
    struct iovec room = {&all, sizeof all};
    if (ptrace(PTRACE_GETREGSET, pid, NT_PRSTATUS, &room) != 0)
        return false;
    *out = (trm_stopped_call){.is_foreign = true};
    if (room.iov_len != sizeof all)
        return true;
#endif
#if defined(__x86_64__)
    *out = (trm_stopped_call){.number = (long)all.orig_rax,
                              .argument = {all.rdi, all.rsi, all.rdx, all.r10, all.r8, all.r9},
                              .is_entering = (long)all.rax == -ENOSYS};
#elif defined(__aarch64__)
    *out = (trm_stopped_call){
        .number = (long)all.regs[8],
        .argument = {all.regs[0], all.regs[1], all.regs[2], all.regs[3], all.regs[4], all.regs[5]},
        .is_entering = all.regs[7] == 0};
#endif
    return OWN_ARCH;
}
