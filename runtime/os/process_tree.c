#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/process_tree.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PATH_BYTES 80u
#define PIECE_BYTES 2048u

/* Each number in the file ends with a blank. */
static void add_children_of_thread(trm_process_tree *self, long pid, long thread)
{
    char path[PATH_BYTES], piece[PIECE_BYTES];
    snprintf(path, sizeof path, "/proc/%ld/task/%ld/children", pid, thread);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    pid_t child = 0;
    for (ssize_t len; (len = read(fd, piece, sizeof piece)) > 0;)
        for (ssize_t i = 0; i < len && self->count < TRM_PROCESS_LIST_MAX; i++) {
            if (piece[i] != ' ') {
                child = child * 10 + (piece[i] - '0');
                continue;
            }
            self->pid[self->count++] = child;
            child = 0;
        }
    close(fd);
}

/* opendir would allocate. */
static void add_children_of_all_threads(trm_process_tree *self, long pid)
{
    char path[PATH_BYTES], entries[PIECE_BYTES];
    snprintf(path, sizeof path, "/proc/%ld/task", pid);
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return;
    for (long len; (len = syscall(SYS_getdents64, fd, entries, sizeof entries)) > 0;)
        for (long at = 0; at < len;) {
            unsigned short entry_bytes;
            const char *name = entries + at + offsetof(struct dirent64, d_name);
            memcpy(&entry_bytes, entries + at + offsetof(struct dirent64, d_reclen), sizeof entry_bytes);
            if (name[0] != '.')
                add_children_of_thread(self, pid, strtol(name, NULL, 10));
            at += entry_bytes;
        }
    close(fd);
}

void trm_process_tree_begin(trm_process_tree *self, pid_t root)
{
    self->pid[0] = root;
    self->count = 1;
}

void trm_process_tree_add_children(trm_process_tree *self, pid_t parent, bool has_threads)
{
    if (has_threads)
        add_children_of_all_threads(self, parent);
    else
        add_children_of_thread(self, parent, parent);
}

bool trm_process_tree_is_visible(void)
{
    char number[PATH_BYTES] = "";
    return readlink("/proc/self", number, sizeof number - 1) > 0 && strtol(number, NULL, 10) == getpid();
}

void trm_process_tree_list(trm_process_tree *self, pid_t root, int signal)
{
    trm_process_tree_begin(self, root);
    if (!trm_process_tree_is_visible())
        return;
    for (unsigned i = 0; i < self->count; i++) {
        if (i && signal)
            kill(self->pid[i], signal);
        add_children_of_all_threads(self, self->pid[i]);
    }
}
