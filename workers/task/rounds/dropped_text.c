/* See dropped_text.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/rounds/dropped_text.h"

#include <sys/mman.h>
#include <unistd.h>

static struct {
    trm_fault_handler *handler;
    pid_t executor;
    trm_board *board;
    void *guard;
} self;

void trm_dropped_text_allow(trm_fault_handler *handler)
{
    self.handler = handler;
    self.executor = getpid();
}

/* The reader may be a fork of the kernel, whose failure nobody would notice. */
void trm_dropped_text_check(const void *address)
{
    if (!self.guard || (uintptr_t)address - (uintptr_t)self.guard >= TRM_DROPPED_TEXT_BYTES)
        return;
    __atomic_store_n(&self.board->has_read_dropped_text, 1, __ATOMIC_RELEASE);
    kill(self.executor, SIGKILL);
    _exit(1);
}

const void *trm_dropped_text_guard(trm_board *board)
{
    struct sigaction now;
    if (!self.handler || !trm_board_allows(board, TRM_RISK_TEXT))
        return NULL;
    if (sigaction(SIGSEGV, NULL, &now) != 0 || now.sa_sigaction != self.handler)
        return NULL;
    if (self.guard)
        return self.guard;
    void *made = mmap(NULL, TRM_DROPPED_TEXT_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    self.board = board;
    board->risks_taken |= TRM_RISK_TEXT;
    self.guard = made == MAP_FAILED ? NULL : made;
    return self.guard;
}
