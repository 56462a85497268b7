#define _GNU_SOURCE
#include "stream_headers.h"

#include "header_echo.h"

char *columns, *first_columns;
bool awaits_first, repeats_columns;

bool is_surplus_header(trm_task *task, const char *line, const char *reduce, bool per_file)
{
    header_echo echo = echo_of(columns, line);
    bool is_repeated = task->joined && (task->index || repeats_columns);
    if (echo == ECHO_NONE || (!reduce[0] && !is_repeated))
        return false;
    if (!reduce[0] && echo == ECHO_CERTAIN && repeats_columns && !per_file) {
        trm_warning(task, "several processes of --map were given the header, and the copies that those after "
                          "the first wrote were left out [note]");
        return true;
    }
    trm_warning(task,
                "each process of --map is given the header, and the line \"%.80s\" that seems to come from "
                "it would count as data: to leave it out, end the command with `| sed 1d`%s [header-as-data]",
                line, reduce[0] ? "" : ", or use one process with --tasks 1");
    return false;
}

const char *current_header(trm_task *task)
{
    const char *header = trm_header(task, 0);
    bool has_mark = header && strncmp(header, "\xef\xbb\xbf", 3) == 0; /* which is no part of a name */
    return has_mark ? header + 3 : header;
}

bool has_several_names(const char *header)
{
    return header && strpbrk(header, "\t,;") && header[strspn(header, "0123456789.-\t,;\r")];
}
