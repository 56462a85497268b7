/* Diagnostics for the user: one line per message, on standard error.
 *
 * This is unrelated to the replicated log. Each line takes one write(2), so lines of several processes do
 * not mix. Format:
 *     trireme[RANK]: text          errors and warnings as "trireme[2]: warning: …"
 * The rank is left out before it is known and in the launcher.
 */
#ifndef TRM_RUNTIME_BASE_DIAG_H
#define TRM_RUNTIME_BASE_DIAG_H

#include <stddef.h>

typedef enum trm_diag_level {
    TRM_DIAG_SILENT = -1, /* no output: for simulations, which inject faults */
    TRM_DIAG_ERROR = 0,   /* always shown */
    TRM_DIAG_WARN = 1,    /* shown unless --quiet */
    TRM_DIAG_INFO = 2,    /* shown unless --quiet */
    TRM_DIAG_DEBUG = 3    /* shown with --verbose */
} trm_diag_level;

/* Process-wide; set before any thread is made. `rank` < 0: unknown. */
void trm_diag_configure(trm_diag_level max_level, int rank);
trm_diag_level trm_diag_level_max(void);

/* Passes lines to `put` instead of writing them, since a write may block on a slow reader. NULL restores
 * direct writes. */
void trm_diag_redirect(void (*put)(void *context, const char *line, size_t len), void *context);

/* Replaces control characters, so that file names and kernel messages cannot control the terminal. */
void trm_diag_mask_controls(char *text, size_t len);

void trm_diag(trm_diag_level level, const char *format, ...) __attribute__((format(printf, 2, 3)));

#define TRM_NOTE_PREFIX "note: " /* takes the place of "warning: " */

#define trm_error(...) trm_diag(TRM_DIAG_ERROR, __VA_ARGS__)
#define trm_warn(...) trm_diag(TRM_DIAG_WARN, __VA_ARGS__)
#define trm_note(format, ...) trm_diag(TRM_DIAG_WARN, TRM_NOTE_PREFIX format __VA_OPT__(, ) __VA_ARGS__)
#define trm_info(...) trm_diag(TRM_DIAG_INFO, __VA_ARGS__)
#define trm_debug(...) trm_diag(TRM_DIAG_DEBUG, __VA_ARGS__)

#endif
