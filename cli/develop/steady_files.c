/* See steady_files.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/develop/steady_files.h"

#include "runtime/base/diag.h"
#include "runtime/os/fs.h"

#include <stdlib.h>

/* Returns the text, from malloc, or NULL. */
static char *read_list(const char *dir)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint8_t *text = NULL;
    size_t len;
    trm_fs_read_whole(trm_fs_posix(), trm_fs_path(path, "%s/files", dir), SIZE_MAX / 2, &text, &len, NULL);
    return (char *)text;
}

/* Lists have the same order, so the search goes on from *at, which it moves behind a match. */
static bool finds_line(const char **at, const char *end, const char *line, size_t len)
{
    const char *found = memmem(*at, (size_t)(end - *at), line, len);
    if (found)
        *at = found + len;
    return found != NULL;
}

static size_t line_len(const char *line)
{
    size_t len = strcspn(line, "\n");
    return len + (line[len] == '\n');
}

#define LINE_NAME(line) (int)strcspn(line, "\t"), line

void trm_steady_files_find(trm_writer *out, const char *const dirs[2])
{
    char *one = read_list(dirs[0]), *other = read_list(dirs[1]);
    const char *unsteady = NULL;
    if (one && other) {
        const char *at = other, *end = other + strlen(other);
        for (const char *line = one; *line; line += line_len(line))
            if (finds_line(&at, end, line, line_len(line)))
                trm_put_bytes(out, line, line_len(line));
            else if (!unsteady)
                unsteady = line;
    }
    if (unsteady)
        trm_warn(
            "%.*s differs between two runs; that is harmless if it holds times or paths, but otherwise seed "
            "random numbers for each record, or give the job .task_records = 1",
            LINE_NAME(unsteady));
    trm_put_u8(out, 0);
    free(one);
    free(other);
}

void trm_steady_files_check(const trm_writer *steady, const char *dir)
{
    char *list = read_list(dir);
    if (!list || !trm_writer_ok(steady)) {
        free(list);
        return;
    }
    const char *at = list, *end = list + strlen(list), *line = (const char *)steady->data;
    while (*line && finds_line(&at, end, line, line_len(line)))
        line += line_len(line);
    if (*line)
        trm_warn("%.*s changes when its task goes on from a saved state: call trm_keep_file before the first "
                 "trm_save, flush the buffers of libraries and C++ streams before each save, and append to "
                 "the file",
                 LINE_NAME(line));
    free(list);
}
