/* `trireme report`: one page of HTML that shows a job: report.html, with the job's data in it. It needs no
 * network and no other file. */
#ifndef TRM_TOOL_REPORT_H
#define TRM_TOOL_REPORT_H

#include "runtime/background.h"
#include "runtime/bytes.h"
#include "tool/findings.h"

/* The whole page. `findings` are those of `history`. A failure for memory is remembered by the writer. */
void trm_report_compose(const trm_history *history, const trm_findings *findings, uint64_t now_ms,
                        trm_writer *out);

/* The page of the job in `dir`. `path` NULL: report.html in its state directory. Another file appears whole.
 * Any thread. */
trm_status trm_report_write(const char *dir, const char *path, trm_err *err);

/* The same in the background, into the state directory; a failure is nobody's concern. The caller's, as any
 * work; borrows state_dir. `before`: the last one, which may still be on its way, or NULL. NULL: no memory.
 */
trm_work *trm_report_begin(trm_background *background, const char *state_dir, trm_work *before);

/* Whether a file may be renamed to a path that the user has given. TRM_EOUTPUT: it would replace a device, a
 * pipe or a link, such as /dev/stdout. */
trm_status trm_report_check_path(const char *path, trm_err *err);

int trm_report_command(int argc, char **argv);

#endif
