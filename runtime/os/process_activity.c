/* See process_activity.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/process_activity.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES 64u
#define IO_TEXT_BYTES 512u

static uint64_t number_after(const char *text, const char *label)
{
    const char *at = strstr(text, label);
    return at ? strtoull(at + strlen(label), NULL, 10) : 0;
}

static trm_process_writes read_writes(const char *path)
{
    char text[IO_TEXT_BYTES] = "";
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return (trm_process_writes){0};
    if (read(fd, text, sizeof text - 1) < 0)
        text[0] = 0;
    close(fd);
    return (trm_process_writes){.passed_bytes = number_after(text, "\nwchar:"),
                                .dirtied_bytes = number_after(text, "\nwrite_bytes:")};
}

trm_process_writes trm_process_writes_read(pid_t pid)
{
    char path[PATH_BYTES];
    snprintf(path, sizeof path, "/proc/%d/io", (int)pid);
    return read_writes(path);
}

trm_process_writes trm_process_writes_of_main_thread(pid_t pid)
{
    char path[PATH_BYTES];
    snprintf(path, sizeof path, "/proc/%d/task/%d/io", (int)pid, (int)pid);
    return read_writes(path);
}

/* The link's own mode is that of the descriptor. */
static bool is_for_writing(int dir_fd, const char *link)
{
    struct stat about;
    return fstatat(dir_fd, link, &about, AT_SYMLINK_NOFOLLOW) == 0 && (about.st_mode & S_IWUSR);
}

bool trm_process_writes_to(pid_t pid, bool (*matches)(const char *path, const void *context),
                           const void *context)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "/proc/%d/fd", (int)pid);
    DIR *links = opendir(path);
    if (!links)
        return false;
    bool is_found = false;
    for (const struct dirent *link; !is_found && (link = readdir(links));) {
        if (link->d_name[0] == '.')
            continue;
        ssize_t len = readlinkat(dirfd(links), link->d_name, path, sizeof path - 1);
        if (len <= 0 || path[0] != '/')
            continue;
        path[len] = 0;
        is_found = matches(path, context) && is_for_writing(dirfd(links), link->d_name);
    }
    closedir(links);
    return is_found;
}
