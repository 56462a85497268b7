/* runtime/mpi/network_choice: the variables that a rank sets, for each MPI, mode and setting. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/network_choice.h"
#include "runtime/mpi/network_name.h"
#include "runtime/mpi/transport.h"
#include "tests/support/command_case.h"
#include "tests/support/fake_dlsym.h"

#include <dlfcn.h>
#include <glob.h>

#define OPEN4 "Open MPI v4.1.4"
#define OPEN5 "Open MPI v5.0.7"
#define TCP "pml=ob1 btl=self,vader,tcp "
#define DEBIAN "# pml = cm\nbtl_base_warn=0\nmtl = ^ofi\nbtl = ^uct,openib,ofi\npml = ^ucx\n"

static trm_mpi_version mpi;
static trm_network_choice choice;
static unsigned probes;
static bool only_tolerates; /* as under the user's own mpirun */

__typeof__(trm_transport_mpi_parameter_files) __wrap_trm_transport_mpi_parameter_files;
void __wrap_trm_transport_mpi_parameter_files(char *out, size_t out_bytes)
{
    probes++;
    snprintf(out, out_bytes, "home,missing,site");
}

/* Returns the environment afterwards, and what the launcher would be told. */
static const char *choose(const char *library, trm_network_mode mode, bool one_host, const char *variables)
{
    static const char *const names[] = {
        "OMPI_MCA_pml", "OMPI_MCA_btl",    "OMPI_MCA_mtl", "OMPI_MCA_mpi_ft_enable",
        "UCX_TLS",      "UCX_NET_DEVICES", "FI_PROVIDER",  "I_MPI_OFI_PROVIDER"};
    static char text[2048];
    char words[256], *rest;
    choice = (trm_network_choice){.may_fall_back = false};
    clearenv();
    snprintf(words, sizeof words, "%s", variables);
    for (char *word = strtok_r(words, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
        const char *name = strsep(&word, "=");
        setenv(name, word, 1);
    }
    trm_mpi_version_read(library, &mpi);
    probes = 0;
    if (only_tolerates)
        trm_network_tolerate_deaths(&choice, &mpi, one_host);
    else
        trm_network_choose(&choice, mode, &mpi, one_host);
    text[0] = 0;
    for (size_t i = 0; i < COUNT(names); i++)
        if (getenv(names[i]))
            APPEND(text, "%s=%s ", names[i] + (i < 4 ? 9 : 0), getenv(names[i]));
    APPEND(text, "%s%s%s", choice.is_trial ? "trial " : "", choice.may_fall_back ? "| " : "",
           choice.settings);
    return text;
}

#define HOSTS(library, mode, variables, expected)                                                            \
    assert_string_equal(choose(library, TRM_NETWORK_##mode, false, variables), expected)
#define ALONE(library, mode, variables, expected)                                                            \
    assert_string_equal(choose(library, TRM_NETWORK_##mode, true, variables), expected)

static void ucx_is_allowed_and_libfabric_is_not(void **state)
{
    HOSTS(OPEN4, AUTO, "", "pml=^cm btl=^ofi,usnic,portals4,openib,uct trial | ");
    HOSTS(OPEN5, AUTO, "", "pml=ob1 btl=^ofi,usnic,portals4 trial | ");
    HOSTS(OPEN5, FAST, "", "mpi_ft_enable=0 | ");
    HOSTS(OPEN4, TCP, "", TCP);
    HOSTS("?", TCP, "", "");
}

static void one_host_uses_shared_memory_without_asking(void **state)
{
    put_file("site", "pml = ucx\n");
    ALONE(OPEN4, AUTO, "", TCP);
    assert_int_equal(probes, 0);
    ALONE(OPEN4, AUTO, "OMPI_MCA_btl=^openib", TCP);
    ALONE(OPEN4, AUTO, "OMPI_MCA_btl=^openib,vader", "pml=ob1 btl=self,tcp ");
    ALONE(OPEN4, AUTO, "OMPI_MCA_btl=tcp,self", "pml=ob1 btl=self,tcp ");
    assert_int_equal(probes, 0);
    ALONE(OPEN4, AUTO, "OMPI_MCA_pml=cm", "pml=cm | OMPI_MCA_pml=cm");
    ALONE(OPEN4, FAST, "", "pml=ucx | pml=ucx in site");
}

static void fault_tolerance_overrides_no_choice(void **state)
{
    only_tolerates = true;
    HOSTS(OPEN4, AUTO, "", "");
    ALONE(OPEN5, AUTO, "", "");
    HOSTS(OPEN5, AUTO, "OMPI_MCA_mpi_ft_enable=0", "mpi_ft_enable=0 ");
    put_file("site", "pml = ucx\nbtl = ^ofi\n");
    HOSTS(OPEN5, AUTO, "", "");
    HOSTS(OPEN5, AUTO, "OMPI_MCA_pml=ob1", "pml=ob1 btl=^ofi mpi_ft_enable=1 ");
    only_tolerates = false;
}

static void what_is_left_out_stays_out(void **state)
{
    put_file("site", DEBIAN);
    HOSTS(OPEN4, AUTO, "", TCP);
    HOSTS(OPEN5, AUTO, "", TCP);
    HOSTS(OPEN4, AUTO, "OMPI_MCA_pml=^v",
          "pml=^cm,v btl=^ofi,usnic,portals4,openib,uct,uct,openib,ofi trial | ");
    HOSTS(OPEN5, AUTO, "OMPI_MCA_btl=^sm", "pml=ob1 btl=^ofi,usnic,portals4,sm trial | ");
    HOSTS(OPEN4, AUTO, "OMPI_MCA_pml=ucx", "pml=ucx btl=^uct,openib,ofi mtl=^ofi | OMPI_MCA_pml=ucx");
    put_file("site", "pml = ^ucx2,cm\n");
    HOSTS(OPEN4, AUTO, "", "pml=^cm,ucx2,cm btl=^ofi,usnic,portals4,openib,uct trial | ");
}

static void a_choice_is_followed_and_named(void **state)
{
    HOSTS(OPEN4, AUTO, "OMPI_MCA_btl=^vader,tcp", "btl=^vader,tcp | OMPI_MCA_btl=^vader,tcp");
    HOSTS(OPEN4, AUTO, "OMPI_MCA_pml=^ob1", "pml=^ob1 | OMPI_MCA_pml=^ob1");
    HOSTS(OPEN4, AUTO, "OMPI_MCA_btl=self,tcp,x", "btl=self,tcp,x | OMPI_MCA_btl=self,tcp,x");
    HOSTS(OPEN4, AUTO, "OMPI_MCA_btl=self,tcp OMPI_MCA_mtl=ofi",
          "btl=self,tcp mtl=ofi | OMPI_MCA_btl=self,tcp, OMPI_MCA_mtl=ofi");
    HOSTS(OPEN4, AUTO, "OMPI_MCA_mca_base_envar_file_prefix=x", "| OMPI_MCA_mca_base_envar_file_prefix=x");
    put_file("site", "pml = ucx\nmtl=psm2\n  mtl =\t\"ofi\"\nbtl\n");
    HOSTS(OPEN5, AUTO, "", "pml=ucx mtl=ofi mpi_ft_enable=0 | pml=ucx in site, mtl=ofi in site");
    HOSTS(OPEN5, FAST, "OMPI_MCA_pml=ob1 OMPI_MCA_mtl=^x", "pml=ob1 mtl=^x | OMPI_MCA_pml=ob1");
    put_file("home", "pml=cm\n");
    HOSTS(OPEN4, AUTO, "OMPI_MCA_mtl=psm", "pml=cm mtl=psm | pml=cm in home, OMPI_MCA_mtl=psm");
    put_file("home", "pml=\nmtl=\nbtl=self,sm,tcp");
    HOSTS(OPEN5, AUTO, "", TCP);
}

static void tcp_overrides_all(void **state)
{
    put_file("site", "pml = ucx\n");
    HOSTS(OPEN4, TCP, "OMPI_MCA_pml=cm OMPI_MCA_btl=self OMPI_MCA_mtl=ofi", TCP "mtl=ofi ");
    HOSTS(OPEN4, TCP, "OMPI_MCA_pml=ucx OMPI_MCA_btl=self,tcp", "pml=ob1 btl=self,tcp ");
    HOSTS(OPEN4, TCP, "OMPI_MCA_btl=tcp", "pml=ob1 btl=self,tcp ");
#define MPICH_TCP "FI_PROVIDER=tcp I_MPI_OFI_PROVIDER=tcp "
    HOSTS("MPICH 4.0", TCP, "UCX_TLS=rc UCX_NET_DEVICES=mlx5_0:1", "UCX_TLS=tcp,posix,sysv,self " MPICH_TCP);
    HOSTS("MPICH 4.0", TCP, "UCX_NET_DEVICES=lo",
          "UCX_TLS=tcp,posix,sysv,self UCX_NET_DEVICES=lo " MPICH_TCP);
}

static void mpich_keeps_its_default(void **state)
{
    HOSTS("MPICH 4.0", AUTO, "", "UCX_TLS=^cma | ");
    HOSTS("MPICH 4.0", AUTO, "UCX_TLS=sm,tcp", "UCX_TLS=sm,tcp | UCX_TLS=sm,tcp");
    HOSTS("Intel(R) MPI 2021", FAST, "FI_PROVIDER=efa", "FI_PROVIDER=efa | FI_PROVIDER=efa");
    HOSTS("CRAY MPICH 8.1", AUTO, "", "");
}

static const char *version, *groups, *symbols = "";
static bool is_fast;

__typeof__(trm_transport_mpi_version) __wrap_trm_transport_mpi_version;
void __wrap_trm_transport_mpi_version(char *out, size_t out_bytes)
{
    snprintf(out, out_bytes, "%s", version);
}

static int find_group(const char *project, const char *framework, const char *component)
{
    char name[64];
    snprintf(name, sizeof name, "%s_%s_%s ", project, framework, component);
    return strstr(groups, name) ? 1 : -1;
}

static void *fake_dlsym(const char *name)
{
    __typeof__(&find_group) find = find_group;
    void *address;
    if (strcmp(name, "mca_base_var_group_find") != 0 && !strstr(symbols, name))
        return NULL;
    memcpy((void *)&address, (void *)&find, sizeof address);
    return address;
}

static const char *name_of(const char *library, const char *open_groups)
{
    static char name[TRM_NETWORK_NAME_BYTES];
    version = library;
    groups = open_groups;
    is_fast = trm_network_name(name, false);
    return name;
}

static void the_name_is_that_of_what_is_open(void **state)
{
    assert_string_equal(name_of(OPEN4, "ompi_pml_ob1 opal_btl_tcp opal_btl_vader "), "ob1 (sm, tcp)");
    assert_string_equal(name_of(OPEN5, "ompi_pml_ob1 opal_btl_sm opal_btl_vader "), "ob1 (sm)");
    assert_string_equal(name_of(OPEN4, "ompi_pml_ucx opal_btl_tcp "), "ucx");
    assert_string_equal(name_of(OPEN4, "ompi_pml_cm ompi_mtl_psm2 opal_btl_tcp "), "cm (psm2)");
    assert_string_equal(name_of(OPEN4, ""), "chosen by Open MPI 4.1.4");
    setenv("UCX_TLS", "rc", 1);
    assert_string_equal(name_of("MPICH Version: 4.0\nMPICH Device:\tch4:ucx\nMPICH", ""), "ch4:ucx (rc)");
    assert_string_equal(name_of("MPICH Version: 4.0\nMPICH Device:  ch4:ofi\n", ""), "ch4:ofi");
    assert_string_equal(name_of("MPICH Version: 5.0\nMPICH Device:  ch4:ucx ofi\n", ""),
                        "chosen by MPICH 5.0");
    assert_string_equal(name_of("Intel(R) MPI Library 2021.17", ""), "chosen by Intel MPI 2021.17");
}

/* The test's directory stands in for /sys/class and /proc/self. */
__typeof__(glob) __wrap_glob, __real_glob;
int __wrap_glob(const char *pattern, int flags, int (*on_error)(const char *, int), glob_t *out)
{
    static const char prefix[] = "/sys/class/";
    if (strncmp(pattern, prefix, strlen(prefix)) == 0)
        pattern += strlen(prefix);
    if (strcmp(pattern, "/proc/self/fd/*") == 0)
        pattern = "fd-*";
    return __real_glob(pattern, flags, on_error, out);
}

static void put_port(const char *device, const char *port_state, const char *link_layer)
{
    char path[128];
    snprintf(path, sizeof path, "infiniband/%s/ports/1/state", device);
    put_file(path, port_state);
    snprintf(path, sizeof path, "infiniband/%s/ports/1/link_layer", device);
    put_file(path, link_layer);
}

static void open_device(void)
{
    assert_int_equal(symlink("/dev/infiniband/uverbs0", "fd-9"), 0);
}

static const char *uct_with(const char *variables)
{
    static char text[512];
    choose(OPEN5, TRM_NETWORK_AUTO, false, variables);
    const char *devices = getenv("OMPI_MCA_btl_uct_memory_domains");
    snprintf(text, sizeof text, "%s: %s", devices ? devices : "",
             name_of(OPEN5, "ompi_pml_ob1 opal_btl_tcp opal_btl_uct "));
    return text;
}

static void uct_gets_the_active_devices_and_is_named_only_with_one(void **state)
{
    put_port("mlx5_0", "1: DOWN\n", "InfiniBand\n");
    assert_string_equal(uct_with(""), ": ob1 (tcp)");
    put_port("mlx5_bond_0", "4: ACTIVE\n", "Ethernet\n");
    assert_string_equal(uct_with(""), "mlx5_bond_0: ob1 (tcp)");
    open_device();
    assert_string_equal(uct_with(""), "mlx5_bond_0: ob1 (tcp, uct)");
    put_port("ibp59s0", "4: ACTIVE\n", "InfiniBand\n");
    put_port("mlx5_2", "4: ACTIVE\n", "InfiniBand\n");
    assert_string_equal(uct_with(""), "ibp59s0,mlx5_2: ob1 (tcp, uct)");
    assert_string_equal(uct_with("OMPI_MCA_btl_uct_memory_domains=mlx5_0"), "mlx5_0: ob1 (tcp)");
    put_port("mlx5_0", "4: ACTIVE\n", "InfiniBand\n");
    assert_string_equal(uct_with(""), ": ob1 (tcp, uct)");
    put_file("site", "btl_uct_memory_domains = none\n");
    assert_string_equal(uct_with(""), "none: ob1 (tcp)");
}

static void a_transport_is_fast_only_with_an_open_device(void **state)
{
    assert_string_equal(name_of(OPEN4, "ompi_pml_ucx "), "ucx");
    put_port("mlx5_0", "4: ACTIVE\n", "InfiniBand\n");
    assert_string_equal(name_of(OPEN4, "ompi_pml_ucx "), "ucx over TCP");
    assert_false(is_fast);
    open_device();
    assert_string_equal(name_of(OPEN4, "ompi_pml_ucx "), "ucx");
    assert_true(is_fast);
    assert_string_equal(name_of(OPEN4, "ompi_pml_ob1 opal_btl_tcp opal_btl_vader "), "ob1 (sm, tcp)");
    assert_false(is_fast);
}

static void open_mpi_5_takes_the_pml_ucx_where_the_btl_does_not_suit(void **state)
{
#define AS_BTL "pml=ob1 btl=^ofi,usnic,portals4 UCX_TLS=ud,tcp,self trial | "
#define AS_PML(more) "pml=ucx,ob1 btl=^ofi,usnic,portals4,uct" more
    put_port("mlx5_0", "4: ACTIVE\n", "InfiniBand\n");
    symbols = "mca_pml_ucx_component mca_btl_uct_component";
    HOSTS(OPEN5, AUTO, "", AS_BTL);
    HOSTS(OPEN5, AUTO, "OMPI_MCA_btl=^uct", AS_PML(",uct mpi_ft_enable=0 UCX_TLS=ud,tcp,self trial | "));
    assert_string_equal(getenv("UCX_UD_TIMEOUT"), "525600m");
    symbols = "mca_pml_ucx_component";
    HOSTS(OPEN5, AUTO, "", AS_PML(" mpi_ft_enable=0 UCX_TLS=ud,tcp,self trial | "));
    symbols = "";
    HOSTS(OPEN5, AUTO, "", AS_BTL);
    HOSTS(OPEN5, AUTO, "OMPI_MCA_btl=^uct", TCP);
}

static const char *uct_devices_with(const char *setting)
{
    choose(OPEN5, TRM_NETWORK_AUTO, false, setting);
    assert_string_equal(getenv("OMPI_MCA_pml"), "ob1"); /* as on a host that has not got the setting */
    const char *devices = getenv("OMPI_MCA_btl_uct_memory_domains");
    return devices ? devices : "";
}

static void open_mpi_5_takes_the_devices_that_ucx_is_given(void **state)
{
    put_port("mlx5_0", "4: ACTIVE\n", "InfiniBand\n");
    put_port("mlx5_2", "4: ACTIVE\n", "Ethernet\n");
    symbols = "mca_pml_ucx_component mca_btl_uct_component";
    assert_string_equal(uct_devices_with("UCX_NET_DEVICES=all"), "");
    assert_string_equal(uct_devices_with("UCX_NET_DEVICES=eth0,mlx5_2:1"), "mlx5_2");
    assert_string_equal(uct_devices_with("UCX_NET_DEVICES=^mlx5_2:1"), "mlx5_0");
    assert_string_equal(uct_devices_with("UCX_NET_DEVICES=mlx5_2"), "mlx5_2");
    HOSTS(OPEN5, AUTO, "UCX_NET_DEVICES=eth0", TCP "UCX_NET_DEVICES=eth0 ");
    HOSTS(OPEN5, AUTO, "UCX_NET_DEVICES=mlx5_20:1", TCP "UCX_NET_DEVICES=mlx5_20:1 ");
    symbols = "";
}

static void ucx_is_told_to_be_quiet_only_before_it_is_loaded(void **state)
{
    put_port("mlx5_0", "4: ACTIVE\n", "InfiniBand\n");
    choose(OPEN4, TRM_NETWORK_AUTO, false, "");
    assert_non_null(getenv("UCX_WARN_UNUSED_ENV_VARS"));
    symbols = "ucs_status_string";
    choose("MPICH 4.0", TRM_NETWORK_AUTO, false, "");
    symbols = "";
    assert_null(getenv("UCX_WARN_UNUSED_ENV_VARS"));
}

static void only_what_fast_would_not_set_counts_as_made(void **state)
{
    choose(OPEN4, TRM_NETWORK_TCP, false, "OMPI_MCA_pml=ob1");
    assert_string_equal(choice.own.text, "OMPI_MCA_btl=self,vader,tcp");
    choose(OPEN4, TRM_NETWORK_AUTO, false, "OMPI_MCA_btl=tcp,self");
    assert_string_equal(choice.own.text, "");
    choose(OPEN4, TRM_NETWORK_AUTO, true, "");
    assert_string_equal(choice.own.text, "");
    put_port("mlx5_2", "4: ACTIVE\n", "InfiniBand\n");
    choose(OPEN5, TRM_NETWORK_FAST, false, "");
    assert_string_equal(choice.own.text, "");
    choose("MPICH 4.0", TRM_NETWORK_AUTO, false, "UCX_TLS=ud");
    assert_string_equal(choice.own.text, "UCX_UD_TIMEOUT=525600m");
}

static const char *ucx_with(const char *library, trm_network_mode mode, const char *variables)
{
    static const char *const names[] = {"UCX_TLS", "UCX_UD_TIMEOUT", "UCX_RNDV_THRESH"};
    static char text[1024];
    choose(library, mode, false, variables);
    text[0] = 0;
    for (size_t i = 0; i < COUNT(names); i++)
        APPEND(text, "%s ", getenv(names[i]) ? getenv(names[i]) : "-");
    APPEND(text, "%s", trm_network_obstacle(&choice, &mpi, "ucx"));
    return text;
}

#define UCX(variables, expected) assert_string_equal(ucx_with(OPEN4, TRM_NETWORK_AUTO, variables), expected)

static void ucx_gets_datagrams_and_no_timeout_unless_others_have_chosen(void **state)
{
    UCX("", "- - - ");
    put_port("mlx5_0", "4: ACTIVE\n", "InfiniBand\n");
    UCX("", "ud,tcp,self 525600m inf ");
    assert_string_equal(getenv("UCX_MAX_RNDV_RAILS"), "0");
    assert_string_equal(ucx_with("MPICH 4.0", TRM_NETWORK_AUTO, ""), "ud,tcp,self 525600m inf ");
    assert_string_equal(ucx_with(OPEN4, TRM_NETWORK_FAST, ""), "- - - ");
    UCX("OMPI_MCA_pml=ucx UCX_NET_DEVICES=mlx5_0:1 UCX_RNDV_THRESH=8k", "ud,self 525600m 8k ");
    UCX("OMPI_MCA_pml=ucx UCX_NET_DEVICES=mlx5_0 UCX_RNDV_THRESH=8k", "ud,self 525600m 8k ");
    UCX("UCX_NET_DEVICES=eth0", "- - - ");
    UCX("UCX_TLS=tcp,self", "tcp,self - - ");
    UCX("UCX_TLS=^rc,dc", "^rc,dc 525600m - ");
    UCX("UCX_TLS=^dc", "^dc - - UCX_TLS=^dc");
    UCX("UCX_TLS=ud_x UCX_UD_TIMEOUT=5m", "ud_x 5m - UCX_UD_TIMEOUT=5m");
    UCX("UCX_TLS=ud_x UCX_UD_TIMEOUT=10000m", "ud_x 10000m - ");
    put_file("conf/ucx.conf", "[site]\r\n# UCX_TLS=ud\r\nUCX_TLS = sm,dc_x\r\n");
    UCX("UCX_CONFIG_DIR=conf", "- - - UCX_TLS=sm,dc_x in conf/ucx.conf");
    assert_string_equal(trm_network_obstacle(&choice, &mpi, "ob1 (sm, tcp)"), "");
    UCX("UCX_CONFIG_DIR=conf UCX_TLS=ud", "ud 525600m - ");
}

static void intel_mpi_uses_psm3_for_tcp_if_it_has_that(void **state)
{
#define INTEL "Intel(R) MPI Library 2021.17"
#define PSM3 "FI_PROVIDER=psm3 I_MPI_OFI_PROVIDER=psm3 "
    HOSTS(INTEL, TCP, "FI_PROVIDER_PATH=none:lib", "UCX_TLS=tcp,posix,sysv,self " MPICH_TCP);
    put_file("lib/libpsm3-fi.so", "");
    HOSTS(INTEL, TCP, "FI_PROVIDER_PATH=none:lib", "UCX_TLS=tcp,posix,sysv,self " PSM3);
    HOSTS(INTEL, AUTO, "FI_PROVIDER_PATH=lib", PSM3 "| ");
    assert_string_equal(choice.own.text, PSM3 "PSM3_HAL=sockets PSM3_ALLOW_ROUTERS=1");
    HOSTS(INTEL, AUTO, "FI_PROVIDER_PATH=lib FI_PROVIDER=tcp", "FI_PROVIDER=tcp | FI_PROVIDER=tcp");
    assert_string_equal(trm_network_obstacle(&choice, &mpi, "chosen by Intel MPI"), "FI_PROVIDER=tcp");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        command_test(ucx_is_allowed_and_libfabric_is_not),
        command_test(one_host_uses_shared_memory_without_asking),
        command_test(fault_tolerance_overrides_no_choice),
        command_test(what_is_left_out_stays_out),
        command_test(a_choice_is_followed_and_named),
        command_test(tcp_overrides_all),
        command_test(mpich_keeps_its_default),
        command_test(the_name_is_that_of_what_is_open),
        command_test(uct_gets_the_active_devices_and_is_named_only_with_one),
        command_test(ucx_gets_datagrams_and_no_timeout_unless_others_have_chosen),
        command_test(a_transport_is_fast_only_with_an_open_device),
        command_test(open_mpi_5_takes_the_pml_ucx_where_the_btl_does_not_suit),
        command_test(open_mpi_5_takes_the_devices_that_ucx_is_given),
        command_test(ucx_is_told_to_be_quiet_only_before_it_is_loaded),
        command_test(only_what_fast_would_not_set_counts_as_made),
        command_test(intel_mpi_uses_psm3_for_tcp_if_it_has_that),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
