/* See driver_process.h. */
#include "config.h" /* pipe2, before any header of the system */

#include "workers/task/rounds/driver_process.h"

#include "jobs/model/stages/update.h"
#include "runtime/base/crc32c.h"
#include "runtime/os/child.h"
#include "workers/task/openmp_threads.h"
#include "workers/task/task_context.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define EXIT_POLL_MS 100 /* a process that the driver has started may keep its output open */
#define FIRST_REPLAYS 4u

typedef enum outcome { NO_REPORT, HAS_ENDED, HAS_PAUSED } outcome;

/* The memory that both processes see. */
typedef struct exchange {
    outcome outcome;
    trm_status status;
    trm_err err;
    trm_report report;
    trm_loss loss;                /* of the order */
    uint32_t stages, request_crc; /* of a paused driver, with what it has asked for */
    uint8_t asked[TRM_ASKED_BYTES_MAX];
    uint8_t values[TRM_NEW_VALUES_BYTES_MAX];
    char text[TRM_TEXT_BYTES_MAX];
} exchange;

static struct {
    exchange *shared; /* mapped once, never unmapped */
    pid_t pid;        /* 0: there is no driver, or this is it */
    bool is_inside;
    int output, socket;
    trm_update_mark known; /* to the driver */
} process;

/* Another attempt may have been committed in place of this driver's, and may have waited elsewhere. */
static uint32_t request_crc(const trm_stages *stages, const trm_calls *calls, uint32_t first_call)
{
    uint32_t crc = 0;
    for (uint32_t i = process.known.stages; i < stages->count; i++) {
        const trm_stage *at = &stages->at[i];
        const uint32_t facts[] = {at->kind, at->job, at->source, at->call, at->end, at->edge->stage};
        crc = trm_crc32c(crc, facts, sizeof facts);
    }
    for (uint32_t i = first_call; i < calls->count; i++) {
        const trm_call *call = &calls->at[i];
        crc = trm_crc32c(crc, call->param, call->params_count);
        crc = trm_crc32c(crc, call->value, call->params_count * sizeof *call->value);
        crc = trm_crc32c(crc, &call->shared, sizeof call->shared);
    }
    return crc;
}

/* ---- The driver's side ---- */

static void hand_over(outcome how)
{
    exchange *out = process.shared;
    if (out->report.asked_len)
        memcpy(out->asked, out->report.asked, out->report.asked_len);
    out->report.asked = out->asked;
    if (out->report.values_len)
        memcpy(out->values, out->report.values, out->report.values_len);
    out->report.values = out->values;
    out->outcome = how;
}

bool trm_driver_process_may_pause(const trm_stages *stages)
{
    uint32_t attempts = stages->at[stages->count - 1].earlier;
    return process.is_inside && attempts > FIRST_REPLAYS && (attempts & (attempts - 1)) != 0;
}

static void receive_update(trm_executor_env *env)
{
    static uint8_t bytes[TRM_UPDATE_BYTES_MAX];
    trm_reader in;
    ssize_t len = TEMP_FAILURE_RETRY(recv(process.socket, bytes, sizeof bytes, 0));
    if (len <= 0)
        _exit(0);
    trm_reader_init(&in, bytes, (size_t)len);
    if (trm_update_decode(env->stages, env->calls, &process.known, &in) != TRM_OK)
        abort(); /* as after any failed allocation */
}

void trm_driver_process_pause(trm_executor_env *env, const trm_calls *calls, trm_loss *loss)
{
    fflush(stdout);
    process.shared->status = TRM_OK;
    process.shared->stages = env->stages->count;
    process.shared->request_crc = request_crc(env->stages, calls, 0);
    hand_over(HAS_PAUSED);
    if (send(process.socket, "", 1, MSG_NOSIGNAL) != 1)
        _exit(0);
    trm_stages_truncate(env->stages, process.known.stages);
    for (process.known.is_whole = false; !process.known.is_whole;)
        receive_update(env);
    *loss = process.shared->loss;
}

[[noreturn]] static void run_in_child(trm_executor_env *env, const trm_order *order,
                                      trm_driver_replay *replay, pid_t parent)
{
    exchange *out = process.shared;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) /* the parent died between fork and prctl */
        _exit(0);
    env->attempt = NULL; /* these point into memory that is not inherited */
    memset(&env->inputs, 0, sizeof env->inputs);
    out->status = replay(env, order, process.output, &out->report, &out->err);
    hand_over(HAS_ENDED);
    _exit(0);
}

/* ---- The executor's side ---- */

static bool has_ended(void)
{
    siginfo_t info = {0};
    return waitid(P_PID, (id_t)process.pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid;
}

/* Returns the wait status. */
static int reap(void)
{
    int how = 0;
    close(process.output);
    close(process.socket);
    TEMP_FAILURE_RETRY(waitpid(process.pid, &how, 0));
    process.pid = 0;
    return how;
}

void trm_driver_process_release(const trm_stages *stages)
{
    if (!process.pid || (stages && stages->count <= process.shared->stages))
        return;
    if (!has_ended())
        kill(process.pid, SIGKILL);
    reap();
}

/* A kernel that forks may wait until it has no child left. */
static void release_before_fork(void)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    if (!process.pid)
        return;
    pthread_mutex_lock(&lock);
    trm_driver_process_release(NULL);
    pthread_mutex_unlock(&lock);
}

/* The sort arena and the cache would dominate the cost of a fork. */
static void advise_large_memory(const trm_executor_env *env, int advice)
{
    if (env->attempt && env->attempt->arena.base)
        madvise(env->attempt->arena.base, env->attempt->arena.bytes, advice);
    for (uint32_t i = 0; i < env->inputs.count; i++)
        madvise(env->inputs.entry[i].bytes, env->inputs.entry[i].room, advice);
}

static trm_status start(trm_executor_env *env, const trm_order *order, trm_driver_replay *replay,
                        trm_err *err)
{
    int output[2], sockets[2];
    if (pipe2(output, O_CLOEXEC) != 0)
        return trm_err_errno(err, TRM_ENOMEM, errno, "cannot capture the driver's output");
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) != 0) {
        trm_err_errno(err, TRM_ENOMEM, errno, "cannot connect to the driver");
        close(output[0]);
        close(output[1]);
        return TRM_ENOMEM;
    }
    process.known = trm_update_mark_of(env->stages, env->calls);
    trm_openmp_end_threads();
    advise_large_memory(env, MADV_DONTFORK);
    pid_t parent = getpid(), child = fork();
    int error = errno;
    process.is_inside = child == 0;
    process.output = output[process.is_inside];
    process.socket = sockets[process.is_inside];
    close(output[!process.is_inside]);
    close(sockets[!process.is_inside]);
    if (process.is_inside)
        run_in_child(env, order, replay, parent);
    advise_large_memory(env, MADV_DOFORK);
    if (child > 0) {
        process.pid = child;
        return TRM_OK;
    }
    close(process.output);
    close(process.socket);
    return trm_err_errno(err, TRM_ENOMEM, error, "cannot start a process for the driver");
}

static bool resume(const trm_executor_env *env)
{
    trm_writer out = {0};
    bool is_sent = true;
    for (process.known.is_whole = false; is_sent && !process.known.is_whole;) {
        trm_writer_reset(&out);
        trm_update_encode(env->stages, env->calls, &process.known, &out);
        is_sent = trm_writer_ok(&out) && send(process.socket, out.data, out.len, MSG_NOSIGNAL) >= 0;
    }
    trm_writer_close(&out);
    return is_sent;
}

/* Keeps the beginning of the driver's new output in `text`, and returns its length. All of it also goes to
 * the executor's own output at once, whose end is shown if the attempt fails, crashes or times out. */
static uint32_t relay_output(char text[TRM_TEXT_BYTES_MAX])
{
    static const char cut[] = "…\n";
    struct pollfd fds[] = {{.fd = process.output, .events = POLLIN},
                           {.fd = process.socket, .events = POLLIN}};
    char bytes[BUFSIZ];
    size_t kept = 0;
    for (bool is_over = false;;) {
        if (poll(fds, 2, is_over ? 0 : EXIT_POLL_MS) < 0)
            continue;
        if (!fds[0].revents) {
            if (is_over)
                break;
            is_over = recv(process.socket, bytes, 1, MSG_DONTWAIT) >= 0 || has_ended();
            continue;
        }
        ssize_t len = read(process.output, bytes, sizeof bytes);
        if (len <= 0) {
            fds[0].fd = -1;
            continue;
        }
        fwrite(bytes, 1, (size_t)len, stdout);
        fflush(stdout);
        size_t some = (size_t)len < TRM_TEXT_BYTES_MAX - kept ? (size_t)len : TRM_TEXT_BYTES_MAX - kept;
        memcpy(text + kept, bytes, some);
        kept += some;
    }
    if (kept == TRM_TEXT_BYTES_MAX)
        memcpy(text + kept - (sizeof cut - 1), cut, sizeof cut - 1);
    return (uint32_t)kept;
}

static bool is_awaited(const trm_executor_env *env, const trm_order *order)
{
    if (!process.pid || order->is_capped || env->stages->count != process.shared->stages)
        return false;
    if (order->task + 1 != trm_stages_tasks(env->stages) || has_ended())
        return false;
    return request_crc(env->stages, env->calls, process.known.calls) == process.shared->request_crc;
}

static bool map_exchange(void)
{
    exchange *made = mmap(NULL, sizeof *made, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (made == MAP_FAILED)
        return false;
    process.shared = made;
    pthread_atfork(release_before_fork, NULL, NULL);
    return true;
}

trm_status trm_driver_process_run(trm_executor_env *env, const trm_order *order, trm_driver_replay *replay,
                                  trm_report *report, trm_err *err)
{
    if (!process.shared && !map_exchange())
        return trm_err_errno(err, TRM_ENOMEM, errno, "no memory for the driver's requests");
    exchange *shared = process.shared;
    shared->outcome = NO_REPORT;
    shared->report = *report;
    shared->loss = trm_order_loss(order);
    fflush(stdout);
    if (!is_awaited(env, order) || !resume(env)) {
        trm_driver_process_release(NULL);
        trm_status status = start(env, order, replay, err);
        if (status != TRM_OK)
            return status;
    }
    uint32_t text_len = relay_output(shared->text);
    int how = shared->outcome == HAS_PAUSED ? 0 : reap();
    if (shared->outcome == NO_REPORT)
        trm_child_end_like(how); /* the supervisor reports the cause */
    *report = shared->report;
    report->text = shared->text;
    report->text_len = text_len;
    if (shared->status != TRM_OK && err)
        *err = shared->err;
    return shared->status;
}
