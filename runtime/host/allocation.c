#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/allocation.h"

#include "runtime/base/array.h"
#include "runtime/os/fs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"
#define BLANKS " \t\r\n"
#define DIGITS_MAX 9u /* such a number fits in 32 bits */
#define SLOTS_MAX 65536u
#define RANGES_MAX 8u /* pairs of brackets in one name */
#define NODEFILE_BYTES_MAX (64u << 20)

/* ---- Hosts and numbers ------------------------------------------------------------------------ */

static bool add(trm_allocation *self, const char *name, size_t len, uint32_t slots)
{
    if (!len || len >= TRM_ALLOCATION_NAME_BYTES || strspn(name, NAME_CHARACTERS) < len || name[0] == '-' ||
        self->count == TRM_ALLOCATION_HOSTS_MAX)
        return false;
    if (!TRM_RESERVE(self->hosts, self->room, self->count + 1))
        return false;
    char *copy = strndup(name, len);
    if (copy)
        self->hosts[self->count++] = (trm_allocated_host){.name = copy, .slots = slots};
    return copy != NULL;
}

/* A host may be listed again, most often at once. */
static bool add_slots(trm_allocation *self, const char *name, size_t len, uint32_t slots)
{
    for (uint32_t i = self->count; i--;) {
        trm_allocated_host *host = &self->hosts[i];
        if (strncmp(host->name, name, len) != 0 || host->name[len])
            continue;
        host->slots += slots;
        return host->slots <= SLOTS_MAX;
    }
    return slots <= SLOTS_MAX && add(self, name, len, slots);
}

/* Moves *at past a number. Returns its digits; 0 if there is none. */
static size_t take_number(const char **at, uint32_t *out)
{
    size_t digits = strspn(*at, "0123456789");
    if (!digits || digits > DIGITS_MAX)
        return 0;
    *out = (uint32_t)strtoul(*at, NULL, 10);
    *at += digits;
    return digits;
}

/* ---- Slurm ------------------------------------------------------------------------------------ */

typedef struct range {
    const char *begin, *rest; /* of the text in the brackets; `rest` follows the current item */
    uint32_t number, last;
    int width; /* "08-10" has names of two digits */
} range;

/* Reads the item "N" or "N-M" at `at`. */
static bool range_enter(range *self, const char *at)
{
    self->width = (int)take_number(&at, &self->number);
    self->last = self->number;
    if (self->width && *at == '-' && (at++, !take_number(&at, &self->last)))
        return false;
    self->rest = at;
    return self->width && self->number <= self->last && (*at == ',' || *at == ']');
}

/* Adds the name that `pattern` has with the current number of each range. */
static bool add_current(trm_allocation *self, const char *pattern, size_t len, const range *ranges)
{
    char name[TRM_ALLOCATION_NAME_BYTES + DIGITS_MAX + 1];
    size_t used = 0;
    for (const char *at = pattern; at < pattern + len; at++) {
        if (used >= TRM_ALLOCATION_NAME_BYTES)
            return false;
        if (*at != '[') {
            name[used++] = *at;
            continue;
        }
        used += (size_t)snprintf(name + used, sizeof name - used, "%0*u", ranges->width, ranges->number);
        ranges++;
        at += strcspn(at, "]");
    }
    name[used] = 0;
    return add(self, name, used, 0);
}

/* Adds the hosts of one name with ranges, such as "r[1-2]n[1,3]", and moves *at past it. The last range
 * changes fastest. */
static bool add_pattern(trm_allocation *self, const char **at)
{
    range ranges[RANGES_MAX] = {{0}};
    unsigned count = 0;
    const char *pattern = *at, *end = pattern + strcspn(pattern, "[,");
    for (; *end == '['; end += strcspn(end, "[,")) {
        const char *close = strchr(end, ']');
        if (!close || count == RANGES_MAX || !range_enter(&ranges[count], end + 1))
            return false;
        ranges[count++].begin = end + 1;
        end = close + 1;
    }
    *at = end;
    while (add_current(self, pattern, (size_t)(end - pattern), ranges)) {
        unsigned i = count;
        for (; i && ranges[i - 1].number == ranges[i - 1].last && *ranges[i - 1].rest == ']'; i--)
            range_enter(&ranges[i - 1], ranges[i - 1].begin);
        if (!i)
            return true;
        range *next = &ranges[i - 1];
        if (next->number < next->last)
            next->number++;
        else if (!range_enter(next, next->rest + 1))
            return false;
    }
    return false;
}

bool trm_allocation_add_slurm(trm_allocation *self, const char *list)
{
    while (add_pattern(self, &list))
        if (!*list++)
            return true;
    return false;
}

uint32_t trm_slurm_count_at(const char *list, uint32_t index)
{
    for (uint32_t count, times; list && take_number(&list, &count); index -= times, list++) {
        times = 1;
        if (strncmp(list, "(x", 2) == 0 && (list += 2, !take_number(&list, &times) || *list++ != ')'))
            return 0;
        if (index < times)
            return (!*list || *list == ',') && count <= SLOTS_MAX ? count : 0;
        if (*list != ',')
            return 0;
    }
    return 0;
}

void trm_slurm_cover_all_hosts(void)
{
    char tasks[32];
    const char *of_job = getenv("SLURM_JOB_NUM_NODES"), *of_step = getenv("SLURM_STEP_NUM_NODES");
    if (!of_job || !of_step || strcmp(of_job, of_step) == 0)
        return;
    snprintf(tasks, sizeof tasks, "1(x%.20s)", of_job);
    setenv("SLURM_TASKS_PER_NODE", tasks, 1);
}

static bool read_slurm(trm_allocation *self)
{
    const char *list = getenv("SLURM_JOB_NODELIST"), *cpus = getenv("SLURM_JOB_CPUS_PER_NODE");
    bool has_tasks = getenv("SLURM_NTASKS") || getenv("SLURM_NTASKS_PER_NODE");
    const char *tasks = has_tasks ? getenv("SLURM_TASKS_PER_NODE") : NULL;
    if (!list || !trm_allocation_add_slurm(self, list))
        return false;
    for (uint32_t i = 0; i < self->count; i++) {
        self->hosts[i].cpus = trm_slurm_count_at(cpus, i);
        self->hosts[i].slots = trm_slurm_count_at(tasks, i);
    }
    return true;
}

/* ---- OpenPBS and LSF -------------------------------------------------------------------------- */

bool trm_allocation_add_pbs(trm_allocation *self, const char *lines)
{
    for (size_t len; *(lines += strspn(lines, BLANKS)); lines += len) {
        len = strcspn(lines, BLANKS);
        if (!add_slots(self, lines, len, 1))
            return false;
    }
    return true;
}

static bool read_pbs(trm_allocation *self)
{
    const char *path = getenv("PBS_NODEFILE");
    uint8_t *bytes;
    size_t len;
    trm_err err;
    if (!path || trm_fs_read_whole(trm_fs_posix(), path, NODEFILE_BYTES_MAX, &bytes, &len, &err) != TRM_OK)
        return false;
    char *text = len ? strndup((const char *)bytes, len) : NULL;
    bool read = text && trm_allocation_add_pbs(self, text);
    free(text);
    free(bytes);
    return read;
}

bool trm_allocation_add_lsf(trm_allocation *self, const char *pairs)
{
    while (*(pairs += strspn(pairs, BLANKS))) {
        const char *name = pairs;
        size_t len = strcspn(name, BLANKS);
        uint32_t slots;
        pairs += len + strspn(name + len, BLANKS);
        if (!take_number(&pairs, &slots) || !strchr(BLANKS, *pairs) || !add_slots(self, name, len, slots))
            return false;
    }
    return true;
}

/* ---- The allocation --------------------------------------------------------------------------- */

trm_batch_system trm_allocation_system(void)
{
    return getenv("SLURM_JOB_ID") ? TRM_BATCH_SLURM
           : getenv("PBS_JOBID")  ? TRM_BATCH_PBS
           : getenv("LSB_JOBID")  ? TRM_BATCH_LSF
                                  : TRM_BATCH_NONE;
}

void trm_allocation_read(trm_allocation *self)
{
    trm_batch_system system = trm_allocation_system();
    const char *pairs = getenv("LSB_MCPU_HOSTS");
    *self = (trm_allocation){0};
    bool read = system == TRM_BATCH_SLURM ? read_slurm(self)
                : system == TRM_BATCH_PBS
                    ? read_pbs(self)
                    : system == TRM_BATCH_LSF && pairs && trm_allocation_add_lsf(self, pairs);
    if (!read)
        trm_allocation_close(self);
    self->system = system;
}

void trm_allocation_close(trm_allocation *self)
{
    for (uint32_t i = 0; i < self->count; i++)
        free(self->hosts[i].name);
    free(self->hosts);
    *self = (trm_allocation){0};
}

uint32_t trm_allocation_cores(const trm_allocation *self, uint32_t index, uint32_t cores_here)
{
    if (self->system != TRM_BATCH_SLURM)
        return cores_here;
    uint32_t cpus_here = trm_slurm_count_at(getenv("SLURM_CPUS_ON_NODE"), 0); /* unset on a login host */
    uint32_t threads = cores_here && cpus_here > cores_here ? (cpus_here - 1) / cores_here + 1 : 1;
    return (self->hosts[index].cpus + threads - 1) / threads;
}

void trm_allocation_label(char *out, size_t bytes)
{
    static const char *const systems[][2] = {
        {"SLURM_JOB_ID", "Slurm"}, {"PBS_JOBID", "PBS"}, {"LSB_JOBID", "LSF"}};
    char host[64] = "";
    gethostname(host, sizeof host - 1);
    snprintf(out, bytes, "process %d on %s", (int)getpid(), host);
    for (size_t i = sizeof systems / sizeof systems[0]; i--;) {
        const char *job = getenv(systems[i][0]);
        if (job && job[0])
            snprintf(out, bytes, "%s job %s", systems[i][1], job);
    }
    /* One element has the ID of the whole array, with which scancel would end all of them. */
    const char *array = getenv("SLURM_ARRAY_JOB_ID"), *element = getenv("SLURM_ARRAY_TASK_ID");
    if (array && element)
        snprintf(out, bytes, "Slurm job %s_%s", array, element);
}
