/* The launches that use one store, in DIR/launches. Each takes the next number by making its directory.
 *
 *     N/about    u8 role · u8 has ended · u8 has published · u64 wall_ms · u64 hash of the output ·
 *                u64 boot · u64 namespace · u64 pid · u64 its start · string label. The command writes it.
 *     N/claims   u64 wall_ms · u64 version · u64 goal (reuse_note.h) · trm_task_key_id of each claimed task;
 *                version 1 has other numbers there. The leader rewrites it every few seconds. It stays, to
 *                tell which job the launch had.
 *     N/out/     the private output of a helper
 *
 * A claim only says that others should compute something else first. So a wrong opinion of who lives costs
 * repeated work or a wait, never a result, and wall clocks are good enough. The functions block. */
#ifndef TRM_JOBS_REUSE_LAUNCH_LIST_H
#define TRM_JOBS_REUSE_LAUNCH_LIST_H

#include "jobs/reuse/reuse_dir.h"
#include "runtime/base/array.h"
#include "runtime/base/int_map.h"

#define TRM_LAUNCH_DIR "launches/%u"
#define TRM_LAUNCH_OUTPUT TRM_LAUNCH_DIR "/out"
#define TRM_LAUNCH_SILENT_MS 30000u    /* without new claims, a launch counts as dead */
#define TRM_LAUNCH_STARTING_MS 600000u /* likewise before its first ones */
#define TRM_LAUNCH_LABEL_BYTES 128u

typedef enum trm_launch_role {
    TRM_ROLE_OPEN = 0, /* not decided yet */
    TRM_ROLE_OWNER,    /* it holds the output, and will reduce */
    TRM_ROLE_HELPER    /* it only stores results */
} trm_launch_role;

typedef struct trm_launch_about {
    uint32_t number;
    trm_launch_role role;
    bool has_ended, has_published;
    uint64_t wall_ms, output;
    uint64_t boot, processes, pid, began_ticks; /* of the command's process */
    char label[TRM_LAUNCH_LABEL_BYTES];
} trm_launch_about;

typedef struct trm_launch_claims {
    uint64_t wall_ms; /* 0: there are none yet */
    uint64_t version, job;
    trm_u64_vec ids;
} trm_launch_claims;

typedef struct trm_listed_launch {
    trm_launch_about about;
    trm_launch_claims claims;
    bool is_live;
    bool is_silent; /* it has not ended, and is not known to be dead, but gives no sign of life */
    bool is_recent; /* its files may still grow */
} trm_listed_launch;

/* An output is meant for the job of the last launch that has begun for it. Zero all but `output` to begin. */
typedef struct trm_wanted_job {
    uint64_t output;
    uint32_t launch;
    uint64_t version, job;
} trm_wanted_job;

void trm_wanted_job_note(trm_wanted_job *self, const trm_listed_launch *launch);

/* Names an output directory, however it is spelt and whether or not it exists. */
uint64_t trm_launch_output_hash(const char *output_dir);

/* Fills in `about` by its number, if that can be read. */
void trm_launch_list_read(const trm_reuse_dir *dir, trm_launch_about *about);
/* Takes a number, and describes this process in `about`, apart from its role and its output. */
trm_status trm_launch_list_join(const trm_reuse_dir *dir, trm_launch_about *about, trm_err *err);
/* Writes `about` with the present time. */
trm_status trm_launch_list_tell(const trm_reuse_dir *dir, trm_launch_about *about, trm_err *err);
/* Not durably, because claims last for seconds. */
trm_status trm_launch_list_claim(const trm_reuse_dir *dir, uint32_t number, const trm_launch_claims *claims,
                                 trm_err *err);

/* Visits the launches in any order. One without a readable `about` has only its number. If `over` is not
 * NULL, it remembers those that have ended long ago, and they are left out. */
typedef void trm_launch_visit(void *context, const trm_listed_launch *launch);
trm_status trm_launch_list_visit(const trm_reuse_dir *dir, trm_int_map *over, trm_launch_visit *visit,
                                 void *context, trm_err *err);

#endif
