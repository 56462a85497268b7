#include "workers/sort/group_out.h"

#include "workers/sort/key.h"

#include <inttypes.h>

trm_status trm_value_refuse(size_t value_len, uint64_t record_bytes_max, trm_err *err)
{
    if (value_len > record_bytes_max)
        return trm_err_set(err, TRM_ERECORD,
                           "a value of %zu bytes was emitted, the limit is %" PRIu64 ": raise --record-max",
                           value_len, record_bytes_max);
    return trm_err_set(
        err, TRM_ERECORD,
        "a value of %zu bytes was emitted, which does not fit in a reduce task's memory: raise --memory",
        value_len);
}

trm_status trm_group_out_put(trm_group_out *self, const void *key, size_t key_len, const void *value,
                             size_t value_len, trm_err *err)
{
    const trm_group *group = self->group;
    if (key_len > TRM_KEY_BYTES_MAX)
        return trm_err_set(err, TRM_ERECORD, "a key of %zu bytes was emitted, the limit is %u", key_len,
                           TRM_KEY_BYTES_MAX);
    if (value_len > trm_value_bytes_max(self->record_bytes_max, self->merge_bytes))
        return trm_value_refuse(value_len, self->record_bytes_max, err);
    size_t same = trm_key_group_len(self->order, key, key_len), tail_len = key_len - same;
    if (trm_key_compare(group->key, group->key_len, key, same))
        return trm_err_set(err, TRM_EREFUSED, "combine emitted a different key from the one it was given");
    const uint8_t *tail = (const uint8_t *)key + same;
    if (tail_len && self->tail_len && memcmp(self->tail, tail, tail_len) > 0)
        return trm_err_set(err, TRM_EREFUSED,
                           "combine emitted values that are not ordered by their marked numbers");
    if (tail_len)
        memcpy(self->tail, tail, tail_len);
    self->tail_len = tail_len;
    return trm_run_writer_put(self->writer, key, key_len, value, value_len, err);
}
