#include "workers/runs/run_store.h"

#include "jobs/model/stages/stage.h"

#include <stdio.h>
#include <string.h>

static trm_status name(const char *store, char kind, uint64_t epoch, uint32_t task, uint32_t attempt,
                       const char *suffix, char *out, size_t out_bytes)
{
    int len = snprintf(out, out_bytes, "%s/%c%u.e%llu.a%u.%s", store, kind, task, (unsigned long long)epoch,
                       attempt, suffix);
    return len > 0 && (size_t)len < out_bytes ? TRM_OK : TRM_ELIMIT;
}

trm_status trm_run_name(const char *store, uint64_t epoch, uint32_t task, uint32_t attempt, char *out,
                        size_t out_bytes)
{
    return name(store, 'm', epoch, task, attempt, "run", out, out_bytes);
}

trm_status trm_pack_name(const char *store, uint64_t epoch, uint32_t number, bool made_here, char *out,
                         size_t out_bytes)
{
    return name(store, 'p', epoch, number, made_here, "run", out, out_bytes);
}

trm_status trm_reduce_list_name(const char *store, uint64_t epoch, uint32_t task, uint32_t attempt, char *out,
                                size_t out_bytes)
{
    return name(store, 'r', epoch, task, attempt, "in", out, out_bytes);
}

trm_status trm_executor_scratch_name(const char *store, uint32_t executor, char *out, size_t out_bytes)
{
    int len = snprintf(out, out_bytes, "%s/x%u", store, executor);
    return len > 0 && (size_t)len < out_bytes ? TRM_OK : TRM_ELIMIT;
}

trm_status trm_task_dirs_name(const char *store, uint32_t executor, char *out, size_t out_bytes)
{
    int len = snprintf(out, out_bytes, "%s/d%u", store, executor);
    return len > 0 && (size_t)len < out_bytes ? TRM_OK : TRM_ELIMIT;
}

static const char *number(const char *at, uint64_t max, uint64_t *out)
{
    uint64_t value = 0;
    const char *begin = at;
    for (; *at >= '0' && *at <= '9'; at++) {
        uint64_t digit = (uint64_t)(*at - '0');
        if (value > (max - digit) / 10)
            return NULL;
        value = value * 10 + digit;
    }
    *out = value;
    return at == begin || (*begin == '0' && at != begin + 1) ? NULL : at;
}

bool trm_run_name_parse(const char *name, char kind, uint32_t *task, uint64_t *epoch, uint32_t *attempt)
{
    uint64_t found_task, found_epoch, found_attempt;
    const char *at = name[0] == kind ? number(name + 1, TRM_TASK_NUMBERS_MAX - 1, &found_task) : NULL;
    at = at && !strncmp(at, ".e", 2) ? number(at + 2, UINT64_MAX - 9, &found_epoch) : NULL;
    at = at && !strncmp(at, ".a", 2) ? number(at + 2, UINT32_MAX, &found_attempt) : NULL;
    if (!at || strcmp(at, ".run") != 0)
        return false;
    *task = (uint32_t)found_task;
    *epoch = found_epoch;
    *attempt = (uint32_t)found_attempt;
    return true;
}
