#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_watch.h"

#include "cli/run/queue_member.h"
#include "jobs/model/exit_code.h"
#include "runtime/base/signals.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define LOOK_MS_MIN 50
#define FAILURE_LOOK_MS 500
#define FAILURE_BYTES 640u
#define READER_LOOKS 20u   /* of LOOK_MS_MIN, for the reader after an interruption */
#define WAKE_SIGNAL SIGURG /* interrupts the thread's write */

static trm_status show_piece(void *context, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    trm_farm_watch *self = context;
    int fd = stream ? STDERR_FILENO : STDOUT_FILENO;
    while (len && !self->error) {
        ssize_t wrote = write(fd, bytes, len);
        if (wrote < 0 && errno == EAGAIN)
            poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1);
        else if (wrote < 0 && errno != EINTR)
            self->error = errno;
        bytes += wrote > 0 ? wrote : 0;
        len -= wrote > 0 ? (size_t)wrote : 0;
        if (len && __atomic_load_n(&self->gives_up, __ATOMIC_RELAXED))
            self->error = EINTR;
    }
    return self->error ? trm_err_errno(err, TRM_EIO, self->error, "cannot show the commands' output")
                       : TRM_OK;
}

static trm_status show_output(void *context, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    trm_farm_watch *self = context;
    self->has_errors |= stream == 1;
    return stream == 0 ? show_piece(self, stream, bytes, len, err) : TRM_OK;
}

static trm_status show_errors(void *context, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    return stream == 1 ? show_piece(context, stream, bytes, len, err) : TRM_OK;
}

/* One stream after the other, so that their lines do not mix in a file that gets both. */
static trm_status show_command(void *context, const trm_queue_command *command,
                               const trm_queue_result *result, trm_err *err)
{
    trm_farm_watch *self = context;
    self->has_errors = false;
    trm_status status = trm_queue_output_read(&self->output, result, command->tag, show_output, self, err);
    if (status == TRM_OK && self->has_errors)
        status = trm_queue_output_read(&self->output, result, command->tag, show_errors, self, err);
    if (status == TRM_OK && self->frees_output && !command->results[0]) /* --results copies it later */
        trm_queue_space_free(&self->space, result->output);
    return status;
}

static void show_failure(trm_farm_watch *self, const char *words)
{
    char line[FAILURE_BYTES + 64];
    const char *erase = isatty(STDERR_FILENO) ? "\r\033[K" : ""; /* the progress line */
    int len = snprintf(line, sizeof line, "%strireme: a command has failed: %s\n", erase, words);
    show_piece(self, 1, line, (size_t)len, NULL);
    self->error = 0; /* only the commands' own output must arrive */
}

static trm_status take_result(void *context, const trm_queue_command *command, const trm_queue_result *result,
                              trm_err *err)
{
    trm_farm_watch *self = context;
    char words[FAILURE_BYTES];
    bool is_first_failure = !self->hides_failure && !trm_queue_succeeded(result);
    self->hides_failure |= is_first_failure;
    if (is_first_failure)
        trm_queue_output_describe(&self->output, command->text, result, words, sizeof words);
    trm_status status =
        self->shows_output ? trm_queue_sequence_add(&self->sequence, command, result, err) : TRM_OK;
    if (is_first_failure && status == TRM_OK)
        show_failure(self, words);
    return status;
}

static trm_status read_results(trm_farm_watch *self)
{
    if (self->repaired) {
        uint64_t latest =
            trm_queue_past_latest(&self->repaired->table.past, self->submission.id, TRM_LINK_REPAIR);
        return trm_queue_chain_read(self->repaired, &self->scan, latest, take_result, self, &self->err);
    }
    uint64_t last = self->submission.has_ended ? self->submission.last_entry : UINT64_MAX;
    return trm_queue_scan_read(&self->scan, last, take_result, self, &self->err);
}

bool trm_farm_watch_look(trm_farm_watch *self)
{
    if (!self->output.dir) {
        self->output.dir = &self->dir;
        self->space = (trm_queue_space){.dir = &self->dir, .batch_bytes = TRM_QUEUE_PRINTED_BYTES};
        self->sequence = (trm_queue_sequence){.scan = &self->scan, .visit = show_command, .context = self};
        self->status = trm_queue_scan_open(&self->scan, &self->dir, &self->submission, &self->err);
    }

    if (self->status == TRM_OK && (self->shows_output || !self->hides_failure))
        self->status = read_results(self);
    return self->status == TRM_OK || !self->shows_output;
}

static void show_rest(trm_farm_watch *self)
{
    if (trm_farm_watch_look(self))
        self->status = trm_queue_sequence_flush(&self->sequence, &self->err);
    trm_queue_sequence_close(&self->sequence);
    trm_queue_scan_close(&self->scan);
    trm_queue_output_close(&self->output);
    trm_queue_space_close(&self->space);
}

static void *watch(void *context)
{
    trm_farm_watch *self = context;
    int wait_ms = self->shows_output ? LOOK_MS_MIN : FAILURE_LOOK_MS;
    while (poll(&(struct pollfd){.fd = self->wake[0], .events = POLLIN}, 1, wait_ms) <= 0) {
        if (!trm_farm_watch_look(self)) {
            sigqueue(getpid(), SIGTERM, (union sigval){0});
            break;
        }
    }
    show_rest(self);
    shutdown(self->wake[0], SHUT_WR);
    return NULL;
}

void trm_farm_watch_begin(trm_farm_watch *self)
{
    sigset_t all, before;
    assert(!self->started);
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, self->wake))
        return;
    sigfillset(&all);
    sigdelset(&all, WAKE_SIGNAL);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    self->started = pthread_create(&self->thread, NULL, watch, self) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!self->started) {
        close(self->wake[0]);
        close(self->wake[1]);
    }
}

static void on_wake(int number) {}

static void join_thread(trm_farm_watch *self, bool interrupted)
{
    unsigned looks = 0;
    shutdown(self->wake[1], SHUT_WR);
    while (poll(&(struct pollfd){.fd = self->wake[1], .events = POLLIN}, 1, LOOK_MS_MIN) <= 0) {
        looks += interrupted || trm_stop_is_pending();
        if (looks < READER_LOOKS)
            continue;
        __atomic_store_n(&self->gives_up, true, __ATOMIC_RELAXED);
        sigaction(WAKE_SIGNAL, &(struct sigaction){.sa_handler = on_wake}, NULL);
        pthread_kill(self->thread, WAKE_SIGNAL);
    }
    pthread_join(self->thread, NULL);
    close(self->wake[0]);
    close(self->wake[1]);
}

trm_status trm_farm_watch_end(trm_farm_watch *self, int *code, bool interrupted, trm_err *err)
{
    if (self->started)
        join_thread(self, interrupted);
    else
        show_rest(self);
    *code = TRM_EXIT_DONE;
    if (self->error == EINTR)
        *code = TRM_EXIT_INTERRUPTED;
    if (self->error == EPIPE)
        *code = 128 + SIGPIPE;
    if (*code != TRM_EXIT_DONE)
        return TRM_OK;
    *err = self->err;
    return self->status;
}
