/* See task_process.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/task_process.h"

#include "runtime/base/clock.h"
#include "runtime/mpi/transport.h"
#include "runtime/os/child.h"
#include "runtime/os/descriptors.h"
#include "runtime/os/shared_files.h"
#include "workers/task/openmp_threads.h"
#include "workers/task/user_buffers.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define OPEN_INPUTS_MAX 256u
#define THREAD_LOOKS 20u /* a thread that has been joined is listed for a moment */
#define THREAD_LOOK_US 1000u
#define COSTLY_MS 10000u /* that an executor has spent on starting and ending processes */

/* The memory that both processes see. */
typedef struct exchange {
    bool is_handed_over;
    uint64_t run_ns;
    trm_err err;
    trm_saving_trial saving;
    bool has_met_boxes;
    bool has_dirs;
    uint64_t full_mark;
    size_t report_len, files_len;
    uint8_t report[TRM_MESSAGE_BYTES_MAX];
    char files[TRM_TASK_FILES_TEXT_BYTES_MAX]; /* trm_task_files.text */
} exchange;

static struct {
    exchange *shared; /* mapped once, never unmapped */
    pid_t own_pid;    /* in the child; else 0 */
    bool is_exiting;
    bool is_prepared, has_threads; /* the second and the inputs are valid with the first */
    uint64_t run_ns, other_ns;     /* of all processes: in their tasks, and before and after them */
    unsigned inputs;
    struct {
        int fd;
        off_t offset;
    } input[OPEN_INPUTS_MAX];
} process;

bool trm_task_process_is_running(void)
{
    return process.own_pid == getpid() && !process.is_exiting;
}

bool trm_task_process_is_exiting(void)
{
    return process.is_exiting;
}

/* ---- Files that the kernel has opened while it was loaded ---- */

/* Forks share a file's position, so each task would read on where the last one has stopped. Fortran
 * opens its inputs for writing too. */
static bool note_input(int fd, void *unused)
{
    int flags = fcntl(fd, F_GETFL);
    off_t offset = lseek(fd, 0, SEEK_CUR);
    if (flags < 0 || (flags & O_ACCMODE) == O_WRONLY || offset < 0)
        return false;
    process.input[process.inputs].fd = fd;
    process.input[process.inputs++].offset = offset;
    return process.inputs == OPEN_INPUTS_MAX;
}

static void rewind_inputs(void)
{
    for (unsigned i = 0; i < process.inputs; i++)
        lseek(process.input[i].fd, process.input[i].offset, SEEK_SET);
}

/* ---- The child ---- */

static void hand_over(const trm_executor_env *env, const trm_report *report)
{
    exchange *out = process.shared;
    trm_writer encoded = {0};
    trm_report_encode(report, &encoded);
    if (!trm_writer_ok(&encoded))
        abort(); /* as after any failed allocation */
    assert(encoded.len <= sizeof out->report);
    memcpy(out->report, encoded.data, encoded.len);
    out->report_len = encoded.len;
    trm_writer_close(&encoded);
    if (env->saving_trial)
        out->saving = *env->saving_trial;
    out->has_met_boxes = env->has_met_boxes;
    out->has_dirs = env->files.has_dirs;
    out->full_mark = env->files.full_mark;
    out->files_len = env->files.text.len;
    if (out->files_len)
        memcpy(out->files, env->files.text.data, out->files_len);
    out->is_handed_over = true;
}

/* The supervisor would fail the attempt at --task-timeout, so a hung handler must end before that. */
static uint64_t exit_ms(const trm_spec *spec, bool needs_exit, uint64_t run_ns)
{
    uint64_t notice_ms = trm_spec_io_notice_ms(spec), run_ms = run_ns / TRM_NS_PER_MS;
    if (needs_exit)
        return trm_spec_io_timeout_ms(spec);
    if (spec->task_timeout_ms <= run_ms)
        return notice_ms;
    uint64_t half_ms = (spec->task_timeout_ms - run_ms) / 2 + 1;
    return half_ms < notice_ms ? half_ms : notice_ms;
}

[[noreturn]] static void run_in_child(trm_executor_env *env, const trm_order *order, trm_attempt_runner *run,
                                      bool needs_exit, trm_report *report, pid_t parent)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) /* the parent died between fork and prctl */
        _exit(0);
    process.own_pid = getpid();
    if (env->attempt) /* earlier tasks may have left files that two children must not share */
        trm_executor_env_close(env);
    uint64_t began_ns = trm_clock_now_ns();
    report->status = (uint32_t)run(env, order, report, &process.shared->err);
    if (!needs_exit) /* a handler may crash before exit does this */
        trm_user_buffers_flush();
    process.shared->run_ns = trm_clock_now_ns() - began_ns;
    hand_over(env, report);
    process.is_exiting = true;
    trm_child_exit_within(exit_ms(env->spec, needs_exit, process.shared->run_ns));
}

/* ---- The executor ---- */

static bool is_threaded(void)
{
    struct stat about; /* the directory has two links, and one for each thread */
    return trm_shared_stat("/proc/self/task", true, &about) == 0 && about.st_nlink > 3;
}

/* Libraries such as OpenBLAS end their threads before a fork, and start them again when they need them. */
static bool keeps_threads(void)
{
    if (!is_threaded())
        return false;
    pid_t child = fork();
    if (child == 0)
        _exit(0);
    if (child > 0)
        trm_child_reap(child);
    for (unsigned looks = 0; looks < THREAD_LOOKS && is_threaded(); looks++)
        usleep(THREAD_LOOK_US);
    return is_threaded();
}

static void prepare(void)
{
    if (process.is_prepared)
        return;
    trm_openmp_end_threads();
    trm_user_buffers_flush(); /* or every child would write them again */
    process.has_threads = keeps_threads();
    process.inputs = 0;
    trm_descriptors_visit(note_input, NULL);
    process.is_prepared = true;
}

bool trm_task_process_can_fork(void)
{
    prepare();
    return !process.has_threads;
}

void trm_task_process_forget_executor(void)
{
    rewind_inputs();
    process.inputs = 0;
    process.is_prepared = false;
}

static trm_status map_exchange(trm_err *err)
{
    exchange *made = mmap(NULL, sizeof *made, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (made == MAP_FAILED)
        return trm_err_errno(err, TRM_ENOMEM, errno, "no memory for the report of a task's process");
    process.shared = made;
    return TRM_OK;
}

static trm_status take_over(trm_executor_env *env, trm_report *report, trm_err *err)
{
    const exchange *shared = process.shared;
    trm_report found;
    trm_reader in;
    env->files.has_dirs = shared->has_dirs;
    env->files.full_mark = shared->full_mark;
    trm_reader_init(&in, shared->report,
                    shared->report_len <= sizeof shared->report ? shared->report_len : 0);
    trm_report_decode(&found, &in);
    if (!trm_reader_done(&in) || found.task != report->task || found.attempt != report->attempt)
        return trm_err_set(err, TRM_EKERNEL,
                           "its report is invalid, so the kernel must have corrupted memory");
    *report = found;
    report->text = NULL;
    if (env->saving_trial)
        *env->saving_trial = shared->saving;
    env->has_met_boxes = shared->has_met_boxes;
    if (report->status != TRM_OK)
        return trm_err_pass(err, (trm_status)report->status, &shared->err);
    trm_put_bytes(&env->files.text, shared->files, shared->files_len);
    if (!trm_writer_ok(&env->files.text))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the names of the kept files");
    return TRM_OK;
}

static trm_status fail_exit(const trm_executor_env *env, int how, trm_err *err)
{
    char what[TRM_CHILD_EXIT_TEXT_BYTES];
    trm_child_describe_exit(what, how, trm_spec_io_timeout_ms(env->spec));
    return trm_err_set(err, TRM_EKERNEL, "%s, which fails the attempt of a job with .new_process", what);
}

static bool are_processes_costly(uint64_t whole_ns)
{
    process.run_ns += process.shared->run_ns;
    process.other_ns += whole_ns - process.shared->run_ns;
    return process.other_ns > process.run_ns && process.other_ns > COSTLY_MS * TRM_NS_PER_MS;
}

trm_status trm_task_process_run(trm_executor_env *env, const trm_order *order, trm_attempt_runner *run,
                                void (*after_crash)(trm_executor_env *env, const trm_order *order),
                                bool needs_exit, trm_report *report, trm_err *err)
{
    assert(!process.own_pid);
    trm_status status = process.shared ? TRM_OK : map_exchange(err);
    if (status != TRM_OK)
        return status;
    prepare();
    process.shared->is_handed_over = false;
    rewind_inputs();
    uint64_t began_ns = trm_clock_now_ns();
    pid_t parent = getpid(), child = fork();
    if (child < 0)
        return trm_err_errno(err, TRM_ENOMEM, errno, "cannot start a process for the task");
    if (child == 0)
        run_in_child(env, order, run, needs_exit, report, parent);
    int how = trm_child_reap(child);
    if (!process.shared->is_handed_over) {
        after_crash(env, order);
        trm_child_end_like(how);
    }
    status = take_over(env, report, err);
    if (status != TRM_OK)
        return status;
    bool has_failed = how > 0; /* -1: the kernel ignores SIGCHLD, which hides the status */
    if (needs_exit)
        return has_failed ? fail_exit(env, how, err) : TRM_OK;
    if (has_failed)
        report->failed_exit = (uint16_t)how;
    else
        report->has_costly_process = are_processes_costly(trm_clock_now_ns() - began_ns);
    return TRM_OK;
}
