/* runtime/host/topology and runtime/host/machine: which cores, which memory, which of the host's ranks. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/machine.h"
#include "runtime/host/topology.h"

#include "tests/support/own_dir.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <hwloc.h>
#include <sys/prctl.h>
#include <sys/resource.h>

static int first_cpu(void)
{
    cpu_set_t set;
    assert_int_equal(sched_getaffinity(0, sizeof set, &set), 0);
    for (int cpu = 0; cpu < CPU_SETSIZE; cpu++)
        if (CPU_ISSET(cpu, &set))
            return cpu;
    return -1;
}

static trm_topology *create(void)
{
    trm_topology *topology;
    trm_err err;
    assert_int_equal(trm_topology_create(&topology, &err), TRM_OK);
    return topology;
}

static void cores_and_text_are_sane(void **state)
{
    trm_topology *topology = create();
    assert_true(trm_topology_cores(topology) >= 1);
    assert_true(trm_topology_cores(topology) <= trm_topology_machine_cores(topology));
    char text[TRM_PLACE_TEXT_BYTES];
    for (int grain = TRM_GRAIN_CORE; grain <= TRM_GRAIN_NONE; grain++) {
        trm_topology_describe(topology, (trm_grain)grain, 1000001, text, sizeof text);
        assert_non_null(strstr(text, "cpus "));
        assert_null(strchr(text, '?'));
    }
    trm_topology_destroy(topology);
}

/* Ranks that were given the same cores divide them: disjoint where there are enough. */
static void a_shared_set_is_divided(void **state)
{
    trm_topology *topology = create();
    unsigned all = trm_topology_cores(topology), sum = 0;
    for (uint32_t ranks = 1; ranks <= 2 * all + 1; ranks++) {
        sum = 0;
        for (uint32_t rank = 0; rank < ranks; rank++) {
            trm_topology *own = create();
            trm_topology_share(own, rank, ranks, true);
            assert_true(trm_topology_cores(own) >= 1);
            sum += trm_topology_cores(own);
            trm_topology_destroy(own);
        }
        assert_int_equal(sum, ranks > all ? ranks : all);
    }
    trm_topology_destroy(topology);
}

/* Runs `body` in a child, so that what it binds is not this test. */
static void in_child(int (*body)(int cpu))
{
    int cpu = first_cpu(), status;
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0)
        _exit(body(cpu));
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

static int with_one_cpu(int cpu)
{
    cpu_set_t set;
    CPU_ZERO(&set);
    CPU_SET(cpu, &set);
    if (sched_setaffinity(0, sizeof set, &set))
        return 1;
    trm_topology *topology;
    if (trm_topology_create(&topology, NULL) || trm_topology_cores(topology) != 1)
        return 2;
    char text[TRM_PLACE_TEXT_BYTES], want[32];
    snprintf(want, sizeof want, "cpus %d", cpu);
    trm_topology_describe(topology, TRM_GRAIN_CORE, 5, text, sizeof text);
    if (!strstr(text, want))
        return 3;
    /* A set of its own, given by the launcher, on a machine with more: it keeps it. */
    trm_topology_share(topology, 0, 1, false);
    if (trm_topology_cores(topology) != 1)
        return 4;
    for (int grain = TRM_GRAIN_CORE; grain <= TRM_GRAIN_NONE; grain++)
        if (trm_topology_bind(topology, (trm_grain)grain, 3, NULL))
            return 5;
    cpu_set_t now;
    if (sched_getaffinity(0, sizeof now, &now) || CPU_COUNT(&now) != 1 || !CPU_ISSET(cpu, &now))
        return 6;
    trm_topology_destroy(topology);
    return 0;
}

static void a_restricted_mask_is_respected(void **state)
{
    in_child(with_one_cpu);
}

/* On a made-up machine of two nodes with two cores each, of which the launcher gave this rank
 * one node: of four ranks two share it, and nobody knows which. */
static int half_a_machine(int cpu)
{
    cpu_set_t set;
    if (sched_getaffinity(0, sizeof set, &set) || !CPU_ISSET(0, &set) || !CPU_ISSET(1, &set))
        return 0; /* needs processors 0 and 1 */
    CPU_ZERO(&set);
    CPU_SET(0, &set);
    CPU_SET(1, &set);
    if (sched_setaffinity(0, sizeof set, &set))
        return 1;
    setenv("HWLOC_SYNTHETIC", "numa:2 core:2 pu:1", 1);
    setenv("HWLOC_THISSYSTEM", "1", 1);
    char text[TRM_PLACE_TEXT_BYTES];
    trm_topology *topology;
    if (trm_topology_create(&topology, NULL) || trm_topology_machine_cores(topology) != 4 ||
        trm_topology_cores(topology) != 2)
        return 2;
    trm_topology_describe(topology, TRM_GRAIN_CORE, 1, text, sizeof text);
    if (strcmp(text, "core 1 (cpus 1), NUMA node 0"))
        return 3;
    trm_topology_describe(topology, TRM_GRAIN_NUMA, 1, text, sizeof text);
    if (strcmp(text, "cpus 0-1, NUMA node 0"))
        return 4;
    trm_topology_share(topology, 3, 4, false);
    trm_topology_describe(topology, TRM_GRAIN_CORE, 0, text, sizeof text);
    if (trm_topology_cores(topology) != 1 || strcmp(text, "cpus 0-1"))
        return 5;
    trm_topology_destroy(topology);
    /* As many ranks as nodes: the node is this rank's own. */
    if (trm_topology_create(&topology, NULL))
        return 6;
    trm_topology_share(topology, 1, 2, false);
    trm_topology_describe(topology, TRM_GRAIN_CORE, 3, text, sizeof text);
    if (trm_topology_cores(topology) != 2 || strcmp(text, "core 1 (cpus 1), NUMA node 0"))
        return 7;
    trm_topology_destroy(topology);
    return 0;
}

/* A quota takes cores away, and no one in particular: others may have been given the same set. */
static int with_a_quota(int cpu)
{
    setenv("HWLOC_SYNTHETIC", "core:8 pu:1", 1);
    setenv("HWLOC_THISSYSTEM", "0", 1);
    char text[TRM_PLACE_TEXT_BYTES];
    trm_topology *topology;
    if (trm_topology_create(&topology, NULL))
        return 1;
    trm_topology_share(topology, 1, 2, true);
    trm_topology_limit(topology, 4); /* as many as it has */
    trm_topology_describe(topology, TRM_GRAIN_CORE, 1, text, sizeof text);
    if (trm_topology_cores(topology) != 4 || strncmp(text, "core 5", 6))
        return 2;
    trm_topology_divide(topology, 2); /* two processes, and four cores */
    trm_topology_describe(topology, TRM_GRAIN_CORE, 1, text, sizeof text);
    if (strcmp(text, "cpus 6-7, NUMA node 0"))
        return 4;
    trm_topology_describe(topology, TRM_GRAIN_CORE, 2, text, sizeof text);
    if (strcmp(text, "cpus 4-5, NUMA node 0"))
        return 5;
    trm_topology_divide(topology, 3); /* all alike: one core is left over */
    trm_topology_describe(topology, TRM_GRAIN_CORE, 1, text, sizeof text);
    if (strncmp(text, "core 5", 6))
        return 6;
    trm_topology_limit(topology, 3);
    trm_topology_describe(topology, TRM_GRAIN_CORE, 1, text, sizeof text);
    if (trm_topology_cores(topology) != 3 || strcmp(text, "cpus 4-7"))
        return 3;
    trm_topology_destroy(topology);
    return 0;
}

static void a_quota_takes_no_core_in_particular(void **state)
{
    in_child(with_a_quota);
}

static void a_part_of_the_machine_is_shared_by_number(void **state)
{
    in_child(half_a_machine);
}

static int bound_to_a_core(int cpu)
{
    trm_topology *topology;
    if (trm_topology_create(&topology, NULL))
        return 1;
    cpu_set_t before, now;
    sched_getaffinity(0, sizeof before, &before);
    for (unsigned i = 0; i < 2 * trm_topology_cores(topology); i++) {
        if (trm_topology_bind(topology, TRM_GRAIN_CORE, i, NULL))
            return 2;
        if (sched_getaffinity(0, sizeof now, &now) || CPU_COUNT(&now) < 1 ||
            CPU_COUNT(&now) > CPU_COUNT(&before))
            return 3;
        if (trm_topology_cores(topology) == (unsigned)CPU_COUNT(&before) && CPU_COUNT(&now) != 1)
            return 4;
    }
    trm_topology_destroy(topology);
    return 0;
}

static void binding_takes_one_core(void **state)
{
    in_child(bound_to_a_core);
}

static void the_launcher_says_which_rank(void **state)
{
    static const char *const names[] = {"OMPI_COMM_WORLD_LOCAL_RANK",
                                        "OMPI_COMM_WORLD_LOCAL_SIZE",
                                        "MPI_LOCALRANKID",
                                        "MPI_LOCALNRANKS",
                                        "PMI_LOCAL_RANK",
                                        "PMI_LOCAL_SIZE",
                                        "SLURM_LOCALID",
                                        "SLURM_NTASKS_PER_NODE",
                                        "SLURM_STEP_TASKS_PER_NODE",
                                        "SLURM_TASKS_PER_NODE"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        unsetenv(names[i]);
    uint32_t rank, ranks;
    trm_machine_local_rank(&rank, &ranks);
    assert_int_equal(rank, 0);
    assert_int_equal(ranks, 1);
    setenv("SLURM_LOCALID", "3", 1);
    setenv("SLURM_TASKS_PER_NODE", "8(x2),4", 1);
    trm_machine_local_rank(&rank, &ranks);
    assert_int_equal(rank, 3);
    assert_int_equal(ranks, 8);
    setenv("OMPI_COMM_WORLD_LOCAL_RANK", "1", 1);
    setenv("OMPI_COMM_WORLD_LOCAL_SIZE", "2", 1);
    trm_machine_local_rank(&rank, &ranks);
    assert_int_equal(rank, 1);
    assert_int_equal(ranks, 2);
    setenv("OMPI_COMM_WORLD_LOCAL_RANK", "7", 1); /* nonsense: not below the size */
    trm_machine_local_rank(&rank, &ranks);
    assert_int_equal(rank, 3);
    setenv("SLURM_LOCALID", "-1", 1);
    trm_machine_local_rank(&rank, &ranks);
    assert_int_equal(ranks, 1);
}

static void put(const char *root, const char *name, const char *text)
{
    char path[600];
    snprintf(path, sizeof path, "%s/%s", root, name);
    for (char *at = path + strlen(root) + 1; (at = strchr(at, '/')); at++) {
        *at = 0;
        mkdir(path, 0700);
        *at = '/';
    }
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static void memory_is_the_least_of_all(void **state)
{
    temp_tree tree;
    temp_tree_init(&tree);
    const char *root = tree.path;
    char proc[600], cgroup[600];
    snprintf(proc, sizeof proc, "%s/proc", root);
    snprintf(cgroup, sizeof cgroup, "%s/cgroup", root);
    assert_true(trm_machine_memory_at(proc, cgroup).bytes == 1ull << 30);
    put(root, "proc/meminfo", "MemTotal:  99 kB\nMemFree: 1 kB\nMemAvailable:    4194304 kB\n");
    assert_true(trm_machine_memory_at(proc, cgroup).bytes == 4ull << 30);
    /* Version 2: a limit above the process's own group; page cache can be given back. */
    put(root, "proc/self/cgroup", "0::/job/step\n");
    put(root, "cgroup/job/step/memory.max", "max\n");
    put(root, "cgroup/job/memory.max", "3221225472\n");
    assert_true(trm_machine_memory_at(proc, cgroup).bytes == 3ull << 30);
    put(root, "cgroup/job/memory.current", "2147483648\n");
    put(root, "cgroup/job/memory.stat", "anon 5\ninactive_file 1073741824\n");
    assert_true(trm_machine_memory_at(proc, cgroup).bytes == 2ull << 30);
    put(root, "cgroup/job/memory.current", "5368709120\n"); /* the limit was lowered since */
    assert_true(trm_machine_memory_at(proc, cgroup).bytes == 0);
    /* Version 1, and a path that is not there, as in a container. */
    put(root, "proc/self/cgroup", "4:memory:/not/here\n0::/\n");
    put(root, "cgroup/memory/memory.limit_in_bytes", "1073741824\n");
    assert_true(trm_machine_memory_at(proc, cgroup).bytes == 1ull << 30);
    put(root, "proc/self/cgroup", "0::/high\n"); /* it is slowed down above memory.high */
    put(root, "cgroup/high/memory.max", "max\n");
    put(root, "cgroup/high/memory.high", "1073741824\n");
    assert_true(trm_machine_memory_at(proc, cgroup).bytes == 1ull << 30);
    put(root, "proc/self/cgroup", "4:memory:/not/here\n0::/\n");
    put(root, "cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    assert_true(trm_machine_memory_at(proc, cgroup).bytes == 4ull << 30);
    temp_tree_close(&tree);
}

/* What trm_machine_quota_at finds when the process is in `groups`. */
static uint32_t quota_in(const temp_tree *tree, const char *groups)
{
    char proc[600], cgroup[600];
    snprintf(proc, sizeof proc, "%s/proc", tree->path);
    snprintf(cgroup, sizeof cgroup, "%s/cgroup", tree->path);
    put(tree->path, "proc/self/cgroup", groups);
    return trm_machine_quota_at(proc, cgroup);
}

static void the_smallest_quota_counts(void **state)
{
    temp_tree tree;
    temp_tree_init(&tree);
    const char *root = tree.path;
    assert_int_equal(quota_in(&tree, "0::/pod/box\n"), UINT32_MAX); /* nothing is there */
    /* Version 2, nested. */
    put(root, "cgroup/pod/box/cpu.max", "max 100000\n");
    assert_int_equal(quota_in(&tree, "0::/pod/box\n"), UINT32_MAX);
    put(root, "cgroup/pod/cpu.max", "350000 100000\n");
    assert_int_equal(quota_in(&tree, "0::/pod/box\n"), 4);
    put(root, "cgroup/pod/box/cpu.max", "25000 50000\n");
    assert_int_equal(quota_in(&tree, "0::/pod/box\n"), 1);
    assert_int_equal(quota_in(&tree, "0::/pod\n"), 4);
    assert_int_equal(quota_in(&tree, "0::/\n"), UINT32_MAX);
    put(root, "cgroup/cpu.max", "200000 100000\n"); /* in a container the root is its own group */
    assert_int_equal(quota_in(&tree, "0::/\n"), 2);
    put(root, "cgroup/cpu.max", "max 100000\n");
    /* Version 1: other controllers have "cpu" in their names. */
    put(root, "cgroup/cpu/slice/cpu.cfs_quota_us", "-1\n");
    put(root, "cgroup/cpu/slice/cpu.cfs_period_us", "100000\n");
    put(root, "cgroup/cpu/cpu.cfs_quota_us", "300000\n");
    put(root, "cgroup/cpu/cpu.cfs_period_us", "100000\n");
    assert_int_equal(quota_in(&tree, "3:cpuset:/\n2:cpuacct:/\n0::/\n"), UINT32_MAX);
    assert_int_equal(quota_in(&tree, "4:cpuacct,cpu:/slice\n0::/\n"), 3);
    put(root, "cgroup/cpu/slice/cpu.cfs_quota_us", "200001\n");
    assert_int_equal(quota_in(&tree, "4:cpu,cpuacct:/slice\n"), 3);
    put(root, "cgroup/cpu/slice/cpu.cfs_quota_us", "200000\n");
    assert_int_equal(quota_in(&tree, "4:cpu:/slice\n"), 2);
    assert_int_equal(quota_in(&tree, "4:cpu:/not/here\n"), 3);
    temp_tree_close(&tree);
}

static void slurm_gives_memory_by_what_it_counts(void **state)
{
    static const char *const names[] = {"SLURM_MEM_PER_NODE", "SLURM_MEM_PER_CPU", "SLURM_CPUS_ON_NODE"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        unsetenv(names[i]);
    setenv("SLURM_MEM_PER_CPU", "3", 1);
    assert_true(trm_machine_memory_bytes() > 15u << 20); /* of how many it does not know */
    setenv("SLURM_CPUS_ON_NODE", "5", 1);
    assert_int_equal(trm_machine_memory_bytes(), 15u << 20);
    setenv("SLURM_MEM_PER_NODE", "7", 1);
    assert_int_equal(trm_machine_memory_bytes(), 7u << 20);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        unsetenv(names[i]);
}

static void cached_files_count_as_free_in_both_versions(void **state)
{
    temp_tree tree;
    temp_tree_init(&tree);
    const char *root = tree.path, *cgroup = temp_tree_name(&tree, "c");
    put(root, "meminfo", "MemTotal: 99 kB\n");
    put(root, "memory.max", "1\n"); /* above the mount */
    put(root, "self/cgroup", "nonsense\n1:more\n3:cpu:/b\n2:blkio,memory:/a\n0::/a\n");
    assert_int_equal(trm_machine_memory_at(root, cgroup).bytes, 99 * 1024);
    put(root, "c/memory/a/memory.limit_in_bytes", "9000\n");
    put(root, "c/memory/a/memory.usage_in_bytes", "1000\n");
    put(root, "c/memory/a/memory.stat",
        "inactive_file 1\nactive_file 2\ntotal_inactive_file 300\ntotal_active_file 40\n");
    assert_int_equal(trm_machine_memory_at(root, cgroup).bytes, 8340);
    put(root, "c/a/memory.max", "7000\n");
    put(root, "c/a/memory.high", "8000\n");
    put(root, "c/a/memory.current", "1000\n");
    put(root, "c/a/memory.stat", "file 900\ninactive_file 500\nactive_file 60\n");
    assert_int_equal(trm_machine_memory_at(root, cgroup).bytes, 6560);
    put(root, "c/a/memory.current", "100\n"); /* the files are read at different moments */
    put(root, "c/a/memory.high", "5000\n");
    assert_int_equal(trm_machine_memory_at(root, cgroup).bytes, 5000);
    for (const char *const *bad = (const char *const[]){"5 0", "0 5", "5", "", NULL}; *bad; bad++) {
        put(root, "c/a/cpu.max", *bad);
        put(root, "c/cpu/b/cpu.cfs_quota_us", "5\n"); /* without a period */
        assert_int_equal(trm_machine_quota_at(root, cgroup), UINT32_MAX);
    }
    temp_tree_close(&tree);
}

static bool is_of_a(const char *variable)
{
    return variable[0] == 'A';
}

static int in_environments(int cpu)
{
    static const struct {
        const char *variables[5];
        uint32_t rank, ranks, mib; /* 0: not limited */
    } cases[] = {
        {{"MPI_LOCALRANKID=1", "MPI_LOCALNRANKS=3", "SLURM_LOCALID=0", "SLURM_NTASKS_PER_NODE=1"}, 1, 3, 0},
        {{"PMI_LOCAL_RANK=2", "PMI_LOCAL_SIZE=5"}, 2, 5, 0},
        {{"PALS_LOCAL_RANKID=3", "PALS_LOCAL_SIZE=4"}, 3, 4, 0},
        {{"SLURM_LOCALID=1", "SLURM_NTASKS_PER_NODE=6", "SLURM_TASKS_PER_NODE=9"}, 1, 6, 0},
        {{"SLURM_LOCALID=1", "SLURM_STEP_TASKS_PER_NODE=4,3", "SLURM_TASKS_PER_NODE=9"}, 1, 4, 0},
        {{"PMI_LOCAL_RANK=2", "PMI_LOCAL_SIZE=2"}, 0, 1, 0},
        {{"PMI_LOCAL_RANK=", "PMI_LOCAL_SIZE=2"}, 0, 1, 0},
        {{"PMI_LOCAL_RANK=1", "PMI_LOCAL_SIZE=65537"}, 0, 1, 0},
        {{"SLURM_MEM_PER_GPU=2", "SLURM_GPUS_ON_NODE=3", "SLURM_MEM_PER_NODE=9"}, 0, 1, 6},
        {{"SLURM_MEM_PER_NODE=0"}, 0, 1, 0}, /* --mem=0: all of it */
        {{"SLURM_MEM_PER_NODE=4G"}, 0, 1, 0},
        {{"SLURM_MEM_PER_NODE=4097"}, 0, 1, 0},
        {{"SLURM_MEM_PER_NODE=17592186044417"}, 0, 1, 0},
        {{"SLURM_MEM_PER_CPU=2", "SLURM_CPUS_ON_NODE=0"}, 0, 1, 0},
        {{"SLURM_MEM_PER_CPU=2", "SLURM_CPUS_ON_NODE=17592186044417"}, 0, 1, 0},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint32_t rank, ranks;
        environ = (char **)(uintptr_t)cases[i].variables;
        trm_machine_local_rank(&rank, &ranks);
        uint64_t mib = trm_machine_memory_bytes() >> 20;
        if (rank != cases[i].rank || ranks != cases[i].ranks ||
            (cases[i].mib ? mib != cases[i].mib : mib < 16))
            return 1 + (int)i;
    }
    char long_name[400];
    snprintf(long_name, sizeof long_name, "A%0300d=", 0);
    const char *variables[] = {"A=1", "AA=2", "B=3", "A_WITHOUT_VALUE", long_name, "AB=4", NULL};
    environ = (char **)(uintptr_t)variables;
    setrlimit(RLIMIT_CPU, &(struct rlimit){2, 2});
    trm_machine_forget(is_of_a);
    return getenv("A") || getenv("AA") || getenv("AB") || !getenv("B") ? 100 : 0;
}

static void the_environment_is_read_with_care(void **state)
{
    in_child(in_environments);
}

static int with_few_files(int cpu)
{
    struct rlimit files;
    getrlimit(RLIMIT_NOFILE, &files);
    rlim_t hard = files.rlim_max;
    const rlim_t cases[][3] = {
        {hard, hard, hard}, {50, hard, hard < TRM_FILES_MAX ? hard : TRM_FILES_MAX}, {50, 200, 200}};
    for (int i = 0; i < 3; i++) {
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){cases[i][0], cases[i][1]});
        trm_machine_raise_files();
        if (getrlimit(RLIMIT_NOFILE, &files) || files.rlim_cur != cases[i][2] ||
            files.rlim_max != cases[i][1])
            return 1 + i;
    }
    return 0;
}

static void the_limit_on_files_is_only_raised(void **state)
{
    in_child(with_few_files);
}

static void a_host_is_known_by_its_boot_and_its_processes(void **state)
{
    char id[64], digits[20];
    uint64_t boot, processes;
    struct stat space = {0};
    trm_machine_boot_id(id, sizeof id);
    trm_machine_identity(&boot, &processes);
    assert_int_equal(strlen(id), 36);
    snprintf(digits, sizeof digits, "%.8s%.4s%.4s", id, id + 9, id + 14);
    assert_int_equal(boot, strtoull(digits, NULL, 16));
    stat("/proc/self/ns/pid", &space);
    assert_int_equal(processes, space.st_ino);
}

/* ---- A machine of three nodes, each with four cores of two threads; hwloc's bindings are replaced ---- */

static struct {
    const char *given; /* NULL: the real calls are made */
    pid_t launcher;    /* has all processors; other processes have `given` */
    char cpus[64], nodes[64];
    bool refuses;
} made_up;

#pragma GCC visibility push(default) /* the linker also wraps what the MPI library refers to */
__typeof__(hwloc_get_cpubind) __real_hwloc_get_cpubind, __wrap_hwloc_get_cpubind;
__typeof__(hwloc_set_cpubind) __real_hwloc_set_cpubind, __wrap_hwloc_set_cpubind;
__typeof__(hwloc_get_proc_cpubind) __wrap_hwloc_get_proc_cpubind;
__typeof__(hwloc_set_membind) __wrap_hwloc_set_membind;
#pragma GCC visibility pop

int __wrap_hwloc_get_cpubind(hwloc_topology_t of, hwloc_cpuset_t set, int flags)
{
    return made_up.given ? hwloc_bitmap_list_sscanf(set, made_up.given)
                         : __real_hwloc_get_cpubind(of, set, flags);
}

int __wrap_hwloc_get_proc_cpubind(hwloc_topology_t of, hwloc_pid_t pid, hwloc_cpuset_t set, int flags)
{
    return hwloc_bitmap_list_sscanf(set, pid == made_up.launcher ? "0-99" : made_up.given);
}

int __wrap_hwloc_set_cpubind(hwloc_topology_t of, hwloc_const_cpuset_t set, int flags)
{
    hwloc_bitmap_list_snprintf(made_up.cpus, sizeof made_up.cpus, set);
    return made_up.given ? -made_up.refuses : __real_hwloc_set_cpubind(of, set, flags);
}

int __wrap_hwloc_set_membind(hwloc_topology_t of, hwloc_const_bitmap_t set, hwloc_membind_policy_t how,
                             int flags)
{
    if (flags == (HWLOC_MEMBIND_THREAD | HWLOC_MEMBIND_BYNODESET))
        hwloc_bitmap_list_snprintf(made_up.nodes, sizeof made_up.nodes, set);
    return -1; /* as in a container */
}

static trm_topology *create_with(const char *given)
{
    made_up.given = given;
    setenv("HWLOC_SYNTHETIC", "numa:3 core:4 pu:2", 1);
    trm_topology *topology = create();
    unsetenv("HWLOC_SYNTHETIC");
    return topology;
}

static void executors_are_bound_within_their_ranks_share(void **state)
{
    static const struct {
        const char *given;
        bool shared;
        unsigned rank, ranks, executors;
        trm_grain grain;
        unsigned index, cores;
        const char *cpus, *nodes;
    } cases[] = {
        {"0-23", false, 2, 5, 3, TRM_GRAIN_CORE, 4, 3, "10-11", "1"},
        {"0-23", true, 4, 5, 3, TRM_GRAIN_NONE, 0, 3, "18-23", ""},
        {"0-23", true, 29, 30, 2, TRM_GRAIN_CORE, 1, 1, "22-23", "2"},
        {"0-23", true, 1, 2, 6, TRM_GRAIN_NUMA, 1, 6, "16-23", "2"},
        {"0-23", true, 1, 2, 6, TRM_GRAIN_NUMA, 2, 6, "12-15", "1"},
        {"0-23", true, 0, 1, 5, TRM_GRAIN_CORE, 2, 12, "8-11", "1"},
        {"8-15", true, 1, 2, 2, TRM_GRAIN_CORE, 0, 2, "12-13", "1"},
        {"8-15", false, 1, 3, 4, TRM_GRAIN_CORE, 3, 4, "14-15", "1"},
        {"8-15", false, 1, 4, 2, TRM_GRAIN_CORE, 1, 2, "8-15", ""},
        {"8-15", false, 1, 30, 1, TRM_GRAIN_NUMA, 0, 1, "8-15", ""},
        {"8-9", false, 1, 30, 1, TRM_GRAIN_CORE, 0, 1, "8-9", "1"},
        {"3,17,50", false, 0, 1, 2, TRM_GRAIN_CORE, 1, 2, "17", "2"},
        {"50", false, 0, 1, 1, TRM_GRAIN_NONE, 0, 12, "0-23", ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        trm_err err;
        trm_topology *topology = create_with(cases[i].given);
        trm_topology_share(topology, cases[i].rank, cases[i].ranks, cases[i].shared);
        trm_topology_divide(topology, cases[i].executors);
        assert_int_equal(trm_topology_bind(topology, cases[i].grain, cases[i].index, &err), TRM_OK);
        assert_string_equal(made_up.cpus, cases[i].cpus);
        assert_string_equal(made_up.nodes, cases[i].nodes);
        assert_int_equal(trm_topology_cores(topology), cases[i].cores);
        made_up.refuses = true;
        assert_int_equal(trm_topology_bind(topology, cases[i].grain, cases[i].index, &err), TRM_ELAUNCH);
        assert_non_null(strstr(err.text, cases[i].cpus));
        trm_topology_destroy(topology);
        memset(&made_up, 0, sizeof made_up);
    }
}

/* A wrapper script between the launcher and the rank has the rank's set. */
static int below_a_wrapper(int cpu)
{
    int status;
    prctl(PR_SET_NAME, "a) S 1 (wrapper");
    if (fork() == 0) {
        trm_topology *bound = create_with("0-7");
        bool right = !trm_topology_set_is_shared(bound) && trm_topology_set_is_shared(create_with("0-30")) &&
                     trm_topology_launcher_cores(bound) == trm_topology_machine_cores(bound) &&
                     trm_topology_cores(bound) < trm_topology_machine_cores(bound);
        setenv(TRM_UNBOUND_VARIABLE, "1", 1);
        _exit(!right || !trm_topology_set_is_shared(bound));
    }
    return wait(&status) < 0 || status;
}

static void the_set_is_compared_with_the_launchers(void **state)
{
    static const char *const names[] = {"mpirun",  "orted",           "prted",      "prterun",
                                        "mpiexec", "hydra_pmi_proxy", "slurmstepd", "flux-shell"};
    made_up.launcher = getpid();
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        prctl(PR_SET_NAME, names[i]);
        in_child(below_a_wrapper);
    }
    prctl(PR_SET_NAME, "test_topology");
}

static void no_descriptor_is_left(void **state)
{
    OK(own_dir_enter());
    memory_is_the_least_of_all(state);
    a_host_is_known_by_its_boot_and_its_processes(state);
    OK(own_dir_leave());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cores_and_text_are_sane),
        cmocka_unit_test(a_shared_set_is_divided),
        cmocka_unit_test(a_restricted_mask_is_respected),
        cmocka_unit_test(binding_takes_one_core),
        cmocka_unit_test(a_part_of_the_machine_is_shared_by_number),
        cmocka_unit_test(the_launcher_says_which_rank),
        cmocka_unit_test(a_quota_takes_no_core_in_particular),
        cmocka_unit_test(memory_is_the_least_of_all),
        cmocka_unit_test(the_smallest_quota_counts),
        cmocka_unit_test(slurm_gives_memory_by_what_it_counts),
        cmocka_unit_test(cached_files_count_as_free_in_both_versions),
        cmocka_unit_test(the_environment_is_read_with_care),
        cmocka_unit_test(the_limit_on_files_is_only_raised),
        cmocka_unit_test(a_host_is_known_by_its_boot_and_its_processes),
        cmocka_unit_test(executors_are_bound_within_their_ranks_share),
        cmocka_unit_test(the_set_is_compared_with_the_launchers),
        cmocka_unit_test(no_descriptor_is_left),
    };
    return cmocka_run_group_tests_name("topology", tests, NULL, NULL);
}
