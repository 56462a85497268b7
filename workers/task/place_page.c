/* See place_page.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/place_page.h"

#include "workers/task/task_watch.h"

#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>

static trm_place_forks unwatched_forks, *forks = &unwatched_forks;

static size_t page_bytes(void)
{
    return (size_t)getpagesize();
}

static uint8_t *page_of(const trm_attempt *self)
{
    return (uint8_t *)(uintptr_t)self + offsetof(trm_task, source) - page_bytes();
}

static size_t all_bytes(void)
{
    return 2 * page_bytes() + sizeof(trm_attempt);
}

/* LeakSanitizer, which a kernel may bring, looks for pointers only in the memory that it knows. */
void trm_add_leak_root(const void *begin, size_t len) __asm__("__lsan_register_root_region")
    __attribute__((weak));

trm_attempt *trm_place_page_create(void)
{
    const int both = PROT_READ | PROT_WRITE;
    size_t page = page_bytes();
    uint8_t *all = mmap(NULL, all_bytes(), both, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (all == MAP_FAILED)
        return NULL;
    void *alias = mmap(all + page, page, both, MAP_SHARED | MAP_ANONYMOUS | MAP_FIXED, -1, 0);
    if (alias != MAP_FAILED)
        alias = mremap(alias, 0, page, MREMAP_MAYMOVE);
    if (alias == MAP_FAILED) {
        munmap(all, all_bytes());
        return NULL;
    }
    trm_attempt *self = (trm_attempt *)(void *)(all + 2 * page - offsetof(trm_task, source));
    self->place.alias = alias;
    if (trm_add_leak_root)
        trm_add_leak_root(all, all_bytes());
    return self;
}

void trm_place_page_destroy(trm_attempt *self)
{
    munmap(self->place.alias, page_bytes());
    munmap(page_of(self) - page_bytes(), all_bytes());
}

/* Keeps the system from unmapping the page once it has been read. A fork does not inherit that. */
static bool lock_page(void)
{
    return mlock2((void *)forks->page, page_bytes(), MLOCK_ONFAULT) ==
           0; /* NOLINT(performance-no-int-to-ptr) */
}

static void expect_fork(void)
{
    trm_place_forks_expect(forks);
}

static void enter_fork(void)
{
    if (lock_page())
        trm_place_forks_enter(forks);
}

void trm_place_page_hide(trm_attempt *self)
{
    static bool has_handler;
    if (!self->place.alias)
        return;
    has_handler = has_handler || pthread_atfork(expect_fork, NULL, enter_fork) == 0;
    forks = trm_is_watched(self->env) ? &self->env->watch->shared->forks : &unwatched_forks;
    *forks = (trm_place_forks){.page = (uintptr_t)page_of(self)};
    self->place.is_hidden =
        has_handler && madvise(page_of(self), page_bytes(), MADV_DONTNEED) == 0 && lock_page();
}

const trm_record *trm_place_page_show(trm_attempt *self, const trm_record *record)
{
    bool is_path = self->reader.form->form == TRM_FORM_PATH;
    size_t before = is_path ? offsetof(trm_record, offset) : offsetof(trm_record, path);
    uint8_t *shown = page_of(self) - before;
    memcpy(shown, record, before);
    memcpy(self->place.alias, (const uint8_t *)record + before, sizeof *record - before);
    self->place.shown = (const trm_record *)(const void *)shown;
    return self->place.shown;
}

static trm_place_use look_at_page(const trm_attempt *self)
{
    if (!self->place.is_hidden)
        return TRM_PLACE_IN_DOUBT;
    trm_place_use own = trm_place_look(0, (uintptr_t)page_of(self));
    bool has_doubt = __atomic_load_n(&forks->in_doubt, __ATOMIC_SEQ_CST);
    return own == TRM_PLACE_UNREAD && has_doubt ? TRM_PLACE_IN_DOUBT : own;
}

trm_place_use trm_place_page_find_use(const trm_attempt *self)
{
    if (trm_attempt_hides_count(self))
        return TRM_PLACE_UNREAD;
    trm_place_use found = look_at_page(self);
    return found == TRM_PLACE_IN_DOUBT && self->about->by_content ? TRM_PLACE_UNREAD : found;
}
