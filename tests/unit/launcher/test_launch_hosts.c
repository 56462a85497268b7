/* launcher/launch_hosts, launcher/slurm_hosts: the hosts and ranks that each launcher is given in each kind
 * of allocation. Scripts stand in for squeue and srun. */
#include "config.h" /* system extensions, before any header of the system */

#include "launcher/launch_hosts.h"
#include "runtime/host/machine.h"
#include "tests/support/command_case.h"

#include <signal.h>
#include <sys/signalfd.h>

#define SLURM "SLURM_JOB_ID=7 SLURM_JOB_NODELIST=n[1-3] SLURM_JOB_CPUS_PER_NODE=64(x3) "
#define ONE_TASK SLURM "SLURM_NTASKS=3 SLURM_TASKS_PER_NODE=1(x3) "
#define TASKS SLURM "SLURM_NTASKS=7 SLURM_TASKS_PER_NODE=3,2(x2) "
#define PBS "PBS_JOBID=1 PBS_NODEFILE="

static trm_options options;
static trm_mpirun command;
static trm_launch_hosts hosts;

__typeof__(trm_machine_quota) __wrap_trm_machine_quota;
uint32_t __wrap_trm_machine_quota(void)
{
    return getenv("QUOTA") ? 0 : UINT32_MAX;
}

static void install(const char *path, const char *text)
{
    put_file(path, text);
    assert_int_equal(chmod(path, 0700), 0);
}

/* "RANKS/PER-HOST/HOSTS LIST FILE" */
static const char *described(void)
{
    static char text[9000];
    const trm_mpirun_where *where = &hosts.where;
    snprintf(text, sizeof text, "%u/%u/%u%s%s%s%s", where->ranks, where->per_host, where->hosts_count,
             where->hosts ? " " : "", where->hosts ? where->hosts : "", where->hostfile ? " " : "",
             where->hostfile ? text_of(where->hostfile) : "");
    return text;
}

/* squeue prints $LISTED or $GRES, and srun fails on the hosts in $DEAD. */
static const char *first(trm_launcher_kind kind, const char *line)
{
    char whole[512];
    start_afresh();
    install("bin/squeue", "#!/bin/sh\ncase $5 in *%b) LISTED=$GRES; esac\n"
                          "echo '8 n9'; echo \"7 $LISTED\"\n");
    install("bin/srun", "#!/bin/sh\nfor word; do host=$last; last=$word; done; echo $host >>probes\n"
                        "[ $last != echo ] || { [ -z \"$DEAD\" ] && echo && echo && echo; exit; }\n"
                        "case $DEAD in *$host*) exit 1; esac\n");
    install("bin/scontrol", "#!/bin/sh\necho ' Nodes=n1 GRES=gpu:4(IDX:0-3)'; echo ' Nodes=n[2-3] GRES='\n");
    put_file("nodes", "a\nb\n");
    put_file("slots", "a\na\nb\nb\n");
    put_file("file", "a slots=2\n# c\nb slots=3\n");
    snprintf(whole, sizeof whole, "PATH=bin:/usr/bin:/bin HWLOC_SYNTHETIC=pu:48 %s -o o", line);
    read_options(&options, whole);
    options.shuffles = true;
    command = (trm_mpirun){.launcher = &trm_launchers[kind], .is_script = getenv("SCRIPT")};
    trm_launch_hosts_init(&hosts, &options, &command);
    capture();
    trm_status status = trm_launch_hosts_check(&hosts, -1, NULL);
    restore_fds();
    assert_int_equal(status, TRM_OK);
    return described();
}

static const char *again(const char *dead)
{
    sigset_t set, before;
    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    sigprocmask(SIG_BLOCK, &set, &before);
    int fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    setenv("DEAD", dead, 1);
    capture();
    trm_status status = trm_launch_hosts_choose(&hosts, fd, NULL);
    restore_fds();
    close(fd);
    sigprocmask(SIG_SETMASK, &before, NULL);
    assert_int_equal(status, TRM_OK);
    return described();
}

static void end(void)
{
    trm_launch_hosts_close(&hosts);
    trm_options_close(&options);
}

static void each_allocation_is_placed(void **state)
{
    static const struct {
        trm_launcher_kind kind;
        const char *line, *where;
    } cases[] = {
        {TRM_LAUNCHER_OPEN, SLURM "SLURM_TASKS_PER_NODE=64(x3) j", "0/4/3"},
        {TRM_LAUNCHER_OPEN, ONE_TASK "j", "0/4/3"},
        {TRM_LAUNCHER_OPEN, ONE_TASK "SLURM_CPUS_ON_NODE=96 j", "0/2/3"}, /* two threads per core */
        {TRM_LAUNCHER_OPEN, TASKS "j", "0/0/3"},
        {TRM_LAUNCHER_OPEN, TASKS "QUOTA=1 j", "0/1/3"},
        {TRM_LAUNCHER_OPEN, ONE_TASK "j -n 5", "5/0/3"},
        {TRM_LAUNCHER_OPEN, ONE_TASK "SCRIPT=1 j", "0/0/0"},
        {TRM_LAUNCHER_OPEN, ONE_TASK "j --mpirun-option=-x --mpirun-option=n", "0/4/3"},
        {TRM_LAUNCHER_OPEN, ONE_TASK "j --mpirun-option=-np --mpirun-option=2", "0/0/0"},
        {TRM_LAUNCHER_OPEN, "j --cores 2 --mpirun-option=--host=a", "0/1/0"},
        {TRM_LAUNCHER_OPEN, "j --cores 2 --mpirun-option=--map-by=numa", "0/0/0"},
        {TRM_LAUNCHER_OPEN, "j --host a,b", "0/0/2 a,b"},
        {TRM_LAUNCHER_OPEN, "j --voters 3", "0/0/0"},
        {TRM_LAUNCHER_OPEN, PBS "nodes j", "0/3/2 a\nb\n"},
        {TRM_LAUNCHER_HYDRA, "HWLOC_SYNTHETIC=pu:384 j", "0/2/1"},
        {TRM_LAUNCHER_SRUN, ONE_TASK "j", "12/4/3"},
        {TRM_LAUNCHER_SRUN, ONE_TASK "SCRIPT=1 j", "12/4/3"},
        {TRM_LAUNCHER_SRUN, TASKS "j", "7/0/3"},
        {TRM_LAUNCHER_SRUN, SLURM "j --executors 2", "3/0/3"},
        {TRM_LAUNCHER_SRUN, ONE_TASK "j --mpirun-option=-N2", "0/0/0"},
        {TRM_LAUNCHER_SRUN, ONE_TASK "j --host n1:2,n3:2 --hostfile file", "4/0/2 n1,n3"},
        {TRM_LAUNCHER_PALS, PBS "nodes j", "6/3/2 a\nb\n"},
        {TRM_LAUNCHER_PALS, PBS "slots j", "4/0/2 a\nb\n"},
        {TRM_LAUNCHER_PALS, "j --hostfile file", "5/0/2 a\nb\n"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        const char *where = first(cases[i].kind, cases[i].line);
        if (strcmp(where, cases[i].where) != 0)
            fail_msg("%s: %s, not %s", cases[i].line, where, cases[i].where);
        end();
    }
}

static void steps_ask_for_all_gpus_and_keep_other_resources(void **state)
{
    static const char *const names[] = {"GPUS", "GPUS_PER_TASK", "TRES_PER_TASK", "GPUS_PER_SOCKET", "GRES"};
    static const char *const cases[][2] = {
        {SLURM "SLURM_GPUS=a100:10 GRES=N/A j", "GPUS_PER_SOCKET=1 "},
        {SLURM "SLURM_TRES_PER_TASK=cpu=2,gres/gpu=1 j", "GPUS_PER_SOCKET=1 "},
        {SLURM "SLURM_GPUS_PER_TASK=1 GRES=gres/nic:1 j", "GPUS_PER_SOCKET=1 GRES=nic:1 "},
        {SLURM "GRES=gres:gpu,gres:gpumem:8,ssd j --gpus 1", "GPUS_PER_SOCKET=1 GRES=gpumem:8,ssd "},
        {SLURM "SLURM_GPUS_ON_NODE=1 GRES=gres/shard:2 j", ""},
        {SLURM "SLURM_GPUS=0 GRES=gres/gpu:0 j --gpus 1", "GPUS=0 "},
        {SLURM "SLURM_GPUS=6 j --mpirun-option=--gpus=3", "GPUS=6 "},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        char text[256] = "", name[64];
        first(TRM_LAUNCHER_SRUN, cases[i][0]);
        for (size_t j = 0; j < COUNT(names); j++) {
            snprintf(name, sizeof name, "SLURM_%s", names[j]);
            if (getenv(name))
                APPEND(text, "%s=%s ", names[j], getenv(name));
        }
        assert_string_equal(text, cases[i][1]);
        end();
    }
    first(TRM_LAUNCHER_SRUN, SLURM "SLURM_JOB_GPUS=0,1 CUDA_VISIBLE_DEVICES=1 j --gpus 1");
    assert_has(here.said, "CUDA_VISIBLE_DEVICES lists only some");
    end();
}

static void a_host_that_slurm_has_taken_is_left_out_at_once(void **state)
{
    assert_string_equal(first(TRM_LAUNCHER_OPEN, TASKS "LISTED=n[1,3] SLURM_GPUS=6 j -n 7"),
                        "5/0/2 n1:3,n3:2");
    assert_has(here.said, "left out: n2\n");
    assert_null(getenv("SLURM_GPUS"));
    assert_string_equal(text_of("probes"), "(missing)");
    end();
    assert_string_equal(first(TRM_LAUNCHER_HYDRA, SLURM "LISTED=n2 j --executors 1"), "0/0/1 n2:64");
    end();
    assert_string_equal(first(TRM_LAUNCHER_OPEN, SLURM "LISTED=n2 j --mpirun-option=-H"), "0/0/0");
    end();
    assert_string_equal(first(TRM_LAUNCHER_SRUN, ONE_TASK "LISTED=other j"), "12/4/3");
    end();
}

static void a_relaunch_probes_the_hosts(void **state)
{
    first(TRM_LAUNCHER_SRUN, ONE_TASK "LISTED=n[1-3] j");
    assert_string_equal(again(""), "12/4/3");
    assert_string_equal(text_of("probes"), "3\n"); /* one step for all */
    assert_string_equal(again("n1"), "8/4/2 n2,n3");
    assert_string_equal(again("n1 n2 n3"), "12/4/3"); /* srun itself has failed */
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        command_test(each_allocation_is_placed),
        command_test(steps_ask_for_all_gpus_and_keep_other_resources),
        command_test(a_host_that_slurm_has_taken_is_left_out_at_once),
        command_test(a_relaunch_probes_the_hosts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
