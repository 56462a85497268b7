#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/file_calls.h"

#include "runtime/os/background.h"
#include "runtime/base/clock.h"

#include <stdio.h>
#include <string.h>

#define CLAIMED UINT64_MAX /* since_ns of a slot whose text is being written */

static trm_file_calls *recorded_in;
static _Thread_local uint64_t *own_since_ns; /* NULL: this thread is in no recorded call */

/* ---- The caller ---------------------------------------------------------------------------------- */

void trm_file_calls_record(trm_file_calls *table)
{
    recorded_in = table;
}

const trm_file_calls *trm_file_calls_recorded(void)
{
    return recorded_in;
}

void trm_file_call_progress(void)
{
    if (own_since_ns)
        __atomic_store_n(own_since_ns, trm_clock_now_ns(), __ATOMIC_RELEASE);
}

static void describe(char out[TRM_FILE_CALL_BYTES], const char *verb, const char *path)
{
    char *at = mempcpy(out, verb, strnlen(verb, TRM_FILE_CALL_BYTES / 2));
    *at++ = ' ';
    at = mempcpy(at, path, strnlen(path, TRM_FILE_CALL_BYTES - 1 - (size_t)(at - out)));
    *at = 0;
}

bool trm_file_call_begin(const char *verb, const char *path)
{
    bool is_outermost = recorded_in && !own_since_ns;
    trm_blocking(verb, path);
    for (unsigned i = 0; is_outermost && !own_since_ns && i < TRM_FILE_CALLS_MAX; i++) {
        uint64_t unused = 0, *since_ns = &recorded_in->since_ns[i];
        if (!__atomic_compare_exchange_n(since_ns, &unused, CLAIMED, false, __ATOMIC_ACQUIRE,
                                         __ATOMIC_RELAXED))
            continue;
        describe(recorded_in->what[i], verb, path);
        own_since_ns = since_ns;
    }
    trm_file_call_progress();
    return is_outermost && own_since_ns;
}

void trm_file_call_end(const bool *recorded)
{
    if (!*recorded) {
        trm_file_call_progress();
        return;
    }
    __atomic_store_n(own_since_ns, 0, __ATOMIC_RELEASE);
    own_since_ns = NULL;
}

/* ---- The observer -------------------------------------------------------------------------------- */

void trm_file_observer_tick(trm_file_observer *self, uint64_t now_ns)
{
    if (!self->now_ns || now_ns - self->now_ns > TRM_FILE_CALL_PAUSE_MS * TRM_NS_PER_MS)
        self->awake_ns = now_ns;
    self->now_ns = now_ns;
}

static void copy_printable(char out[TRM_FILE_CALL_BYTES], const char *what)
{
    memcpy(out, what, TRM_FILE_CALL_BYTES);
    out[TRM_FILE_CALL_BYTES - 1] = 0;
    for (char *at = out; *at; at++)
        if ((unsigned char)*at < 0x20 || *at == 0x7f)
            *at = '?';
}

bool trm_file_observer_find(const trm_file_observer *self, const trm_file_calls *table, uint64_t from_ns,
                            char text[TRM_FILE_CALL_TEXT_BYTES])
{
    uint64_t timeout_ns = self->timeout_ms * TRM_NS_PER_MS;
    if (!table || self->now_ns - self->awake_ns < timeout_ns)
        return false;
    for (unsigned i = 0; i < TRM_FILE_CALLS_MAX; i++) {
        char what[TRM_FILE_CALL_BYTES];
        uint64_t since_ns = __atomic_load_n(&table->since_ns[i], __ATOMIC_ACQUIRE);
        if (!since_ns || since_ns < from_ns || since_ns > self->now_ns - timeout_ns)
            continue;
        copy_printable(what, table->what[i]);
        snprintf(text, TRM_FILE_CALL_TEXT_BYTES, "the file system has not answered '%s' for %g s", what,
                 (double)self->timeout_ms / 1e3);
        return true;
    }
    return false;
}
