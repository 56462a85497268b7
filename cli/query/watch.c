#include "config.h" /* system extensions, before any header of the system */

#include "cli/query/watch.h"

#include "cli/query/queue_status.h"
#include "jobs/model/exit_code.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "inspect/findings/findings.h"
#include "inspect/status/job_status.h"
#include "rank/progress.h"
#include "runtime/os/terminal.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LOOK_MS 1000 /* the job updates its record at the same rate */
/* Limit on consecutive failed reads: on a file server, a file may vanish briefly while it is replaced. */
#define MISSES_MAX 5u
#define EXPLAIN_SHARE 50u /* reading events takes at most 1/N of the time */
#define FINDINGS_SHOWN 2u

#define INDENT 12u /* for continuation lines, as in the status output */

/* Switches to the alternate screen, hides the cursor and turns off line wrapping. */
#define SCREEN_BEGIN "\033[?1049h\033[?25l\033[?7l"
#define SCREEN_END "\033[?7h\033[?25h\033[?1049l"
#define SCREEN_TOP "\033[H"
#define REST_OF_LINE_CLEAR "\033[K"
#define REST_CLEAR "\033[J"

/* ---- The screen ------------------------------------------------------------------------------------- */

/* Async-signal-safe. */
static void put(const char *text, size_t len)
{
    while (len) {
        ssize_t wrote = write(STDOUT_FILENO, text, len);
        if (wrote < 0 && errno != EINTR)
            return;
        text += wrote > 0 ? wrote : 0;
        len -= wrote > 0 ? (size_t)wrote : 0;
    }
}

/* Restores the terminal before a signal terminates or suspends the command. */
static void on_signal(int number)
{
    int before = errno;
    put(SCREEN_END, sizeof SCREEN_END - 1);
    if (number == SIGTSTP) {
        raise(SIGSTOP);
        put(SCREEN_BEGIN, sizeof SCREEN_BEGIN - 1);
    } else {
        signal(number, SIG_DFL);
        raise(number);
    }
    errno = before;
}

/* Only interrupts the wait for the next refresh. */
static void on_resize(int number)
{
    (void)number;
}

static void begin_screen(void)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP};
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        sigaction(numbers[i], &(struct sigaction){.sa_handler = on_signal}, NULL);
    sigaction(SIGWINCH, &(struct sigaction){.sa_handler = on_resize}, NULL);
    put(SCREEN_BEGIN, sizeof SCREEN_BEGIN - 1);
}

/* Wraps a long line. Returns the number of rows used. */
static unsigned draw_line(FILE *out, const char *line, const trm_terminal_size *size, unsigned row)
{
    unsigned begun = row;
    for (unsigned indent = 0; row<size->rows; indent = size->columns> 4 * INDENT ? INDENT : 0) {
        size_t len = trm_terminal_fit(line, size->columns - indent);
        /* Clear first: clearing after a full-width line would erase its last character. */
        fprintf(out, "%s" REST_OF_LINE_CLEAR "%*s%.*s", row++ ? "\r\n" : "", indent, "", (int)len, line);
        line += len;
        if (!*line || *line == '\n')
            break;
        line += strspn(line, ",: ");
    }
    return row - begun;
}

/* Draws as much of the text as fits. */
static void draw(const char *text)
{
    trm_terminal_size size;
    char *frame = NULL;
    size_t len = 0;
    FILE *out = trm_terminal_look(STDOUT_FILENO, &size) ? open_memstream(&frame, &len) : NULL;
    if (!out)
        return;
    fputs(SCREEN_TOP, out);
    unsigned row = 0;
    while (*text && row < size.rows) {
        row += draw_line(out, text, &size, row);
        text += strcspn(text, "\n");
        text += *text != 0;
    }
    if (row < size.rows)
        fputs("\r\n" REST_CLEAR, out);
    fclose(out);
    put(frame, len);
    free(frame);
}

/* ---- The job ---------------------------------------------------------------------------------------- */

/* Prints the top findings of `trireme explain`. */
static void print_findings(const trm_standing *at, FILE *out)
{
    static trm_history history;
    static trm_findings findings;
    static uint64_t due_ns;
    trm_terminal_size size;
    trm_err err;
    uint64_t begun_ns = trm_clock_now_ns();
    if (begun_ns >= due_ns && trm_history_read(&history, at->look.state_dir, &err) == TRM_OK) {
        trm_findings_make(&findings, &history, at->now_ms, &err);
        trm_history_close(&history);
        due_ns = begun_ns + (trm_clock_now_ns() - begun_ns) * EXPLAIN_SHARE;
    }
    for (uint32_t i = 0; i < findings.count && i < FINDINGS_SHOWN && trm_terminal_look(STDOUT_FILENO, &size);
         i++)
        trm_terminal_wrap(out, "  - ", findings.at[i].what, size.columns);
}

static void show(const trm_standing *at, trm_progress_view *view, char line[TRM_PROGRESS_TEXT_BYTES])
{
    char *text = NULL;
    size_t len;
    trm_progress progress;
    uint64_t now_ns = trm_clock_now_ns();
    trm_standing_progress(at, &progress);
    trm_progress_format(view, &progress, now_ns, line);
    FILE *out = open_memstream(&text, &len);
    if (!out)
        return;
    trm_standing_print(at, line, print_findings, out);
    fclose(out);
    draw(text);
    free(text);
}

/* Without a terminal: prints a line when the phase changes, and occasionally when there is progress. */
static void tell(const trm_standing *at, trm_progress_view *view, char before[TRM_PROGRESS_TEXT_BYTES])
{
    char line[TRM_PROGRESS_TEXT_BYTES];
    trm_progress progress;
    uint64_t now_ns = trm_clock_now_ns(), wake_ns = UINT64_MAX;
    trm_standing_progress(at, &progress);
    if (!at->record || !trm_progress_is_due(view, progress.phase, now_ns, &wake_ns))
        return;
    trm_progress_format(view, &progress, now_ns, line);
    if (strcmp(line, before) == 0)
        return;
    printf("%s\n", line);
    fflush(stdout);
    memcpy(before, line, sizeof line);
    view->next_ns = now_ns + TRM_PROGRESS_PLAIN_MS * TRM_NS_PER_MS;
}

/* Whether to poll again. A failed read is final if no job has been seen yet. */
static bool goes_on(trm_status status, const trm_standing *at, unsigned *misses, bool *was_joined)
{
    if (status != TRM_OK)
        return ++*misses < MISSES_MAX;
    *misses = 0;
    /* An allocation leaves a farm for a moment before it becomes the output writer. */
    bool may_return = *was_joined && !at->look.done;
    *was_joined = json_array_size(json_object_get(at->record, "joined")) > 0;
    return may_return || trm_standing_runs(at);
}

int trm_watch(const char *dir)
{
    static trm_standing at;
    trm_progress_view view = {0};
    trm_err err = {0};
    char line[TRM_PROGRESS_TEXT_BYTES] = "";
    bool draws = trm_terminal_look(STDOUT_FILENO, NULL), drawn = false, was_joined = false;
    unsigned misses = MISSES_MAX;
    trm_status status = trm_standing_read(&at, dir, &err);
    while (goes_on(status, &at, &misses, &was_joined)) {
        if (draws && !drawn)
            begin_screen();
        drawn = draws;
        if (status == TRM_OK) {
            (draws ? show : tell)(&at, &view, line);
            trm_standing_close(&at);
        }
        poll(NULL, 0, LOOK_MS);
        status = trm_standing_read(&at, dir, &err);
    }
    if (drawn)
        put(SCREEN_END, sizeof SCREEN_END - 1);
    if (status != TRM_OK) {
        trm_error("%s", err.text);
        return TRM_EXIT_REFUSED;
    }
    trm_standing_print(&at, NULL, NULL, stdout);
    int code = trm_standing_exit_status(&at);
    trm_standing_close(&at);
    return code;
}

/* ---- A queue ---- */

/* Without a terminal: prints the first line occasionally, if it has changed. */
static void tell_queue(char *text, char before[TRM_QUEUE_TOTALS_TEXT_BYTES], uint64_t *due_ns)
{
    text[strcspn(text, "\n")] = 0;
    if (trm_clock_now_ns() < *due_ns || strcmp(text, before) == 0)
        return;
    puts(text);
    fflush(stdout);
    snprintf(before, TRM_QUEUE_TOTALS_TEXT_BYTES, "%s", text);
    *due_ns = trm_clock_now_ns() + TRM_PROGRESS_PLAIN_MS * TRM_NS_PER_MS;
}

int trm_watch_queue(const char *dir)
{
    trm_queue_totals totals;
    trm_err err = {0};
    trm_status status;
    char *text, line[TRM_QUEUE_TOTALS_TEXT_BYTES] = "";
    uint64_t due_ns = 0;
    bool draws = trm_terminal_look(STDOUT_FILENO, NULL);
    if (draws)
        begin_screen();
    while ((status = trm_queue_status_read(&text, &totals, dir, false, &err)) == TRM_OK &&
           totals.unfinished) {
        if (draws)
            draw(text);
        else
            tell_queue(text, line, &due_ns);
        free(text);
        poll(NULL, 0, LOOK_MS);
    }
    if (draws)
        put(SCREEN_END, sizeof SCREEN_END - 1);
    if (status != TRM_OK) {
        trm_error("%s", err.text);
        return TRM_EXIT_REFUSED;
    }
    fputs(text, stdout);
    free(text);
    return totals.exit_status;
}
