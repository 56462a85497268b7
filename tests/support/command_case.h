/* For tests that call a command in their own process: an empty working directory and environment, captured
 * output, and the real file system with one call that fails. Teardown checks for leaked descriptors. */
#ifndef TRM_TESTS_SUPPORT_COMMAND_CASE_H
#define TRM_TESTS_SUPPORT_COMMAND_CASE_H

#include "jobs/model/exit_code.h"
#include "runtime/base/diag.h"
#include "tests/support/temp_tree.h"
#include "cli/args/options.h"

#include <dirent.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stddef.h>
#include <sys/mman.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])
#define APPEND(text, ...) snprintf((text) + strlen(text), sizeof(text) - strlen(text), __VA_ARGS__)
#define assert_has(text, part)                                                                               \
    do {                                                                                                     \
        if (!strstr(text, part))                                                                             \
            fail_msg("'%s' is not in '%s'", part, text);                                                     \
    } while (0)

static struct {
    temp_tree tree;
    char path[TRM_FS_PATH_BYTES_MAX]; /* the working directory, without links */
    unsigned descriptors;
    int saved[3]; /* the standard descriptors while they are replaced; 0: it is not */
    int argc;
    char *argv[128], words[8192];
    char said[16384]; /* on standard error */
    const trm_fs_ops *real;
    unsigned fail_in; /* file calls until the one that fails; 0: none will */
    char syncs[256];  /* the calls that decide what a power loss leaves */
} here;

static inline unsigned count_descriptors(void)
{
    unsigned count = 0;
    for (int fd = 0; fd < 128; fd++)
        count += fcntl(fd, F_GETFD) >= 0;
    return count;
}

/* Sets argc and argv. Leading words NAME=VALUE go to the environment, as in a shell. */
static inline void split(const char *name, const char *line)
{
    snprintf(here.words, sizeof here.words, "%s %s", name, line);
    here.argc = 0;
    for (char *word = strtok(here.words, " "); word; word = strtok(NULL, " ")) {
        char *value = strchr(word, '=');
        if (here.argc == 1 && value && *word >= 'A' && *word <= 'Z') {
            *value = 0;
            setenv(word, value + 1, 1);
        } else {
            here.argv[here.argc++] = word;
        }
    }
    here.argv[here.argc] = NULL;
}

static inline void read_options(trm_options *out, const char *line)
{
    trm_err err;
    split("run", line);
    if (trm_options_read(out, here.argc, here.argv, false, &err) != TRM_OK)
        fail_msg("%s: %s", line, err.text);
}

/* Takes over `with`; -1 closes the descriptor. */
static inline void replace_fd(int fd, int with)
{
    fflush(NULL);
    if (!here.saved[fd])
        here.saved[fd] = fcntl(fd, F_DUPFD_CLOEXEC, 64);
    if (dup2(with, fd) < 0)
        close(fd);
    close(with);
}

static inline int fd_with(const void *bytes, size_t len)
{
    int fd = memfd_create("test", 0);
    assert_int_equal(pwrite(fd, bytes, len, 0), len);
    return fd;
}

static inline void capture(void)
{
    replace_fd(STDERR_FILENO, fd_with("", 0));
}

static inline void restore_fds(void)
{
    fflush(NULL);
    ssize_t len = here.saved[STDERR_FILENO] ? pread(STDERR_FILENO, here.said, sizeof here.said - 1, 0) : 0;
    here.said[len > 0 ? len : 0] = 0;
    for (int fd = 0; fd < 3; fd++) {
        if (here.saved[fd] > 0 && dup2(here.saved[fd], fd) >= 0)
            close(here.saved[fd]);
        here.saved[fd] = 0;
    }
}

/* ---- Files ---- */

/* Also creates its directories. */
static inline void put_file(const char *name, const char *text)
{
    char dir[256];
    for (const char *at = name; (at = strchr(at, '/')); at++) {
        snprintf(dir, sizeof dir, "%.*s", (int)(at - name), name);
        mkdir(dir, 0700);
    }
    temp_tree_text(&here.tree, name, text);
}

static inline const char *text_of(const char *name)
{
    static char text[8192];
    int fd = open(name, O_RDONLY);
    ssize_t len = read(fd, text, sizeof text - 1);
    close(fd);
    text[len > 0 ? len : 0] = 0;
    return fd < 0 ? "(missing)" : text;
}

static inline const char *names_in(const char *dir)
{
    static char text[4096];
    struct dirent **names = NULL;
    int count = scandir(dir, &names, NULL, alphasort);
    text[0] = 0;
    for (int i = 0; i < count; free(names[i++]))
        if (strcmp(names[i]->d_name, ".") && strcmp(names[i]->d_name, ".."))
            APPEND(text, "%s%s", text[0] ? " " : "", names[i]->d_name);
    free(names);
    return count < 0 ? "(missing)" : text;
}

static inline trm_status file_call(const char *name, trm_err *err)
{
    if (here.fail_in && --here.fail_in == 0)
        return trm_err_set(err, TRM_EIO, "injected failure of %s", name);
    if (strstr(name, "sync") || !strcmp(name, "rename") || !strcmp(name, "remove_tree"))
        APPEND(here.syncs, "%s ", name);
    return TRM_OK;
}

#define FAILING(name, parameters, ...)                                                                       \
    static inline trm_status failing_##name parameters                                                       \
    {                                                                                                        \
        return file_call(#name, err) == TRM_OK ? here.real->name(__VA_ARGS__, err) : TRM_EIO;                \
    }
FAILING(open, (trm_fs * fs, const char *path, int flags, trm_file **out, trm_err *err), fs, path, flags, out)
FAILING(read_at, (trm_file * file, uint64_t at, void *out, size_t len, size_t *got, trm_err *err), file, at,
        out, len, got)
FAILING(write_at, (trm_file * file, uint64_t at, const void *in, size_t len, trm_err *err), file, at, in, len)
FAILING(rename, (trm_fs * fs, const char *from, const char *to, trm_err *err), fs, from, to)
FAILING(remove, (trm_fs * fs, const char *path, trm_err *err), fs, path)
FAILING(remove_tree, (trm_fs * fs, const char *path, trm_err *err), fs, path)
FAILING(list, (trm_fs * fs, const char *path, trm_fs_list_cb each, void *with, trm_err *err), fs, path, each,
        with)

/* Syncs are only recorded, because real ones are slow. */
static inline trm_status failing_sync(trm_file *file, trm_err *err)
{
    return file_call("sync", err);
}

static inline trm_status failing_sync_dir(trm_fs *fs, const char *path, trm_err *err)
{
    return file_call("sync_dir", err);
}

/* ---- Setup and teardown ---- */

static inline bool is_any(const char *name)
{
    return true;
}

/* Between the cases of a table. */
static inline void start_afresh(void)
{
    here.fail_in = 0;
    assert_int_equal(trm_fs_remove_some(trm_fs_posix(), here.path, is_any, NULL), TRM_OK);
    here.syncs[0] = 0;
    clearenv();
    setenv("TMPDIR", here.path, 1);
    trm_diag_configure(TRM_DIAG_INFO, -1);
}

static inline int command_setup(void **state)
{
    static trm_fs_ops ops;
    if (!here.real) { /* the tree is removed at exit */
        temp_tree_init(&here.tree);
        assert_true(chdir(here.tree.path) == 0 && getcwd(here.path, sizeof here.path));
        here.real = trm_fs_posix()->ops;
    }
    ops = *here.real;
    ops.open = failing_open;
    ops.read_at = failing_read_at;
    ops.write_at = failing_write_at;
    ops.sync = failing_sync;
    ops.sync_dir = failing_sync_dir;
    ops.rename = failing_rename;
    ops.remove = failing_remove;
    ops.remove_tree = failing_remove_tree;
    ops.list = failing_list;
    trm_fs_posix()->ops = &ops;
    start_afresh();
    here.descriptors = count_descriptors();
    return 0;
}

static inline int command_teardown(void **state)
{
    restore_fds();
    here.fail_in = 0;
    assert_int_equal(count_descriptors(), here.descriptors);
    return 0;
}

#define command_test(test) cmocka_unit_test_setup_teardown(test, command_setup, command_teardown)

#endif
