/* The files that tasks publish with trm_keep_file.
 *
 * An attempt copies its files to OUT/.trireme/attempts, syncs them, and lists them in its report. Its commit
 * puts that list into the job table. When all tasks are done, the leader moves the files of the attempts that
 * count to OUT/_files (scheduler/state/kept_moves.h).
 *
 *     a list:  for each file, string name · varint bytes · u32 CRC-32C */
#ifndef TRM_JOBS_MODEL_RESULTS_KEPT_FILES_H
#define TRM_JOBS_MODEL_RESULTS_KEPT_FILES_H

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

#define TRM_KEPT_FILES_MAX 1000u /* of a task */
#define TRM_KEPT_NAME_BYTES 1024u
#define TRM_KEPT_NAMES_BYTES_MAX (32u << 10) /* all names of a task */
#define TRM_KEPT_LIST_BYTES_MAX                                                                              \
    (TRM_KEPT_NAMES_BYTES_MAX + TRM_KEPT_FILES_MAX * (2 + TRM_VARINT_BYTES_MAX + 4))

typedef struct trm_kept_file {
    char name[TRM_KEPT_NAME_BYTES];
    uint64_t bytes;
    uint32_t crc;
} trm_kept_file;

/* The files of one attempt. */
typedef struct trm_kept_list {
    uint32_t task, epoch, attempt;
    uint32_t len;
    const uint8_t *bytes; /* not copied */
} trm_kept_list;

/* Returns NULL for a good name, or else the rest of a sentence that begins with the name. */
const char *trm_kept_name_fault(const char *name);
/* Whether two good names are equal, or one is a folder of the other. */
bool trm_kept_names_clash(const char *one, const char *other);

void trm_kept_file_encode(const trm_kept_file *self, trm_writer *out);
/* Returns false at the end of a list, and if it has marked `in` failed. */
bool trm_kept_file_next(trm_kept_file *out, trm_reader *in);
/* Reads a blob with a list of at least one file, and borrows it. Marks `in` failed on anything else. */
const uint8_t *trm_kept_files_get(uint32_t *len, trm_reader *in);

/* varint task, epoch, attempt · blob list. The decoder borrows from `in`, and marks it failed on bad bytes.
 */
void trm_kept_list_encode(const trm_kept_list *self, trm_writer *out);
void trm_kept_list_decode(trm_kept_list *self, trm_reader *in);

/* Formats the path under which file `number` of the list waits to be published. TRM_EOUTPUT: it is too long.
 */
trm_status trm_kept_attempt_name(const trm_kept_list *self, char *out, size_t out_bytes,
                                 const char *output_dir, uint32_t number, trm_err *err);

#endif
