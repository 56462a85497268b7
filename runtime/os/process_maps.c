/* See process_maps.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/process_maps.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define REMOVED " (deleted)"

static bool parse(trm_mapping *out, const char *line)
{
    char access[5];
    const char *path = strchr(line, '/');
    const char *const format = "%" SCNxPTR "-%" SCNxPTR " %4s %*s %*s %" SCNu64;
    /* NOLINTNEXTLINE(cert-err34-c,bugprone-unchecked-string-*): Linux has written these numbers */
    if (!path || sscanf(line, format, &out->begin, &out->end, access, &out->inode) != 4)
        return false;
    size_t len = strcspn(path, "\n"), mark = strlen(REMOVED);
    out->is_code = access[2] == 'x';
    out->is_removed = len > mark && memcmp(path + len - mark, REMOVED, mark) == 0;
    snprintf(out->path, sizeof out->path, "%.*s", (int)(out->is_removed ? len - mark : len), path);
    return true;
}

bool trm_mapping_find(trm_mapping *out, pid_t pid, trm_mapping_test *test, const void *context)
{
    char line[PATH_MAX + 128] = "/proc/self/maps";
    if (pid)
        snprintf(line, sizeof line, "/proc/%d/maps", pid);
    FILE *maps = fopen(line, "re");
    if (!maps)
        return false;
    bool is_found = false;
    while (!is_found && fgets(line, sizeof line, maps))
        is_found = parse(out, line) && test(out, context);
    fclose(maps);
    return is_found;
}

static bool has_address(const trm_mapping *file, const void *address)
{
    return file->begin <= (uintptr_t)address && (uintptr_t)address < file->end;
}

bool trm_mapping_at(trm_mapping *out, const void *address)
{
    return trm_mapping_find(out, 0, has_address, address);
}
