/* Explains an executor's death in one sentence, which the user sees when a kernel crashes. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/supervisor.h"

#include "jobs/reuse/use_check.h"
#include "runtime/base/signals.h"
#include "runtime/os/child.h"
#include "runtime/os/process_memory.h"
#include "runtime/os/stack_limit.h"
#include "workers/executor/memory_limit.h"

#include <assert.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>

#define WHERE_BYTES 700u
#define HOW_BYTES 200u
#define MIB (1024.0 * 1024.0)
#define LEFT_BYTES (256u * 1024u) /* less headroom than allocators request at once */

static void copy_path(char out[TRM_PLACE_BYTES], const char *place)
{
    memcpy(out, place, TRM_PLACE_BYTES);
    out[TRM_PLACE_BYTES - 1] = 0;
    for (char *at = out; *at; at++)
        if ((unsigned char)*at < 0x20 || *at == 0x7f)
            *at = '?';
}

/* Writes " in map task 3, at byte 17 of FILE". The executor may have corrupted the board, so
 * strings may be unterminated and numbers out of range. */
static void describe_place(const trm_channel *channel, char *out)
{
    if (!channel->board.began_ns) {
        snprintf(out, WHERE_BYTES, " while it had no task");
        return;
    }
    if (channel->board.task == TRM_IDLE) {
        snprintf(out, WHERE_BYTES, " while it was loading the kernel");
        return;
    }
    int len = snprintf(out, WHERE_BYTES, " in %s task %" PRIu32, trm_stage_kind_name(channel->board.kind),
                       channel->board.number);
    char path[TRM_PLACE_BYTES];
    size_t room = WHERE_BYTES - (size_t)len;
    copy_path(path, channel->board.place);
    if (!path[0])
        return;
    if (channel->board.place_unit == TRM_PLACE_FILE)
        snprintf(out + len, room, ", at %s", path);
    else if (channel->board.place_unit == TRM_PLACE_ROW)
        snprintf(out + len, room, ", at or soon after row %" PRIu64 " of %s", channel->board.place_offset + 1,
                 path);
    else
        snprintf(out + len, room, ", at byte %" PRIu64 " of %s", channel->board.place_offset, path);
}

/* Whether the executor ran out of memory: errno was ENOMEM, nothing was left to map, or nearly all its memory
 * was resident. A large mapping alone proves nothing: the kernel and the collector may map much and use
 * little. */
static bool was_its_memory(const trm_diagnosis *self, const trm_channel *channel, bool killed)
{
    uint64_t limit = trm_executor_data_limit_bytes(self->memory_bytes);
    if (!limit || !self->memory_bytes)
        return false;
    limit += self->model_bytes;
    if (self->is_watched && !channel->board.is_capped) /* then only the user's own limit refuses memory */
        return channel->fault.refused ||
               channel->fault.data_bytes + LEFT_BYTES > trm_process_limit(RLIMIT_DATA);
    if (channel->fault.refused || channel->fault.data_bytes + LEFT_BYTES > limit ||
        channel->fault.used_bytes > limit / 8 * 7)
        return true;
    return killed && self->peak_bytes > limit / 8 * 7;
}

static trm_status describe_exit(const trm_diagnosis *self, const trm_channel *channel, char *how)
{
    char limit[TRM_MEMORY_LIMIT_BYTES];
    int code = WEXITSTATUS(self->wait_status);
    if (code == TRM_EXIT_EMIT_AFTER_END) {
        snprintf(how, HOW_BYTES, "was killed because its kernel emitted outside a task");
        return TRM_EKERNEL;
    }
    if (code == TRM_EXIT_SHORTAGE && !channel->fault.called_exit) {
        snprintf(how, HOW_BYTES, "ran out of memory or file descriptors");
        return TRM_ELIMIT;
    }
    if (channel->fault.called_exit && was_its_memory(self, channel, false)) {
        snprintf(how, HOW_BYTES, "exited with status %d at %s", code,
                 trm_memory_limit_name(limit, self->memory_bytes));
        return TRM_ELIMIT;
    }
    snprintf(how, HOW_BYTES, "exited with status %d (a kernel must return, not exit)", code);
    return TRM_EKERNEL;
}

static trm_status describe_signal(const trm_diagnosis *self, const trm_channel *channel, char *how)
{
    int number = WTERMSIG(self->wait_status);
    char room[TRM_SIGNAL_NAME_BYTES], limit[TRM_MEMORY_LIMIT_BYTES];
    const char *name = trm_signal_name(number, room);
    uint64_t file_bytes_max = trm_process_limit(RLIMIT_FSIZE);
    if (number == SIGXFSZ && file_bytes_max != UINT64_MAX) {
        snprintf(how, HOW_BYTES, "died of %s at the file size limit of %" PRIu64 " KiB (raise `ulimit -f`)",
                 name, file_bytes_max >> 10);
        return TRM_EKERNEL;
    }
    if (number == SIGSEGV && channel->fault.signal == SIGSEGV && channel->fault.stack_bytes) {
        snprintf(how, HOW_BYTES, "died of %s, a stack overflow beyond %g MiB (" TRM_STACK_REMEDY ")", name,
                 (double)channel->fault.stack_bytes / MIB);
        return TRM_EKERNEL;
    }
    if (was_its_memory(self, channel, number == SIGKILL)) {
        snprintf(how, HOW_BYTES, "died of %s at %s", name, trm_memory_limit_name(limit, self->memory_bytes));
        return TRM_ELIMIT;
    }
    if (number == SIGKILL)
        snprintf(how, HOW_BYTES,
                 "was killed (SIGKILL, by a user or the out-of-memory killer; it had used up to %.0f MiB)",
                 (double)self->peak_bytes / MIB);
    else if ((number == SIGSEGV || number == SIGBUS) && channel->fault.signal == (uint32_t)number)
        snprintf(how, HOW_BYTES, "died of %s at address 0x%" PRIx64, name, channel->fault.address);
    else
        snprintf(how, HOW_BYTES, "died of %s", name);
    return TRM_EKERNEL;
}

/* Libraries crash on some damaged files. A signal from outside says nothing about the file. */
static bool crashed_in_module(const trm_diagnosis *self, const trm_channel *channel)
{
    if (!channel->board.began_ns || !channel->board.in_module[0] || !WIFSIGNALED(self->wait_status))
        return false;
    if (channel->board.in_module[TRM_PLACE_BYTES - 1]) /* a kernel has overwritten the board */
        return false;
    if (self->over_memory) /* a user's kernel may have taken the memory just before */
        return channel->board.is_bundled;
    int number = WTERMSIG(self->wait_status);
    return number == SIGSEGV || number == SIGBUS || number == SIGABRT || number == SIGFPE || number == SIGILL;
}

static trm_status describe_retirement(const trm_diagnosis *self, trm_err *err)
{
    char how[TRM_CHILD_EXIT_TEXT_BYTES];
    if (self->wait_status == 0)
        return trm_err_set(err, TRM_OK, "executor %u (process %d) has retired", self->executor, self->pid);
    trm_child_describe_exit(how, self->wait_status, self->exit_ms);
    return trm_err_set(err, TRM_EKERNEL, "%s", how);
}

static trm_status describe_watch_stop(const trm_board *board, trm_err *err)
{
    char path[TRM_PLACE_BYTES];
    copy_path(path, board->watch_path);
    switch (board->watch_stop) {
    case TRM_WATCH_CONFLICT:
        return trm_err_set(err, TRM_EUSAGE, TRM_CONFLICT_TEXT, path, path);
    case TRM_WATCH_SPOILT:
        return trm_err_set(err, TRM_EUSAGE,
                           "an earlier task without a private directory has changed '%s': restore or remove "
                           "that file; if it is right, touch it in a minute",
                           path);
    case TRM_WATCH_HIDDEN:
        return trm_err_set(
            err, TRM_EUSAGE,
            "it wants '%s', which an earlier case has left in its private directory: let that "
            "case write or copy it to an absolute path, with a name of its own, and compute its step again, "
            "as with --overwrite; if it needs no such file, remove an older one, or give --unwatched with "
            "that name",
            path);
    case TRM_WATCH_SECOND_WRITES:
        return trm_err_set(err, TRM_EFENCED, "as a second attempt, it may not write '%s'", path);
    case TRM_WATCH_TAKEN:
        return trm_err_set(
            err, TRM_EIO,
            "something else has removed its file '%s': give --scratch a directory that is not cleaned", path);
    case TRM_WATCH_CANNOT_FETCH:
        return trm_err_set(err, TRM_EIO, "its private directory cannot get %s", path);
    default:
        return trm_err_set(err, TRM_EKERNEL, "%s cannot run under the watcher: give --unwatched", path);
    }
}

trm_status trm_diagnosis_write(const trm_diagnosis *self, const trm_channel *channel, trm_err *err)
{
    char where[WHERE_BYTES], how[HOW_BYTES], limit[TRM_MEMORY_LIMIT_BYTES];
    if (trm_board_is_exiting(&channel->board))
        return describe_retirement(self, err);
    if (channel->board.watch_stop && channel->board.watch_stop <= TRM_WATCH_CANNOT_FETCH)
        return describe_watch_stop(&channel->board, err);
    describe_place(channel, where);
    trm_status status = TRM_EKERNEL;
    if (self->timeout_ms) {
        snprintf(how, HOW_BYTES, "was killed after --task-timeout of %g s", (double)self->timeout_ms / 1000);
        status = TRM_ETIMEOUT;
    } else if (self->condemned) {
        snprintf(how, HOW_BYTES, "was killed: %.180s", self->condemned);
    } else if (self->over_memory) {
        snprintf(how, HOW_BYTES, "was killed at %s" TRM_EXECUTOR_MEMORY_REMEDY,
                 trm_memory_limit_name(limit, self->memory_bytes));
        status = TRM_ELIMIT;
    } else if (WIFEXITED(self->wait_status)) {
        status = describe_exit(self, channel, how);
    } else {
        assert(WIFSIGNALED(self->wait_status));
        status = describe_signal(self, channel, how);
    }
    if (crashed_in_module(self, channel)) {
        copy_path(where, channel->board.in_module);
        return trm_err_set(
            err, TRM_EINPUT,
            "input '%s' cannot be read, because its format's module %s: if the file is damaged, copy or "
            "write it again%s",
            where, how, status == TRM_ELIMIT && !self->over_memory ? "; otherwise raise --memory" : "");
    }
    trm_err_set(err, status, "executor %u (process %d) %s%s", self->executor, self->pid, how, where);
    char record[TRM_PLACE_BYTES] = "", shown[TRM_PLACE_BYTES];
    memcpy(record, channel->board.case_text, TRM_CASE_SHOWN_BYTES);
    copy_path(shown, record);
    if (shown[0] && channel->board.began_ns)
        trm_err_wrap(err, "record '%s'", shown);
    return status;
}
