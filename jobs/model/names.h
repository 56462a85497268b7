/* Names in the output and state directories, shared by the code that writes, publishes and resumes.
 *
 *   OUT/part-00000 …          committed parts (".gz" with --gzip, and so on); an empty one has no file
 *   OUT/NAME/part-00000 …     parts of a named output
 *   OUT/_files/               the files that tasks have kept (kept_files.h)
 *   OUT/_SUCCESS              the manifest, last of all
 *   OUT/.trireme/             private; also the state directory, unless --state names another
 *       lock                  held by the launch that writes
 *       takeover-N            fences the launches before it (launch_mark.h)
 *       attempts/             parts and kept files that are not published yet
 *       elsewhere             with --state: the path of the state directory
 *       old, replaced         with --overwrite: the result that is being replaced
 * (scheduler/state/state_replace.h)
 *
 *   STATE/
 *       identity              identifies the job; written atomically, checksummed
 *       log/                  the replicated log of this store
 *       plan                  derived once, checksummed
 *       split-points-CRC      likewise
 *       task-starts           where the maps start, if the input had to be scanned
 *       named-files           checksums of the scripts that commands name indirectly
 *       side-TASK             data sets that every task of a job can read in full
 *       trireme.checkpoint/   copies of the runs that the remaining work starts from
 *       trireme.tasks/TASK    the state that an unfinished task has saved
 *       trireme.tasks/TASK.NUMBER.files  its kept files
 *       trireme.printed/EPOCH.RANK  what the unfinished attempts of a rank have printed
 *       trireme.versions/     checksums of inputs, and of the files that parameters name
 *       events.jsonl          the event history (docs/reference/events.md)
 *       stderr/               the end of stderr of failed attempts
 *       skipped/              skipped records (--skip-bad-records)
 *       status.json           the job's status, rewritten in full
 *       trireme.interim/TERM/ status and events, while a dead host holds the usual files
 *       bindings              each executor's core
 *       report.html           the page of `trireme report`, updated every minute and at the end
 *       trireme.crash-HOST-PID  the report of a crash of Trireme itself
 */
#ifndef TRM_JOBS_MODEL_NAMES_H
#define TRM_JOBS_MODEL_NAMES_H

#include "runtime/base/status.h"

#include <stddef.h>
#include <stdbool.h>
#include <stdint.h>

#define TRM_FARM_NAME ".each"
#define TRM_STATE_DIR_NAME ".trireme"
#define TRM_SUCCESS_NAME "_SUCCESS"
#define TRM_KEPT_NAME "_files"
#define TRM_LOCK_NAME "lock"
#define TRM_ATTEMPTS_NAME "attempts"
#define TRM_ELSEWHERE_NAME "elsewhere"
#define TRM_OLD_NAME "old"
#define TRM_REPLACED_NAME "replaced"
#define TRM_OLD_OUTPUT_NAME "output" /* in either */
#define TRM_IDENTITY_NAME "identity"
#define TRM_LOG_NAME "log"
#define TRM_EVENTS_NAME "events.jsonl"
#define TRM_STDERR_NAME "stderr"
#define TRM_SURVEYS_NAME "surveys" /* workers/input/sets/overlaps.c */
#define TRM_SKIPPED_NAME "skipped"
#define TRM_STATUS_NAME "status.json"
#define TRM_BINDINGS_NAME "bindings"
#define TRM_NAMED_FILES_NAME "named-files"
#define TRM_STARTS_NAME "task-starts"
#define TRM_VALUES_NAME "side-0."                /* the number of a file of values follows */
#define TRM_SIDE_NAME "side-"                    /* the numbers of a task and a data set follow */
#define TRM_CHECKPOINT_NAME "trireme.checkpoint" /* a plainer name may be the user's, with --state */
#define TRM_TASK_STATES_NAME "trireme.tasks"
#define TRM_PRINTED_NAME "trireme.printed"
#define TRM_INTERIM_NAME "trireme.interim"
#define TRM_VERSIONS_NAME "trireme.versions"
#define TRM_REPORT_NAME "report.html"
#define TRM_CRASH_NAME "trireme.crash-" /* the host and the PID follow */
#define TRM_SCRATCH_PREFIX "trireme-"   /* of a rank's directory in scratch; six characters follow */

/* Precedes the sender's PID in the first line of a crash report, if no fault caused the signal. */
#define TRM_CRASH_SENT_BY ", sent by process "

/* Whether a name has the form part-NUMBER, with or without an extension. If so, sets *number, unless NULL. */
bool trm_is_part_name(const char *name, uint64_t *number);

/* Whether a name has the form trireme.crash-HOST-PID. */
bool trm_is_crash_name(const char *name);

/* How parts are compressed; these values are stored on disk. */
typedef enum trm_pack {
    TRM_PACK_NONE = 0,
    TRM_PACK_GZIP = 1,
    TRM_PACK_ZSTD = 2,
    TRM_PACK_XZ = 3,
    TRM_PACK_BZIP2 = 4,
    TRM_PACK_PARQUET = 5 /* only in a job's identity, for the names of its parts */
} trm_pack;
#define TRM_PACK_LAST TRM_PACK_BZIP2

/* Formats <output>/part-00007 or part-00007.gz. `parts` is the total: all names of a job have the same number
 * of digits, so `cat out/part-*` reads the parts in order. */
trm_status trm_part_name(const char *output_dir, uint32_t part, uint32_t parts, trm_pack pack, char *out,
                         size_t out_bytes);
/* Formats DIR/.FILE.trireme, the output directory of a job whose result is the single file DIR/FILE. `file`
 * must contain a '/'. */
trm_status trm_single_name(const char *file, char *out, size_t out_bytes);
/* Formats <output_dir>/.trireme/attempts/part-00007.o<output>.e<epoch>.a<attempt>. It is under the output
 * directory even if the state is elsewhere, so that a rename can publish it. */
trm_status trm_part_attempt_name(const char *output_dir, uint32_t output, uint32_t task, uint64_t epoch,
                                 uint32_t attempt, char *out, size_t out_bytes);
/* Reads the last component of such a name. Returns false if `name` is another one. */
bool trm_part_attempt_parse(const char *name, uint32_t *task, uint32_t *attempt);

#endif
