/* `trireme report`: one page of HTML that shows a job: report.html, with the job's data in it. It needs no
 * network and no other file. */
#ifndef TRM_INSPECT_REPORT_H
#define TRM_INSPECT_REPORT_H

#include "runtime/os/background.h"
#include "runtime/base/bytes.h"
#include "inspect/findings/findings.h"

/* Writes the whole page to `out`. `findings` must come from `history`. The writer records any allocation
 * failure. */
void trm_report_compose(const trm_history *history, const trm_findings *findings, uint64_t now_ms,
                        trm_writer *out);

/* Writes the report of the job in `dir` atomically to `path`, or, if that is NULL, in place to report.html in
 * the state directory. Any thread may call it. */
trm_status trm_report_write(const char *dir, const char *path, trm_err *err);

/* Writes the report to the state directory in the background, ignoring failures. Runs after `before`, the
 * previous report's work item, which may be NULL. Borrows state_dir. Returns a work item that the caller
 * owns, or NULL if out of memory. */
trm_work *trm_report_begin(trm_background *background, const char *state_dir, trm_work *before);

/* Whether a file may be renamed to a path that the user has given. TRM_EOUTPUT: it would replace a device, a
 * pipe or a link, such as /dev/stdout. */
trm_status trm_report_check_path(const char *path, trm_err *err);

#endif
