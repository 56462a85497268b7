/* The file in which a side task saves one partition of a data set.
 *
 *   pairs: u32 key length · u32 value length · key · value, each zero-terminated and padded to 8 bytes
 *   end:   u32 magic "TRMK" · u32 CRC-32C of all before it */
#ifndef TRM_WORKERS_TASK_SIDE_FILE_H
#define TRM_WORKERS_TASK_SIDE_FILE_H

#include "jobs/model/names.h"
#include "runtime/base/crc32c.h"
#include "workers/task/task_context.h"

#include <stdio.h>

#define SIDE_MAGIC 0x4b4d5254u /* "TRMK" */
#define SIDE_END_BYTES 8u
#define SIDE_TASK_BYTES_MAX (64ul << 20) /* per partition; readers load it into memory */

static inline trm_status side_path(const trm_executor_env *env, uint32_t task,
                                   char out[TRM_FS_PATH_BYTES_MAX], trm_err *err)
{
    int len = snprintf(out, TRM_FS_PATH_BYTES_MAX, "%s/" TRM_SIDE_NAME "%u", env->spec->state_dir, task);
    return len > 0 && len < (int)TRM_FS_PATH_BYTES_MAX
               ? TRM_OK
               : trm_err_set(err, TRM_EOUTPUT, "%s: the path is too long", env->spec->state_dir);
}

static inline bool side_is_sound(const uint8_t *bytes, size_t len)
{
    return len >= SIDE_END_BYTES && trm_load_u32(bytes + len - 8) == SIDE_MAGIC &&
           trm_load_u32(bytes + len - 4) == trm_crc32c(0, bytes, len - 4);
}

static inline size_t padded(size_t len)
{
    return (len / 8 + 1) * 8;
}

#endif
