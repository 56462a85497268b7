#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_setting.h"

#include "jobs/queue/queue_scan.h"
#include "jobs/queue/queue_warnings.h"
#include "jobs/reuse/uses.h"
#include "runtime/host/variables.h"

#include <stdlib.h>
#include <unistd.h>

#define NAME_BYTES 128u
#define VARIABLES_MAX 1024u
#define UNSET 2u
#define PLACE 3u /* stands for the hash of a name */

typedef struct survey {
    trm_int_map seen, saved; /* by the hash of a name */
    trm_writer *out;         /* NULL: it only compares */
    trm_use_world world;     /* only for its exemptions */
} survey;

static void take_variable(survey *self, const char *name)
{
    char entry[NAME_BYTES + 1];
    uint64_t hash = trm_farm_text_hash(name) | 1;
    if (trm_int_map_get(&self->seen, hash) || !trm_int_map_put(&self->seen, hash, 1))
        return;
    snprintf(entry, sizeof entry, "%s=", name);
    if (!trm_variable_is_of_computation(entry))
        return;
    const char *value = getenv(name);
    uint32_t now = value ? (uint32_t)trm_farm_text_hash(value) | 1 : UNSET;
    uint64_t then = trm_int_map_get(&self->saved, hash);
    if (then && then != now && !trm_use_is_exempt(&self->world, &(trm_use){TRM_USE_VARIABLE, 0, 0, name}))
        trm_warn_named(TRM_CHANGED_VARIABLE_TEXT, name);
    if (!self->out)
        return;
    trm_put_u64(self->out, hash);
    trm_put_u32(self->out, now);
}

/* Quotes do not count, because `sh -c` may expand what is in them. Returns true to end a search. */
static bool take_command(const char *command, void *context)
{
    survey *self = context;
    for (const char *at = command; self->seen.count < VARIABLES_MAX && (at = strchr(at, '$'));) {
        char name[NAME_BYTES];
        at += at[1] == '{' ? 2 : 1;
        snprintf(name, sizeof name, "%.*s", (int)strspn(at, SHELL_NAME), at);
        if (name[0])
            take_variable(self, name);
    }
    return self->seen.count >= VARIABLES_MAX;
}

static void take_commands(survey *self, const trm_farm *farm)
{
    if (farm->options.command[0])
        take_command(farm->options.command, self);
    else
        trm_farm_values_find(&farm->values, take_command, self);
    trm_int_map_close(&self->seen);
    trm_int_map_close(&self->saved);
}

/* Returns a hash of the output's path within the working directory, or UNSET if it lies elsewhere. */
static uint32_t hash_place(const trm_farm *farm)
{
    char here[TRM_FS_PATH_BYTES_MAX];
    if (!getcwd(here, sizeof here))
        return UNSET;
    size_t len = strlen(here);
    if (strncmp(farm->output, here, len) != 0)
        return UNSET;
    const char *rest = farm->output + len;
    if (*rest != '/' || strstr(rest, "/../"))
        return UNSET;
    return (uint32_t)trm_farm_text_hash(rest) | 1;
}

/* A project may be renamed or copied together with its output. Earlier releases noted no place. */
static bool has_moved_with_output(const survey *self, const trm_farm *farm)
{
    uint64_t then = trm_int_map_get(&self->saved, PLACE);
    uint32_t now = hash_place(farm);
    return now != UNSET && (!then || then == now);
}

void trm_farm_setting_encode(const trm_farm *farm, trm_writer *out)
{
    trm_put_u64(out, PLACE);
    trm_put_u32(out, hash_place(farm));
    take_commands(&(survey){.out = out}, farm);
}

/* The results outlive a list that was purged. */
static void load(survey *self, const trm_queue *queue, uint64_t id)
{
    trm_queue_summary summary;
    trm_queue_scan scan;
    trm_queue_annex annex = {0};
    if (trm_queue_summarise(queue, id, &summary, nullptr) != TRM_OK)
        return;
    if (trm_queue_scan_open(&scan, &queue->dir, &summary, nullptr) == TRM_OK)
        trm_queue_annex_read(&annex, &scan.list, nullptr);
    while (trm_reader_left(&annex.stamps) >= sizeof(uint64_t) + sizeof(uint32_t)) {
        uint64_t hash = trm_get_u64(&annex.stamps) | 1;
        uint32_t value = trm_get_u32(&annex.stamps);
        trm_int_map_put(&self->saved, hash, value ? value : UNSET);
    }
    trm_queue_scan_close(&scan);
}

void trm_farm_setting_compare(const trm_farm *farm, const trm_farm_submission *base,
                              const trm_farm_submission *now)
{
    survey self = {.world = {.launch_dir = "", .exempt = farm->run.spec.unwatched.names}};
    if (!base)
        return;
    load(&self, &farm->queue, base->id);
    bool is_elsewhere = base->directory && base->directory != now->directory;
    if (is_elsewhere && !has_moved_with_output(&self, farm))
        trm_warn_named("the saved results were made in another working directory: run the farm there, or use "
                       "--overwrite [changed-variable]");
    take_commands(&self, farm);
}
