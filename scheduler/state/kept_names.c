/* See kept_names.h. */
#include "scheduler/state/kept_names.h"

#include "jobs/model/names.h"
#include "jobs/queue/queue_result.h"

typedef struct claim {
    uint32_t task;
    const char *name;
    bool only_checks;
    size_t len; /* of the name itself, or of one of its folders */
} claim;

static trm_status refuse(const claim *it, uint32_t other, const trm_stages *stages, trm_err *err)
{
    return trm_err_set(
        err, TRM_EREFUSED,
        "%s task %u and %s task %u both use the name '" TRM_KEPT_NAME
        "/%.*s' for a kept file: give each its own, made of all that tells their records apart",
        trm_stages_kind_name(stages, other), trm_stages_number(stages, other),
        trm_stages_kind_name(stages, it->task), trm_stages_number(stages, it->task),
        (int)(it->len < 600 ? it->len : 600), it->name);
}

static trm_status add(trm_kept_names *self, const claim *it, const trm_stages *stages, trm_err *err)
{
    trm_queue_key hash = {{0}};
    trm_queue_key_add(&hash, it->name, it->len);
    uint64_t key = hash.half[0] | 1, user = trm_int_map_get(&self->users, key);
    bool is_file = !it->name[it->len];
    if (user) {
        uint32_t other = (uint32_t)(user / 2 - 1);
        bool are_folders = !is_file && user % 2 == 0;
        return other == it->task || are_folders ? TRM_OK : refuse(it, other, stages, err);
    }
    if (it->only_checks)
        return TRM_OK;
    if (self->users.count == TRM_KEPT_NAMES_MAX)
        return trm_err_set(err, TRM_EREFUSED,
                           "a job may keep up to %u files and folders: divide the input among several jobs",
                           TRM_KEPT_NAMES_MAX);
    if (!trm_int_map_put(&self->users, key, 2 * (it->task + 1ull) + is_file))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the names of the kept files");
    return TRM_OK;
}

static trm_status add_list(trm_kept_names *self, const trm_kept_list *list, const trm_stages *stages,
                           bool only_checks, trm_err *err)
{
    trm_status status = TRM_OK;
    trm_kept_file file;
    trm_reader in;
    trm_reader_init(&in, list->bytes, list->len);
    while (status == TRM_OK && trm_kept_file_next(&file, &in)) {
        claim it = {.task = list->task, .name = file.name, .only_checks = only_checks};
        do {
            it.len += 1 + strcspn(file.name + it.len + 1, "/");
            status = add(self, &it, stages, err);
        } while (status == TRM_OK && file.name[it.len]);
    }
    return status;
}

/* A task that is refused must not take names from others. */
trm_status trm_kept_names_add(trm_kept_names *self, const trm_kept_list *list, const trm_stages *stages,
                              trm_err *err)
{
    trm_status status = add_list(self, list, stages, true, err);
    return status == TRM_OK ? add_list(self, list, stages, false, err) : status;
}

void trm_kept_names_close(trm_kept_names *self)
{
    trm_int_map_close(&self->users);
}
