#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/process_stat.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TEXT_BYTES 1024u

/* The fields of /proc/PID/stat, as proc(5) numbers them. */
enum { PARENT = 4, GROUP = 5, TERMINAL = 7, FIRST_TIME = 14, LAST_TIME = 17, START = 22, RESIDENT = 24 };

static void read_text(char text[TEXT_BYTES], pid_t pid, const char *name)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
    text[0] = 0;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    ssize_t len = read(fd, text, TEXT_BYTES - 1);
    close(fd);
    if (len > 0)
        text[len] = 0;
}

static bool read_stat(trm_process_stat *out, pid_t pid, const char *file)
{
    char text[TEXT_BYTES];
    uint64_t field[RESIDENT + 1];
    read_text(text, pid, file);
    char *at = strrchr(text, ')'); /* the name before it may hold anything */
    const char *name = strchr(text, '(');
    if (!name || !at || strlen(at) < strlen(") S"))
        return false;
    *out = (trm_process_stat){.pid = pid, .state = at[2]};
    snprintf(out->name, sizeof out->name, "%.*s", (int)(at - name - 1), name + 1);
    at += strlen(") S");
    for (unsigned i = PARENT; i <= RESIDENT; i++)
        field[i] = strtoull(at, &at, 10);
    for (unsigned i = FIRST_TIME; i <= LAST_TIME; i++)
        out->cpu_ticks += field[i];
    out->own_ticks = field[FIRST_TIME] + field[FIRST_TIME + 1];
    out->has_terminal = field[TERMINAL];
    out->parent = (pid_t)field[PARENT];
    out->group = (pid_t)field[GROUP];
    out->began_ticks = field[START];
    out->resident_kib = field[RESIDENT] * ((uint64_t)getpagesize() >> 10);
    return true;
}

bool trm_process_stat_read(trm_process_stat *out, pid_t pid)
{
    return read_stat(out, pid, "stat");
}

bool trm_thread_stat_read(trm_process_stat *out, pid_t thread)
{
    char file[32];
    snprintf(file, sizeof file, "task/%d/stat", (int)thread);
    return read_stat(out, getpid(), file);
}

char trm_process_state(pid_t pid)
{
    trm_process_stat one = {0};
    trm_process_stat_read(&one, pid);
    return one.state;
}

bool trm_process_traces_itself(pid_t pid)
{
    char text[TEXT_BYTES];
    read_text(text, pid, "status");
    const char *line = strstr(text, "\nTracerPid:");
    if (!line)
        return false;
    trm_process_stat tracer = {0};
    trm_process_stat_read(&tracer, (pid_t)strtol(line + strlen("\nTracerPid:"), NULL, 10));
    return tracer.parent == pid;
}

uint64_t trm_process_proportional_kib(pid_t pid)
{
    char text[TEXT_BYTES];
    read_text(text, pid, "smaps_rollup");
    const char *line = strstr(text, "\nPss:");
    if (line)
        return strtoull(line + strlen("\nPss:"), NULL, 10);
    trm_process_stat one = {0};
    trm_process_stat_read(&one, pid);
    return one.resident_kib;
}
