#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/network_choice.h"

#include "runtime/mpi/transport.h"
#include "runtime/host/rdma.h"
#include "runtime/mpi/ucx_settings.h"

#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define VALUE_BYTES 256u
#define BLANKS " \t\r\n"

static void name_setting(trm_network_choice *self, const char *name, const char *value, const char *file)
{
    size_t len = strlen(self->settings);
    snprintf(self->settings + len, sizeof self->settings - len, "%s%s=%s%s%s", len ? ", " : "", name, value,
             file ? " in " : "", file ? file : "");
}

/* ---- Open MPI ------------------------------------------------------------------------------------------
 * Three frameworks decide: pml is ucx, cm (which uses an mtl) or ob1 (which uses btls). The value of each is
 * a list of the components to use, or after "^" a list of those to leave out. */

enum { PML, BTL, MTL, FRAMEWORKS, UCT_DEVICES = FRAMEWORKS, UCT_TRANSPORTS, PARAMETERS };
static const char *const variables[PARAMETERS] = {"OMPI_MCA_pml", "OMPI_MCA_btl", "OMPI_MCA_mtl",
                                                  "OMPI_MCA_btl_uct_memory_domains",
                                                  "OMPI_MCA_btl_uct_transports"};
#define UCT_DEVICES_DEFAULT "mlx5_0,mlx4_0"
#define PREFIX_BYTES (sizeof "OMPI_MCA_" - 1)

static bool lists(const char *value, const char *component)
{
    for (const char *at = value + (value[0] == '^'); *at; at += *at == ',') {
        size_t len = strcspn(at, ",");
        if (len == strlen(component) && strncmp(at, component, len) == 0)
            return true;
        at += len;
    }
    return false;
}

static bool allows(const char *value, const char *component)
{
    return !value[0] || lists(value, component) != (value[0] == '^');
}

/* Whether a list of btls has TCP and no other network. */
static bool is_only_tcp(const char *btls)
{
    static const char *const local[] = {"self", "vader", "sm", "tcp"};
    if (!btls || btls[0] == '^' || !lists(btls, "tcp"))
        return false;
    size_t others = 1;
    for (const char *at = btls; (at = strchr(at, ',')); at++)
        others++;
    for (size_t i = 0; i < sizeof local / sizeof local[0]; i++)
        others -= lists(btls, local[i]);
    return others == 0;
}

/* The settings of the user and the site. The environment, which includes mpirun's options, wins over the
 * parameter files. */
typedef struct given {
    char value[PARAMETERS][VALUE_BYTES]; /* "": nothing */
    const char *file[PARAMETERS];        /* where it is from, in `files`; NULL: from no file */
    char files[2 * PATH_MAX];
} given;

/* A line is "NAME = VALUE". The last line of a file wins, and the first file. */
static void read_line(given *self, const char *file, char *line)
{
    char *rest;
    const char *name = strchr(line, '=') ? strtok_r(line, BLANKS "=", &rest) : NULL;
    const char *value = name ? strtok_r(NULL, BLANKS "=\"", &rest) : NULL;
    for (unsigned i = 0; name && i < PARAMETERS; i++) {
        if (strcmp(name, variables[i] + PREFIX_BYTES) != 0 || getenv(variables[i]) ||
            (self->file[i] && self->file[i] != file))
            continue;
        snprintf(self->value[i], VALUE_BYTES, "%s", value ? value : "");
        self->file[i] = file;
    }
}

static void read_files(given *self)
{
    char line[1024], *rest;
    trm_transport_mpi_parameter_files(self->files, sizeof self->files);
    for (char *path = strtok_r(self->files, ",", &rest); path; path = strtok_r(NULL, ",", &rest)) {
        FILE *file = fopen(path, "re");
        while (file && fgets(line, sizeof line, file))
            read_line(self, path, line);
        if (file)
            fclose(file);
    }
}

static void read_environment(given *self)
{
    memset(self, 0, sizeof *self);
    for (unsigned i = 0; i < FRAMEWORKS; i++) {
        const char *value = getenv(variables[i]);
        snprintf(self->value[i], VALUE_BYTES, "%s", value ? value : "");
    }
}

/* Returns the variable by which `mpirun --tune` or `-am` names more files, or NULL. */
static const char *tuning_variable(void)
{
    static const char *const names[] = {"OMPI_MCA_mca_base_envar_file_prefix",
                                        "OMPI_MCA_mca_base_param_file_prefix"};
    return getenv(names[0]) ? names[0] : getenv(names[1]) ? names[1] : NULL;
}

/* To leave out components that TCP does not need is not yet a choice of a network. */
static bool is_choice(const given *self, unsigned framework)
{
    const char *value = self->value[framework];
    return (value[0] && value[0] != '^') || (framework == PML && !allows(value, "ob1")) ||
           (framework == BTL && !allows(value, "tcp"));
}

static bool has_chosen(const given *self)
{
    return is_choice(self, PML) || is_choice(self, BTL) || is_choice(self, MTL);
}

/* Open MPI 5 takes "vader" for its "sm". MPI does not start without "self". */
static void use_tcp(const given *self)
{
    const char *btls = self->value[BTL];
    bool names_sm = lists(btls, "vader") || lists(btls, "sm");
    bool shares = is_only_tcp(btls) ? names_sm : btls[0] != '^' || !names_sm;
    setenv(variables[PML], "ob1", 1);
    setenv(variables[BTL], shares ? "self,vader,tcp" : "self,tcp", 1);
}

/* Open MPI 5's fault tolerance crashes in MPI_Testsome with any pml but ob1. It also replaces the values of
 * the files by its own, so they are copied to the environment. */
static void follow(trm_network_choice *out, const given *self, const trm_mpi_version *mpi)
{
    const char *tuning = tuning_variable();
    for (unsigned i = 0; i < FRAMEWORKS; i++) {
        if (!tuning && self->value[i][0])
            setenv(variables[i], self->value[i], 0);
        if (is_choice(self, i))
            name_setting(out, variables[i] + (self->file[i] ? PREFIX_BYTES : 0), self->value[i],
                         self->file[i]);
    }
    if (tuning)
        name_setting(out, tuning, getenv(tuning), NULL);
    if (mpi->by_prrte && strcmp(self->value[PML], "ob1") != 0)
        setenv("OMPI_MCA_mpi_ft_enable", "0", 1);
    out->may_fall_back = true;
}

/* Leaves out `components` and those that are given: a variable replaces a file's value. */
static void leave_out(const given *self, unsigned framework, const char *components)
{
    char value[2 * VALUE_BYTES];
    const char *more = self->value[framework];
    snprintf(value, sizeof value, "^%s%s%s", components, more[0] ? "," : "", more + (more[0] == '^'));
    setenv(variables[framework], value, 1);
}

/* Over libfabric (cm, btl ofi) a death freezes or ends other ranks, and openib, usnic and portals4 are not
 * known to do better. That leaves UCX: as a pml in Open MPI 4, and in Open MPI 5 as the btl uct, because its
 * fault tolerance needs ob1. Returns false if that is left out as well. */
static bool allow_ucx(const given *self, const trm_mpi_version *mpi)
{
    if (mpi->by_prrte ? !allows(self->value[BTL], "uct") : !allows(self->value[PML], "ucx"))
        return false;
    if (mpi->by_prrte)
        setenv(variables[PML], "ob1", 1);
    else
        leave_out(self, PML, "cm");
    leave_out(self, BTL, mpi->by_prrte ? "ofi,usnic,portals4" : "ofi,usnic,portals4,openib,uct");
    return true;
}

/* Whether the value of UCT_DEVICES has one of `devices`. */
static bool lists_any(const char *value, const char *devices)
{
    char copy[VALUE_BYTES], *rest;
    snprintf(copy, sizeof copy, "%s", devices);
    for (const char *name = strtok_r(copy, ",", &rest); name; name = strtok_r(NULL, ",", &rest))
        if (lists(value, name) || lists(value, "all"))
            return true;
    return false;
}

/* The btl uct skips every device that it is not told of. Beside InfiniBand, Ethernet is for management. */
static void name_uct_devices(const given *self)
{
    char devices[VALUE_BYTES];
    trm_rdma_list_active(devices, sizeof devices, "InfiniBand");
    if (!devices[0])
        trm_rdma_list_active(devices, sizeof devices, "");
    if (self->file[UCT_DEVICES]) /* for trm_network_name */
        setenv(variables[UCT_DEVICES], self->value[UCT_DEVICES], 0);
    else if (devices[0] && !lists_any(UCT_DEVICES_DEFAULT, devices))
        setenv(variables[UCT_DEVICES], devices, 0);
}

/* Whether the settings can only mean TCP. Left alone, Open MPI would prefer UCX to btls that are named. */
static bool asks_for_tcp(const given *self)
{
    const char *pml = self->value[PML], *mtl = self->value[MTL];
    return is_only_tcp(self->value[BTL]) && allows(pml, "ob1") &&
           (!pml[0] || pml[0] == '^' || strcmp(pml, "ob1") == 0) && (!mtl[0] || mtl[0] == '^');
}

/* On one host nothing beats shared memory, and other components take time to load. So the files, which are
 * about the network, do not count there. */
static void choose_for_open_mpi(trm_network_choice *out, trm_network_mode mode, const trm_mpi_version *mpi,
                                bool one_host)
{
    given settings;
    read_environment(&settings);
    bool is_auto = mode == TRM_NETWORK_AUTO;
    if (mode != TRM_NETWORK_TCP && !asks_for_tcp(&settings) &&
        (!is_auto || !one_host || has_chosen(&settings)))
        read_files(&settings);
    bool is_open = mode != TRM_NETWORK_TCP && !asks_for_tcp(&settings);
    if (is_open && (!is_auto || has_chosen(&settings) || tuning_variable()))
        follow(out, &settings, mpi);
    else if (is_open && !one_host && allow_ucx(&settings, mpi))
        out->may_fall_back = out->is_trial = true;
    else
        use_tcp(&settings);
    if (out->may_fall_back && mpi->by_prrte && !tuning_variable())
        name_uct_devices(&settings);
    if (out->may_fall_back && mpi->by_prrte && is_auto && !settings.file[UCT_TRANSPORTS])
        setenv(variables[UCT_TRANSPORTS], "ud_mlx5,ud_verbs", 0); /* the btl ignores UCX_TLS */
}

/* Slingshot's devices are not among those of RDMA. */
static bool has_fast_device(void)
{
    char devices[VALUE_BYTES];
    trm_rdma_list_active(devices, sizeof devices, "");
    return devices[0] || access("/sys/class/cxi", F_OK) == 0;
}

void trm_network_tolerate_deaths(const trm_mpi_version *mpi, bool one_host)
{
    given settings;
    if (!mpi->by_prrte || getenv("OMPI_MCA_mpi_ft_enable") || tuning_variable())
        return;
    read_environment(&settings);
    if (one_host && !has_chosen(&settings)) /* shared memory does not break */
        return;
    read_files(&settings);
    bool wants_ob1 = strcmp(settings.value[PML], "ob1") == 0;
    if (!wants_ob1 && (is_choice(&settings, PML) || is_choice(&settings, MTL) || has_fast_device()))
        return;
    if (settings.value[BTL][0]) /* fault tolerance would replace a file's value */
        setenv(variables[BTL], settings.value[BTL], 1);
    setenv(variables[PML], "ob1", 1);
    setenv("OMPI_MCA_mpi_ft_enable", "1", 1);
}

/* ---- MPICH and its derivatives ---------------------------------------------------------------------------
 * Each is built for either UCX or libfabric, and ignores the variables of the other. */

/* Intel MPI brings its own libfabric, whose providers are files. */
static bool has_psm3(void)
{
    char path[PATH_MAX];
    for (const char *at = getenv("FI_PROVIDER_PATH"); at && *at; at += *at == ':') {
        int len = (int)strcspn(at, ":");
        snprintf(path, sizeof path, "%.*s/libpsm3-fi.so", len, at);
        if (access(path, R_OK) == 0)
            return true;
        at += len;
    }
    return false;
}

/* With the provider tcp, Intel MPI's send to a dead rank never returns. PSM3 can use TCP too. */
static bool use_psm3_sockets(const trm_mpi_version *mpi)
{
    if (!mpi->is_intel || !has_psm3())
        return false;
    const char *interface = getenv("FI_TCP_IFACE");
    if (interface)
        setenv("PSM3_NIC", interface, 0);
    setenv("FI_PROVIDER", "psm3", 1);
    setenv("I_MPI_OFI_PROVIDER", "psm3", 1);
    setenv("PSM3_HAL", "sockets", 1);
    return true;
}

static void choose_for_mpich(trm_network_choice *out, trm_network_mode mode, const trm_mpi_version *mpi,
                             bool one_host)
{
    static const char *const names[] = {"UCX_TLS", "FI_PROVIDER", "I_MPI_FABRICS", "I_MPI_OFI_PROVIDER"};
    if (mode != TRM_NETWORK_TCP) {
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
            if (getenv(names[i]))
                name_setting(out, names[i], getenv(names[i]), NULL);
        out->may_fall_back = strncmp(mpi->name, "Cray", 4) != 0; /* it is made for its own network */
        if (mode == TRM_NETWORK_AUTO && !one_host && !out->settings[0] && !has_fast_device())
            use_psm3_sockets(mpi);
        return;
    }
    const char *devices = getenv("UCX_NET_DEVICES");
    if (devices && strchr(devices, ':')) /* "mlx5_0:1" is no interface for TCP */
        unsetenv("UCX_NET_DEVICES");
    setenv("UCX_TLS", "tcp,sm,self", 1);
    if (!one_host && use_psm3_sockets(mpi))
        return;
    setenv("FI_PROVIDER", "tcp", 1);
    setenv("I_MPI_OFI_PROVIDER", "tcp", 1);
}

void trm_network_choose(trm_network_choice *out, trm_network_mode mode, const trm_mpi_version *mpi,
                        bool one_host)
{
    *out = (trm_network_choice){.may_fall_back = false};
    if (mpi->family == TRM_MPI_OPEN)
        choose_for_open_mpi(out, mode, mpi, one_host);
    else if (mpi->family == TRM_MPI_MPICH)
        choose_for_mpich(out, mode, mpi, one_host);
    if (mode == TRM_NETWORK_AUTO && out->may_fall_back && !one_host)
        trm_ucx_settings_apply(out->ucx_obstacle, sizeof out->ucx_obstacle);
}

const char *trm_network_obstacle(const trm_network_choice *self, const trm_mpi_version *mpi, const char *name)
{
    const char *provider = getenv("I_MPI_OFI_PROVIDER");
    if (!provider)
        provider = getenv("FI_PROVIDER");
    bool may_be_ucx = strstr(name, "ucx") || strstr(name, "chosen by");
    bool open_mpi_fails = mpi->family == TRM_MPI_OPEN && (strstr(name, "ofi") || strstr(name, "openib"));
    bool intel_freezes = mpi->is_intel && provider && (lists(provider, "tcp") || lists(provider, "verbs"));
    if (open_mpi_fails || intel_freezes)
        return self->settings;
    return may_be_ucx ? self->ucx_obstacle : "";
}

/* ---- The name ------------------------------------------------------------------------------------------ */

typedef int group_find(const char *project, const char *framework, const char *component);

static void append(char out[TRM_NETWORK_NAME_BYTES], const char *text)
{
    size_t len = strlen(out);
    snprintf(out + len, TRM_NETWORK_NAME_BYTES - len, "%s", text);
}

static bool uct_has_device(void)
{
    char devices[VALUE_BYTES];
    const char *value = getenv(variables[UCT_DEVICES]);
    trm_rdma_list_active(devices, sizeof devices, "");
    return lists_any(value ? value : UCT_DEVICES_DEFAULT, devices);
}

/* Appends those of `components`, which ends with NULL, that are in use. Open MPI 4 calls sm "vader", and
 * Open MPI 5 keeps uct open without a device. */
static void append_open(char out[TRM_NETWORK_NAME_BYTES], group_find *find, const char *project,
                        const char *framework, const char *const *components)
{
    unsigned found = 0;
    for (; *components; components++) {
        bool is_open = find(project, framework, *components) >= 0 ||
                       (strcmp(*components, "sm") == 0 && find(project, framework, "vader") >= 0);
        if (!is_open || (strcmp(*components, "uct") == 0 && !uct_has_device()))
            continue;
        append(out, found++ ? ", " : " (");
        append(out, *components);
    }
    append(out, found ? ")" : "");
}

/* Open MPI drops the parameters of each component that it does not use. MPI_T would show that as well, but
 * starting it loads all components again. */
static bool name_open_mpi(char out[TRM_NETWORK_NAME_BYTES])
{
    static const char *const pmls[] = {"ob1", "ucx", "cm", "yalla", "pami"};
    static const char *const mtls[] = {"ofi", "psm2", "psm", "portals4", NULL};
    static const char *const btls[] = {"sm",  "smcuda", "tcp",   "uct",      "openib",
                                       "ofi", "ugni",   "usnic", "portals4", NULL};
    group_find *find;
    *(void **)&find = dlsym(RTLD_DEFAULT, "mca_base_var_group_find");
    for (size_t i = 0; find && i < sizeof pmls / sizeof pmls[0]; i++) {
        if (find("ompi", "pml", pmls[i]) < 0)
            continue;
        append(out, pmls[i]);
        if (strcmp(pmls[i], "ob1") == 0)
            append_open(out, find, "opal", "btl", btls);
        if (strcmp(pmls[i], "cm") == 0)
            append_open(out, find, "ompi", "mtl", mtls);
        return true;
    }
    return false;
}

/* MPICH states its device in its version text. It does not tell what UCX or libfabric have chosen, nor which
 * of the two it uses if it has both. */
static bool name_mpich(char out[TRM_NETWORK_NAME_BYTES], const char *version)
{
    const char *device = strstr(version, "MPICH Device:");
    if (!device || sscanf(device, "MPICH Device: %63[^\n]", out) != 1)
        return false;
    if (strstr(out, "ucx") && strstr(out, "ofi"))
        return false;
    const char *narrowed = strstr(out, "ucx")   ? getenv("UCX_TLS")
                           : strstr(out, "ofi") ? getenv("FI_PROVIDER")
                                                : NULL;
    if (narrowed) {
        append(out, " (");
        append(out, narrowed);
        append(out, ")");
    }
    return true;
}

void trm_network_name(char out[TRM_NETWORK_NAME_BYTES])
{
    char version[TRM_MPI_TEXT_BYTES];
    trm_mpi_version mpi;
    trm_transport_mpi_version(version, sizeof version);
    trm_mpi_version_read(version, &mpi);
    out[0] = 0;
    if (!(mpi.family == TRM_MPI_OPEN ? name_open_mpi(out) : name_mpich(out, version)))
        snprintf(out, TRM_NETWORK_NAME_BYTES, "chosen by %s", mpi.name);
}
