#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/rdma.h"

#include <glob.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#define DEVICES "/sys/class/infiniband"

static bool begins_with(const char *port, const char *attribute, const char *text)
{
    char path[PATH_MAX], line[64];
    snprintf(path, sizeof path, "%s/%s", port, attribute);
    FILE *file = fopen(path, "re");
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
    snprintf(pattern, sizeof pattern, "%s/ports/*", device);
    if (glob(pattern, 0, NULL, &ports) != 0)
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
