/* See ucx_settings.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/ucx_settings.h"

#include "runtime/host/rdma.h"
#include "runtime/os/fs.h"

#include <dlfcn.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define VALUE_BYTES 256u
#define BLANKS " \t\r\n"
#define A_YEAR "525600m" /* UCX counts it in cycles of the processor, which must fit into 64 bits */
#define SECONDS_PER_DAY 86400

enum { TRANSPORTS, DEVICES, TIMEOUT, THRESHOLD, SETTINGS };
static const char *const names[SETTINGS] = {"UCX_TLS", "UCX_NET_DEVICES", "UCX_UD_TIMEOUT",
                                            "UCX_RNDV_THRESH"};

typedef struct setting {
    char value[VALUE_BYTES]; /* "": not given */
    char file[PATH_MAX];     /* "": it is from the environment */
} setting;

/* ---- What is given ---- */

static void read_line(setting given[SETTINGS], const char *path, char *line)
{
    char *rest;
    const char *name = strtok_r(line, BLANKS "=", &rest);
    if (!name)
        return;
    const char *value = strtok_r(NULL, BLANKS "=", &rest);
    for (unsigned i = 0; value && i < SETTINGS; i++) {
        if (strcmp(name, names[i]) != 0)
            continue;
        snprintf(given[i].value, sizeof given[i].value, "%s", value);
        snprintf(given[i].file, sizeof given[i].file, "%s", path);
    }
}

static void read_file(setting given[SETTINGS], const char *dir, const char *below)
{
    char path[PATH_MAX], line[2 * VALUE_BYTES];
    if (!dir)
        return;
    FILE *file = fopen(trm_fs_path(path, "%s%s/ucx.conf", dir, below), "re");
    if (!file)
        return;
    while (fgets(line, sizeof line, file))
        read_line(given, path, line);
    fclose(file);
}

/* Open MPI 4 loads UCX only in MPI_Init, but a site's module puts it on the library path. */
static const char *find_library_dir(char out[PATH_MAX])
{
    Dl_info loaded;
    void *symbol = dlsym(RTLD_DEFAULT, "ucs_status_string");
    if (symbol && dladdr(symbol, &loaded)) {
        snprintf(out, PATH_MAX, "%s", loaded.dli_fname);
        return dirname(out);
    }
    for (const char *at = getenv("LD_LIBRARY_PATH"); at && *at; at += *at == ':') {
        int len = (int)strcspn(at, ":");
        if (access(trm_fs_path(out, "%.*s/libucs.so.0", len, at), F_OK) == 0)
            return dirname(out);
        at += len;
    }
    return NULL;
}

/* In the order of UCX's ucs_config_parse_config_files: the last one wins. */
static void read_given(setting given[SETTINGS])
{
    char path[PATH_MAX];
    const char *library_dir = find_library_dir(path);
    read_file(given, "/etc/ucx", "");
    read_file(given, library_dir, "/../etc");
    read_file(given, library_dir, "/../etc/ucx");
    read_file(given, getenv("HOME"), "");
    read_file(given, getenv("UCX_CONFIG_DIR"), "");
    read_file(given, ".", "");
    for (unsigned i = 0; i < SETTINGS; i++) {
        const char *value = getenv(names[i]);
        if (!value)
            continue;
        snprintf(given[i].value, sizeof given[i].value, "%s", value);
        given[i].file[0] = 0;
    }
}

/* ---- What it means ---- */

/* `family` is "rc", "dc" or "ud", with which the names of all its transports begin. */
static bool allows(const char *transports, const char *family)
{
    bool is_listed = false;
    for (const char *at = transports; *(at += strspn(at, "^,\\")); at += strcspn(at, ","))
        is_listed |= strncmp(at, family, 2) == 0 || strncmp(at, "ib", 2) == 0 || strncmp(at, "all", 3) == 0;
    return is_listed != (transports[0] == '^');
}

static bool outlasts_a_job(const char *timeout)
{
    char *unit;
    double number = strtod(timeout, &unit);
    if (strcmp(unit, "m") == 0)
        return number * 60 >= SECONDS_PER_DAY;
    return (!unit[0] || unit[0] == 's') && number >= SECONDS_PER_DAY;
}

typedef enum device_list {
    ANY_DEVICE,
    ALL_BUT,   /* "^mlx5_0:1" */
    PORTS,     /* "mlx5_0:1" */
    INTERFACES /* "eth0", which means TCP */
} device_list;

/* From UCX 1.21 on, a device's name alone stands for its port. */
static bool has_port_of(const char *devices, const char *device, size_t len)
{
    for (const char *at = devices; *(at += strspn(at, "^,")); at += strcspn(at, ","))
        if (strcspn(at, ":,") == len && strncmp(at, device, len) == 0)
            return true;
    return false;
}

static device_list kind_of(const char *devices, const char *active)
{
    if (!devices[0] || strcmp(devices, "all") == 0)
        return ANY_DEVICE;
    if (devices[0] == '^')
        return ALL_BUT;
    for (const char *at = active; *(at += strspn(at, ",")); at += strcspn(at, ","))
        if (has_port_of(devices, at, strcspn(at, ",")))
            return PORTS;
    return strchr(devices, ':') ? PORTS : INTERFACES;
}

bool trm_ucx_allowed_devices(char *out, size_t out_bytes)
{
    char active[VALUE_BYTES], *rest;
    setting given[SETTINGS] = {0};
    read_given(given);
    const char *devices = given[DEVICES].value;
    trm_rdma_list_active(active, sizeof active, "");
    device_list kind = kind_of(devices, active);
    bool lists_allowed = kind == PORTS || kind == INTERFACES;
    out[0] = 0;
    for (char *name = strtok_r(active, ",", &rest); name; name = strtok_r(NULL, ",", &rest)) {
        size_t len = strlen(out);
        if (has_port_of(devices, name, strlen(name)) == lists_allowed)
            snprintf(out + len, out_bytes - len, "%s%s", len ? "," : "", name);
    }
    return kind != ANY_DEVICE;
}

static void describe(const setting given[SETTINGS], unsigned which, char *out, size_t out_bytes)
{
    const setting *one = &given[which];
    if (one->file[0])
        snprintf(out, out_bytes, "%s=%s in %s", names[which], one->value, one->file);
    else
        snprintf(out, out_bytes, "%s=%s", names[which], one->value);
}

/* ---- Choosing ---- */

/* TCP reaches hosts without a device, but UCX warns of a transport whose devices are all left out. Shared
 * memory is left out: a writer that dies can block its queue. */
static void choose_transports(trm_own_settings *own, const setting given[SETTINGS], bool has_only_ports)
{
    trm_own_settings_replace(own, names[TRANSPORTS], has_only_ports ? "ud,self" : "ud,tcp,self");
    if (!given[THRESHOLD].value[0])
        trm_own_settings_replace(own, names[THRESHOLD], "inf");
    if (has_only_ports)
        return;
    /* Beside datagrams, UCX would open TCP for large data, and a dead peer's reset would fail both. */
    trm_own_settings_add(own, "UCX_MAX_RNDV_RAILS", "0");
    trm_own_settings_add(own, "UCX_MAX_RMA_RAILS", "0");
    /* An older UCX knows only the first. One that is loaded already would warn of this variable itself. */
    if (!dlsym(RTLD_DEFAULT, "ucs_status_string"))
        setenv("UCX_WARN_UNUSED_ENV_VARS", "n", 0);
}

void trm_ucx_settings_apply(trm_own_settings *own, char *obstacle, size_t obstacle_bytes)
{
    char active[VALUE_BYTES];
    setting given[SETTINGS] = {0};
    obstacle[0] = 0;
    trm_rdma_list_active(active, sizeof active, "");
    if (!active[0])
        return;
    read_given(given);
    const char *transports = given[TRANSPORTS].value;
    device_list devices = kind_of(given[DEVICES].value, active);
    if (devices == INTERFACES)
        return;
    bool connects = allows(transports, "rc") || allows(transports, "dc");
    if (connects) {
        describe(given, TRANSPORTS, obstacle, obstacle_bytes);
        return;
    }
    if (!transports[0])
        choose_transports(own, given, devices == PORTS);
    else if (!allows(transports, "ud"))
        return;
    if (!given[TIMEOUT].value[0])
        trm_own_settings_replace(own, names[TIMEOUT], A_YEAR);
    else if (!outlasts_a_job(given[TIMEOUT].value))
        describe(given, TIMEOUT, obstacle, obstacle_bytes);
}

void trm_ucx_settings_avoid_cma(trm_own_settings *own)
{
    setting given[SETTINGS] = {0};
    read_given(given);
    if (!given[TRANSPORTS].value[0])
        trm_own_settings_replace(own, names[TRANSPORTS], "^cma");
}
