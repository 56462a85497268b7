/* Runs a test in an empty working directory, and checks that it leaves no descriptor open. */
#ifndef TRM_TESTS_SUPPORT_OWN_DIR_H
#define TRM_TESTS_SUPPORT_OWN_DIR_H

#include "tests/support/temp_tree.h"

#include <dirent.h>

#define OK(call) assert_int_equal(call, TRM_OK)

static temp_tree own_dir;
static int descriptors_before;

static inline int names_in(const char *path)
{
    int count = -2; /* "." and ".." */
    DIR *dir = opendir(path);
    assert(dir);
    while (readdir(dir))
        count++;
    closedir(dir);
    return count;
}

static inline bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

static inline int own_dir_enter(void)
{
    descriptors_before = names_in("/proc/self/fd");
    temp_tree_init(&own_dir);
    return chdir(own_dir.path);
}

static inline int own_dir_leave(void)
{
    int left = names_in("/proc/self/fd") - descriptors_before;
    temp_tree_close(&own_dir);
    if (left)
        fprintf(stderr, "%d descriptors were left open\n", left);
    return chdir("/") || left;
}

#endif
