/* runtime/host/allocation: the host lists of Slurm, OpenPBS and LSF; and the ranks of a host under Flux. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/allocation.h"
#include "runtime/host/machine.h"
#include "runtime/host/slurm_memory.h"
#include "tests/support/command_case.h"

typedef bool parser(trm_allocation *self, const char *text);

static const char *hosts_of(parser *parse, const char *text)
{
    static char out[256];
    trm_allocation allocation = {0};
    bool good = parse(&allocation, text);
    out[0] = 0;
    for (uint32_t i = 0; i < allocation.count; i++)
        APPEND(out, allocation.hosts[i].slots ? "%s:%u " : "%s ", allocation.hosts[i].name,
               allocation.hosts[i].slots);
    trm_allocation_close(&allocation);
    return good ? out : "refused";
}

static void slurm_ranges_are_expanded(void **state)
{
    static const char *const bad[] = {"",
                                      "a,",
                                      ",a",
                                      "a[",
                                      "a[]",
                                      "a[1",
                                      "a[2-1]",
                                      "a[1-]",
                                      "a[1,]",
                                      "a[1;2]",
                                      "a]",
                                      "-a",
                                      "a b",
                                      "a[[1]]",
                                      "a[1-99999]",
                                      "a[1234567890]",
                                      "[1][1][1][1][1][1][1][1][1]"};
    assert_string_equal(hosts_of(trm_allocation_add_slurm, "a"), "a ");
    assert_string_equal(hosts_of(trm_allocation_add_slurm, "n[08-10,7],gpu1,x[9-10].y"),
                        "n08 n09 n10 n7 gpu1 x9.y x10.y ");
    assert_string_equal(hosts_of(trm_allocation_add_slurm, "r[1-2]n[1,3-4]"),
                        "r1n1 r1n3 r1n4 r2n1 r2n3 r2n4 ");
    for (size_t i = 0; i < COUNT(bad); i++)
        assert_string_equal(hosts_of(trm_allocation_add_slurm, bad[i]), "refused");
}

static void slurm_counts_are_found_by_index(void **state)
{
    static const uint32_t counts[] = {72, 72, 36, 8, 8, 8, 0};
    static const char *const bad[] = {NULL, "", "x", "4(x", "4(x2", "4(2)", "4G", "-4", "65537", "4(x0)"};
    for (uint32_t i = 0; i < COUNT(counts); i++)
        assert_int_equal(trm_slurm_count_at("72(x2),36,8(x3)", i), counts[i]);
    for (size_t i = 0; i < COUNT(bad); i++)
        assert_int_equal(trm_slurm_count_at(bad[i], 0), 0);
}

static void slots_of_a_host_are_summed(void **state)
{
    assert_string_equal(hosts_of(trm_allocation_add_pbs, "ab\na\r\n\nab\nab"), "ab:3 a:1 ");
    assert_string_equal(hosts_of(trm_allocation_add_pbs, "a/b\n"), "refused");
    assert_string_equal(hosts_of(trm_allocation_add_lsf, "a 1 b 42 a 2 "), "a:3 b:42 ");
    assert_string_equal(hosts_of(trm_allocation_add_lsf, "a 1 b"), "refused");
    assert_string_equal(hosts_of(trm_allocation_add_lsf, "a 1b 2"), "refused");
}

static void a_malformed_allocation_has_no_hosts(void **state)
{
    trm_allocation allocation;
    setenv("SLURM_JOB_ID", "1", 1);
    setenv("SLURM_JOB_NODELIST", "a,b,c[", 1);
    trm_allocation_read(&allocation);
    assert_true(allocation.system == TRM_BATCH_SLURM && allocation.count == 0);
    trm_allocation_close(&allocation);
}

static const char *local_rank(const char *variables)
{
    static char text[32];
    uint32_t rank, ranks;
    split("run", variables);
    trm_machine_local_rank(&rank, &ranks);
    snprintf(text, sizeof text, "%u of %u", rank, ranks);
    return text;
}

static void a_step_counts_the_ranks_of_its_own_host(void **state)
{
    assert_string_equal(
        local_rank(
            "SLURM_LOCALID=1 SLURM_NODEID=2 SLURM_STEP_TASKS_PER_NODE=3(x2),2 SLURM_NTASKS_PER_NODE=5"),
        "1 of 2");
}

static void flux_is_asked_once_for_an_uneven_spread(void **state)
{
    put_file("flux",
             "#!/bin/sh\necho \"$*\" >>asked\ncase $3 in --nodeid=7) echo 1 ;; --ntasks=1) echo 6 ;; esac\n");
    assert_int_equal(chmod("flux", 0700), 0);
    assert_string_equal(local_rank("PATH=. SLURM_LOCALID=0 SLURM_STEP_TASKS_PER_NODE=1 FLUX_JOB_ID=f1 "
                                   "FLUX_TASK_RANK=7 FLUX_TASK_LOCAL_ID=5 FLUX_JOB_SIZE=8 FLUX_JOB_NNODES=1"),
                        "5 of 8");
    assert_string_equal(local_rank("FLUX_JOB_NNODES=2"), "5 of 6");
    assert_string_equal(local_rank("FLUX_TASK_LOCAL_ID=0"), "0 of 6");
    assert_string_equal(text_of("asked"), "job taskmap --nodeid=7 f1\njob taskmap --ntasks=1 f1\n");
}

static const char *memory_if_scontrol_says(const char *answer)
{
    static char setting[TRM_MEMORY_ORIGIN_BYTES];
    char script[128];
    snprintf(script, sizeof script, "#!/bin/sh\n[ \"$*\" = 'show job 7' ] && echo '%s'\n", answer);
    put_file("scontrol", script);
    assert_int_equal(chmod("scontrol", 0700), 0);
    split("run", "PATH=. SLURM_JOB_ID=7 SLURM_CPUS_ON_NODE=2 SLURM_MEM_PER_NODE=400 SLURM_MEM_PER_CPU=900");
    trm_slurm_memory_forget_inherited();
    trm_slurm_memory_bytes(setting, sizeof setting);
    return setting;
}

static void only_the_memory_that_this_job_has_asked_for_counts(void **state)
{
    assert_string_equal(memory_if_scontrol_says("   MinCPUsNode=1 MinMemoryNode=0 MinTmpDiskNode=0"), "");
    assert_string_equal(memory_if_scontrol_says("   MinMemoryCPU=900M"), "SLURM_MEM_PER_CPU=900");
    assert_string_equal(memory_if_scontrol_says("   MinMemoryNode=400M"), "SLURM_MEM_PER_NODE=400");
    assert_string_equal(memory_if_scontrol_says(""), "SLURM_MEM_PER_NODE=400");
}

static void the_limit_of_the_jobs_cgroup_outweighs_the_variables(void **state)
{
    clearenv();
    setenv("SLURM_MEM_PER_NODE", "400", 1);
    put_file("meminfo", "MemAvailable: 8388608 kB\n");
    put_file("self/cgroup", "0::/slurm/job_7/step_0\n");
    put_file("groups/slurm/memory.max", "4294967296\n");
    assert_string_equal(trm_machine_memory_at(".", "groups").origin, "SLURM_MEM_PER_NODE=400");
    put_file("groups/slurm/job_7/memory.max", "2147483648\n");
    assert_int_equal(trm_machine_memory_at(".", "groups").bytes, 2ull << 30);
    assert_string_equal(trm_machine_memory_at(".", "groups").origin, "the memory of the Slurm job");
}

static void an_element_of_an_array_is_labelled_as_such(void **state)
{
    char label[64];
    setenv("SLURM_JOB_ID", "7030", 1);
    setenv("SLURM_ARRAY_JOB_ID", "7030", 1);
    setenv("SLURM_ARRAY_TASK_ID", "20", 1);
    trm_allocation_label(label, sizeof label);
    assert_string_equal(label, "Slurm job 7030_20");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        command_test(slurm_ranges_are_expanded),
        command_test(slurm_counts_are_found_by_index),
        command_test(slots_of_a_host_are_summed),
        command_test(a_malformed_allocation_has_no_hosts),
        command_test(a_step_counts_the_ranks_of_its_own_host),
        command_test(only_the_memory_that_this_job_has_asked_for_counts),
        command_test(the_limit_of_the_jobs_cgroup_outweighs_the_variables),
        command_test(flux_is_asked_once_for_an_uneven_spread),
        command_test(an_element_of_an_array_is_labelled_as_such),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
