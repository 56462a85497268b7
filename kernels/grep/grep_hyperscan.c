#include "grep_hyperscan.h"

#ifdef LIBHS_DIR

#include <dlfcn.h>
#include <hs.h>
#include <limits.h>

#define LIBRARY "libhs.so.5"
#define DENSE_MATCHES_MIN 256u
#define DENSE_BYTES_PER_MATCH 16u

struct grep_hyperscan {
    hs_database_t *database;
    hs_scratch_t *scratch;
};

static struct {
    typeof(hs_valid_platform) *valid_platform;
    typeof(hs_compile_multi) *compile_multi;
    typeof(hs_free_compile_error) *free_compile_error;
    typeof(hs_free_database) *free_database;
    typeof(hs_alloc_scratch) *alloc_scratch;
    typeof(hs_free_scratch) *free_scratch;
    typeof(hs_scan) *scan;
} hs;

/* The library stays until the process ends. */
static bool load_library(void)
{
    void *library = dlopen(LIBHS_DIR "/" LIBRARY, RTLD_LAZY | RTLD_LOCAL);
    if (!library)
        library = dlopen(LIBRARY, RTLD_LAZY | RTLD_LOCAL);
#define FIND(name) (hs.name = (typeof(hs.name))dlsym(library, "hs_" #name))
    return library && FIND(valid_platform) && FIND(compile_multi) && FIND(free_compile_error) &&
           FIND(free_database) && FIND(alloc_scratch) && FIND(free_scratch) && FIND(scan) &&
           hs.valid_platform() == HS_SUCCESS;
}

static hs_database_t *compile(const grep_translation *translation)
{
    hs_database_t *database = NULL;
    hs_compile_error_t *error = NULL;
    const char **expressions = calloc(translation->count, sizeof *expressions);
    unsigned *flags = calloc(translation->count, sizeof *flags);
    unsigned *ids = calloc(translation->count, sizeof *ids);
    if (expressions && flags && ids) {
        const char *at = translation->text.data;
        for (unsigned i = 0; i < translation->count; i++, at += strlen(at) + 1) {
            expressions[i] = at;
            ids[i] = i; /* with equal ones, the time to compile grows quadratically */
            flags[i] =
                HS_FLAG_MULTILINE | HS_FLAG_ALLOWEMPTY | (translation->ignore_case ? HS_FLAG_CASELESS : 0);
        }
        if (hs.compile_multi(expressions, flags, ids, translation->count, HS_MODE_BLOCK, NULL, &database,
                             &error) != HS_SUCCESS)
            hs.free_compile_error(error);
    }
    free(expressions);
    free(flags);
    free(ids);
    return database;
}

grep_hyperscan *grep_hyperscan_create(const grep_translation *translation)
{
    if (!load_library())
        return NULL;
    grep_hyperscan *self = calloc(1, sizeof *self);
    if (!self)
        return NULL;
    self->database = compile(translation);
    if (self->database && hs.alloc_scratch(self->database, &self->scratch) == HS_SUCCESS)
        return self;
    grep_hyperscan_destroy(self);
    return NULL;
}

void grep_hyperscan_destroy(grep_hyperscan *self)
{
    if (!self)
        return;
    hs.free_scratch(self->scratch);
    hs.free_database(self->database);
    free(self);
}

static int stop(unsigned id, unsigned long long from, unsigned long long to, unsigned flags, void *matches)
{
    *(bool *)matches = true;
    return 1;
}

bool grep_hyperscan_line(grep_hyperscan *self, bool *matches, const char *line, size_t len)
{
    *matches = false;
    if (len > UINT_MAX)
        return false;
    return hs.scan(self->database, line, (unsigned)len, 0, self->scratch, stop, matches) == HS_SUCCESS ||
           *matches;
}

typedef struct marking {
    uint64_t *ends;
    size_t count;
    bool is_dense;
} marking;

/* Hyperscan reports every end of every match, and not strictly in order. */
static int mark(unsigned id, unsigned long long from, unsigned long long to, unsigned flags, void *context)
{
    marking *it = context;
    it->ends[to / 64] |= 1ull << to % 64;
    it->is_dense |= ++it->count > DENSE_MATCHES_MIN + to / DENSE_BYTES_PER_MATCH;
    return it->is_dense;
}

bool grep_hyperscan_block(grep_hyperscan *self, uint64_t *ends, const char *lines, size_t len)
{
    marking it = {.ends = memset(ends, 0, (len / 64 + 1) * sizeof *ends)};
    return len <= UINT_MAX &&
           hs.scan(self->database, lines, (unsigned)len, 0, self->scratch, mark, &it) == HS_SUCCESS &&
           !it.is_dense;
}

#else

grep_hyperscan *grep_hyperscan_create(const grep_translation *translation)
{
    return NULL;
}

void grep_hyperscan_destroy(grep_hyperscan *self) {}

bool grep_hyperscan_line(grep_hyperscan *self, bool *matches, const char *line, size_t len)
{
    return false;
}

bool grep_hyperscan_block(grep_hyperscan *self, uint64_t *ends, const char *lines, size_t len)
{
    return false;
}

#endif
