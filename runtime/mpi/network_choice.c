#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/network_choice.h"

#include "runtime/mpi/transport.h"
#include "runtime/host/rdma.h"
#include "runtime/mpi/ucx_settings.h"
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
static void use_tcp(trm_network_choice *out, const given *self)
{
    const char *btls = self->value[BTL];
    bool names_sm = lists(btls, "vader") || lists(btls, "sm");
    bool shares = is_only_tcp(btls) ? names_sm : btls[0] != '^' || !names_sm;
    trm_own_settings_replace(&out->own, variables[PML], "ob1");
    trm_own_settings_replace(&out->own, variables[BTL], shares ? "self,vader,tcp" : "self,tcp");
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
static void leave_out(trm_network_choice *out, const given *self, unsigned framework, const char *components)
{
    char value[2 * VALUE_BYTES];
    const char *more = self->value[framework];
    snprintf(value, sizeof value, "^%s%s%s", components, more[0] ? "," : "", more + (more[0] == '^'));
    trm_own_settings_replace(&out->own, variables[framework], value);
}

/* Open MPI 5 has a component in its libraries, or as a file below them. */
static bool is_built(const char *component)
{
    char text[PATH_MAX], library[PATH_MAX];
    Dl_info loaded;
    snprintf(text, sizeof text, "mca_%s_component", component);
    if (dlsym(RTLD_DEFAULT, text))
        return true;
    void *symbol = dlsym(RTLD_DEFAULT, "mca_base_var_group_find");
    if (!symbol || !dladdr(symbol, &loaded))
        return false;
    snprintf(library, sizeof library, "%s", loaded.dli_fname);
    return access(trm_fs_path(text, "%s/openmpi/mca_%s.so", dirname(library), component), F_OK) == 0;
}

typedef enum ucx_way { UCX_NOT, UCX_AS_PML, UCX_AS_BTL } ucx_way;

/* Over libfabric (cm, btl ofi) a death freezes or ends other ranks, and openib, usnic and portals4 are not
 * known to do better. That leaves UCX. Open MPI 5 prefers it as the btl uct, because its fault tolerance
 * needs ob1, but many sites leave that out. All ranks must have the same pml, so UCX_NET_DEVICES, which
 * mpirun does not pass to other hosts, does not decide between the two. */
static ucx_way way_to_ucx(const given *self, const trm_mpi_version *mpi)
{
    char active[VALUE_BYTES];
    bool allows_pml = allows(self->value[PML], "ucx"), allows_btl = allows(self->value[BTL], "uct");
    if (!mpi->by_prrte)
        return allows_pml ? UCX_AS_PML : UCX_NOT;
    trm_rdma_list_active(active, sizeof active, "");
    if (!active[0])
        return allows_btl ? UCX_AS_BTL : UCX_NOT;
    trm_ucx_allowed_devices(active, sizeof active);
    if (!active[0])
        return UCX_NOT;
    bool has_btl = allows_btl && is_built("btl_uct");
    if (!has_btl && allows_pml && is_built("pml_ucx"))
        return UCX_AS_PML;
    return allows_btl ? UCX_AS_BTL : UCX_NOT;
}

/* With ob1 behind it, MPI also starts where UCX cannot open a device, as in a container. */
static void allow_ucx(trm_network_choice *out, const given *self, const trm_mpi_version *mpi, ucx_way way)
{
    if (way == UCX_AS_BTL) {
        trm_own_settings_replace(&out->own, variables[PML], "ob1");
        leave_out(out, self, BTL, "ofi,usnic,portals4");
    } else if (mpi->by_prrte) {
        trm_own_settings_replace(&out->own, variables[PML], "ucx,ob1");
        trm_own_settings_add(&out->own, "OMPI_MCA_pml_ucx_devices", "any"); /* not only Mellanox's */
        trm_own_settings_replace(&out->own, "OMPI_MCA_mpi_ft_enable", "0");
        leave_out(out, self, BTL, "ofi,usnic,portals4,uct");
        out->needs_ucx = true;
    } else {
        leave_out(out, self, PML, "cm");
        leave_out(out, self, BTL, "ofi,usnic,portals4,openib,uct");
    }
    out->may_fall_back = out->is_trial = true;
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

bool trm_network_uct_has_device(void)
{
    char devices[VALUE_BYTES];
    const char *value = getenv(variables[UCT_DEVICES]);
    trm_rdma_list_active(devices, sizeof devices, "");
    return lists_any(value ? value : UCT_DEVICES_DEFAULT, devices);
}

/* The btl uct skips every device that it is not told of, and does not read UCX_NET_DEVICES. Beside
 * InfiniBand, Ethernet is for management. */
static void name_uct_devices(trm_network_choice *out, const given *self)
{
    char allowed[VALUE_BYTES], infiniband[VALUE_BYTES];
    bool is_chosen = trm_ucx_allowed_devices(allowed, sizeof allowed);
    trm_rdma_list_active(infiniband, sizeof infiniband, "InfiniBand");
    const char *devices = is_chosen || !infiniband[0] ? allowed : infiniband;
    bool needs_names = is_chosen || !lists_any(UCT_DEVICES_DEFAULT, devices);
    if (self->file[UCT_DEVICES]) /* for trm_network_name */
        setenv(variables[UCT_DEVICES], self->value[UCT_DEVICES], 0);
    else if (devices[0] && needs_names)
        trm_own_settings_add(&out->own, variables[UCT_DEVICES], devices);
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
    ucx_way way = is_open && !one_host ? way_to_ucx(&settings, mpi) : UCX_NOT;
    if (is_open && (!is_auto || has_chosen(&settings) || tuning_variable()))
        follow(out, &settings, mpi);
    else if (way != UCX_NOT)
        allow_ucx(out, &settings, mpi, way);
    else
        use_tcp(out, &settings);
    if (asks_for_tcp(&settings)) /* they only spell out what is given */
        out->own = (trm_own_settings){0};
    if (!out->may_fall_back || !mpi->by_prrte || out->needs_ucx)
        return;
    if (!tuning_variable())
        name_uct_devices(out, &settings);
    if (is_auto && !settings.file[UCT_TRANSPORTS]) /* the btl ignores UCX_TLS */
        trm_own_settings_add(&out->own, variables[UCT_TRANSPORTS], "ud_mlx5,ud_verbs");
}

void trm_network_tolerate_deaths(trm_network_choice *choice, const trm_mpi_version *mpi, bool one_host)
{
    given settings;
    if (!mpi->by_prrte || getenv("OMPI_MCA_mpi_ft_enable") || tuning_variable())
        return;
    read_environment(&settings);
    if (one_host && !has_chosen(&settings)) /* shared memory does not break */
        return;
    read_files(&settings);
    bool wants_ob1 = strcmp(settings.value[PML], "ob1") == 0;
    if (!wants_ob1 && (is_choice(&settings, PML) || is_choice(&settings, MTL) || trm_fast_devices_exist()))
        return;
    if (settings.value[BTL][0]) /* fault tolerance would replace a file's value */
        setenv(variables[BTL], settings.value[BTL], 1);
    trm_own_settings_replace(&choice->own, variables[PML], "ob1");
    trm_own_settings_replace(&choice->own, "OMPI_MCA_mpi_ft_enable", "1");
}

/* ---- MPICH and its derivatives ---------------------------------------------------------------------------
 * Each is built for either UCX or libfabric, and ignores the variables of the other. */

/* Intel MPI brings its own libfabric, whose providers are files. */
static bool has_psm3(void)
{
    char path[PATH_MAX];
    for (const char *at = getenv("FI_PROVIDER_PATH"); at && *at; at += *at == ':') {
        int len = (int)strcspn(at, ":");
        if (access(trm_fs_path(path, "%.*s/libpsm3-fi.so", len, at), R_OK) == 0)
            return true;
        at += len;
    }
    return false;
}

/* With the provider tcp, Intel MPI's send to a dead rank never returns. PSM3 can use TCP too, but
 * by default refuses peers in other subnets. */
static bool use_psm3_sockets(trm_network_choice *out, const trm_mpi_version *mpi)
{
    if (!mpi->is_intel || !has_psm3())
        return false;
    const char *interface = getenv("FI_TCP_IFACE");
    if (interface)
        trm_own_settings_add(&out->own, "PSM3_NIC", interface);
    trm_own_settings_replace(&out->own, "FI_PROVIDER", "psm3");
    trm_own_settings_replace(&out->own, "I_MPI_OFI_PROVIDER", "psm3");
    trm_own_settings_replace(&out->own, "PSM3_HAL", "sockets");
    trm_own_settings_add(&out->own, "PSM3_ALLOW_ROUTERS", "1");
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
        if (mode == TRM_NETWORK_AUTO && !one_host && !out->settings[0] && !trm_fast_devices_exist())
            use_psm3_sockets(out, mpi);
        return;
    }
    const char *devices = getenv("UCX_NET_DEVICES");
    if (devices && strchr(devices, ':')) /* "mlx5_0:1" is no interface for TCP */
        unsetenv("UCX_NET_DEVICES");
    trm_own_settings_replace(&out->own, "UCX_TLS", "tcp,posix,sysv,self");
    if (!one_host && use_psm3_sockets(out, mpi))
        return;
    trm_own_settings_replace(&out->own, "FI_PROVIDER", "tcp");
    trm_own_settings_replace(&out->own, "I_MPI_OFI_PROVIDER", "tcp");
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
        trm_ucx_settings_apply(&out->own, out->ucx_obstacle, sizeof out->ucx_obstacle);
    if (mode == TRM_NETWORK_AUTO && out->may_fall_back && mpi->family == TRM_MPI_MPICH && !mpi->is_intel)
        trm_ucx_settings_avoid_cma(&out->own);
    if (one_host || mode == TRM_NETWORK_FAST) /* there is no other choice to advise */
        out->own = (trm_own_settings){0};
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
