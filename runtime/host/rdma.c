#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/rdma.h"

#include "runtime/os/fs.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define DEVICES "/sys/class/infiniband"

static bool begins_with(const char *port, const char *attribute, const char *text)
{
    char path[PATH_MAX], line[64];
    FILE *file = fopen(trm_fs_path(path, "%s/%s", port, attribute), "re");
    if (!file)
        return !text[0];
    bool begins = fgets(line, sizeof line, file) && strncmp(line, text, strlen(text)) == 0;
    fclose(file);
    return begins;
}

static bool has_active_port(const char *device, const char *link_layer)
{
    char pattern[PATH_MAX];
    glob_t ports;
    bool found = false;
    if (glob(trm_fs_path(pattern, "%s/ports/*", device), 0, NULL, &ports) != 0)
        return false;
    for (size_t i = 0; i < ports.gl_pathc && !found; i++)
        found = begins_with(ports.gl_pathv[i], "state", "4: ACTIVE") &&
                begins_with(ports.gl_pathv[i], "link_layer", link_layer);
    globfree(&ports);
    return found;
}

void trm_rdma_list_active(char *out, size_t out_bytes, const char *link_layer)
{
    glob_t devices;
    size_t len = 0;
    out[0] = 0;
    if (glob(DEVICES "/*", 0, NULL, &devices) != 0)
        return;
    for (size_t i = 0; i < devices.gl_pathc; i++) {
        const char *name = strrchr(devices.gl_pathv[i], '/') + 1;
        if (len + strlen(name) + sizeof "," <= out_bytes && has_active_port(devices.gl_pathv[i], link_layer))
            len += (size_t)snprintf(out + len, out_bytes - len, "%s%s", len ? "," : "", name);
    }
    globfree(&devices);
}

void trm_fast_devices_list(char *out, size_t out_bytes)
{
    glob_t devices;
    trm_rdma_list_active(out, out_bytes, "");
    if (out[0] || glob("/sys/class/cxi/*", 0, NULL, &devices) != 0)
        return;
    snprintf(out, out_bytes, "%s", strrchr(devices.gl_pathv[0], '/') + 1);
    globfree(&devices);
}

bool trm_fast_devices_exist(void)
{
    char names[NAME_MAX + 2];
    trm_fast_devices_list(names, sizeof names);
    return names[0];
}

static bool leads_to_fast_device(const char *link)
{
    static const char *const prefixes[] = {"/dev/infiniband/uverbs", "/dev/hfi1", "/dev/cxi"};
    char target[64] = "";
    if (readlink(link, target, sizeof target - 1) < 0)
        return false;
    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
        if (strncmp(target, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    return false;
}

bool trm_fast_devices_are_open(void)
{
    glob_t links;
    bool found = false;
    if (glob("/proc/self/fd/*", GLOB_NOSORT, NULL, &links) != 0)
        return false;
    for (size_t i = 0; i < links.gl_pathc && !found; i++)
        found = leads_to_fast_device(links.gl_pathv[i]);
    globfree(&links);
    return found;
}
