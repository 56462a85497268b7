/* Finds the molecules, models, frames and reads in the text formats of chemistry and biology.
 *
 *     SDF     up to a line that begins with $$$$
 *     MOL2    from @<TRIPOS>MOLECULE, with the comments before it, where DOCK writes its scores. Other text
 *             before the first is left out
 *     PDB     up to ENDMDL or END. The head of a file goes with its first model, and the tail with its last
 *     XYZ     a count, a comment, so many atoms, and any lines of VEC
 *     FASTA   from a line that begins with >. Text before the first is left out
 *     FASTQ   a title, a sequence, a + and as many qualities; both may be wrapped
 *
 * A scan takes one line after another, and ends when it is sure that the next record has begun. It does no
 * I/O. The reader begins one at each record. The planner begins one anywhere, to find the start of a task. */
#ifndef TRM_JOBS_PLAN_SCIENCE_RECORDS_H
#define TRM_JOBS_PLAN_SCIENCE_RECORDS_H

#include "jobs/model/metadata.h"

#define TRM_SCIENCE_NOWHERE UINT64_MAX
#define TRM_SCIENCE_TITLE_BYTES 64u /* that a search compares */

typedef struct trm_science_scan {
    trm_science_format format;
    bool searches;       /* it has not begun at a record, so only `next` will mean something */
    uint64_t begin, end; /* of the record, without its last newline; `begin` is NOWHERE before it */
    uint64_t next;       /* where the next record begins */
    const char *fault;   /* what is wrong with the last line, or with the end */
    /* Private. */
    unsigned state;
    uint64_t left, last_end;
    struct trm_science_line {
        uint64_t at;
        size_t len;
        char text[TRM_SCIENCE_TITLE_BYTES];
    } before[4];
} trm_science_scan;

/* The format that a file's name says, also before .gz and the like; or TRM_SCIENCE_NONE. */
trm_science_format trm_science_format_of_name(const char *path);

void trm_science_scan_begin(trm_science_scan *self, trm_science_format format, bool searches);
/* Takes the line at offset `at`, without its newline. A search needs only its first 256 bytes. Returns true
 * when the scan is over: `fault` is then set, or else `next`. A search has no faults. */
bool trm_science_scan_line(trm_science_scan *self, const char *line, size_t len, uint64_t at);
/* Ends a scan at the end of the file. Unless that sets `fault`, there is a last record if `begin` is set. */
void trm_science_scan_end(trm_science_scan *self);

#endif
