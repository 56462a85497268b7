/* launcher/hosts: which hosts a list and a hostfile name, who answers, and what is left of both. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/temp_tree.h"
#include "launcher/hosts.h"

#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static trm_err err;
static temp_tree tree;

static void gone(trm_hosts *hosts, const char *name)
{
    for (size_t i = 0; i < hosts->count; i++)
        if (strcmp(hosts->hosts[i].name, name) == 0) {
            hosts->hosts[i].answers = false;
            return;
        }
    fail_msg("%s is not among the hosts", name);
}

static void lists(void **state)
{
    static const struct {
        const char *list, *gone, *rest;
        size_t count;
        uint32_t all, left;
    } cases[] = {
        {"a:2,b:3,c", "b", "a:2,c", 3, 6, 3},
        {"a:2,b:3,c", "c", "a:2,b:3", 3, 6, 5},
        {"a", "a", "", 1, 1, 0},
        {"a,a,b", "b", "a,a", 2, 3, 2},
        {"a:*,b:2", "b", "a:*", 2, 0, 0},     /* as many as it has: not known here */
        {"+n1:2,a:2", "a", "+n1:2", 1, 4, 2}, /* relative to the allocation: kept */
        {"-v,a", "a", "-v", 1, 2, 1},         /* would be an option of the agent */
        {"$(touch x),a", "a", "$(touch x)", 1, 2, 1},
        {"u@a:4,b", "u@a", "b", 2, 5, 1},
        {"a:99999999999,b", "b", "a:99999999999", 2, 999991, 99999},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_hosts hosts;
        assert_int_equal(trm_hosts_init(&hosts, cases[i].list, NULL, &err), TRM_OK);
        assert_int_equal(hosts.count, cases[i].count);
        if (i + 1 < sizeof cases / sizeof cases[0])
            assert_int_equal(trm_hosts_slots(&hosts, true), cases[i].all);
        gone(&hosts, cases[i].gone);
        if (i + 1 < sizeof cases / sizeof cases[0])
            assert_int_equal(trm_hosts_slots(&hosts, false), cases[i].left);
        char *rest = trm_hosts_rest_of_list(&hosts, TRM_HOSTS_AS_GIVEN);
        assert_string_equal(rest, cases[i].rest);
        free(rest);
        trm_hosts_close(&hosts);
    }
}

static void hostfiles(void **state)
{
    static const char text[] =
        "# hosts\n\na slots=2 max_slots=4\n  b   slots = 3 # not c\nc max_slots=9 slots=1\n^d\nb slots=4";
    trm_hosts hosts;
    size_t len;
    const char *path = temp_tree_name(&tree, "hosts");
    assert_int_equal(trm_fs_write_whole(trm_fs_posix(), path, text, sizeof text - 1, 0, &err), TRM_OK);
    assert_int_equal(trm_hosts_init(&hosts, NULL, path, &err), TRM_OK);
    assert_int_equal(hosts.count, 3);
    assert_int_equal(trm_hosts_slots(&hosts, true), 0); /* ^d has none */
    gone(&hosts, "b");
    char *rest = trm_hosts_rest_of_file(&hosts, TRM_HOSTS_AS_GIVEN, &len);
    rest[len] = 0;
    assert_string_equal(rest, "# hosts\n\na slots=2 max_slots=4\nc max_slots=9 slots=1\n^d\n");
    free(rest);
    trm_hosts_close(&hosts);
    static const char simple[] = "a slots=2\nb slots=3\n";
    assert_int_equal(trm_fs_write_whole(trm_fs_posix(), path, simple, sizeof simple - 1, 0, &err), TRM_OK);
    assert_int_equal(trm_hosts_init(&hosts, NULL, path, &err), TRM_OK);
    assert_int_equal(trm_hosts_slots(&hosts, true), 5);
    gone(&hosts, "a");
    assert_int_equal(trm_hosts_slots(&hosts, false), 3);
    trm_hosts_close(&hosts);
    static const char mixed[] = "a slots=2 max_slots=4\nb:3 binding=rr\nc\nfe80::1:2\nd:4\ne:5\n";
    assert_int_equal(trm_fs_write_whole(trm_fs_posix(), path, mixed, sizeof mixed - 1, 0, &err), TRM_OK);
    assert_int_equal(trm_hosts_init(&hosts, NULL, path, &err), TRM_OK);
    assert_int_equal(hosts.count, 6);
    gone(&hosts, "d");
    rest = trm_hosts_rest_of_file(&hosts, TRM_HOSTS_FOR_HYDRA, &len);
    rest[len] = 0;
    assert_string_equal(rest, "a:2\nb:3 binding=rr\nc\nfe80::1:2\ne:5\n");
    free(rest);
    trm_hosts_close(&hosts);
    assert_int_equal(trm_hosts_init(&hosts, NULL, temp_tree_name(&tree, "nowhere"), &err), TRM_EINPUT);
}

static void agents(void **state)
{
    static const struct {
        const char *text, *first, *last;
        unsigned count;
    } cases[] = {{"sh", "sh", "sh", 1},
                 {"sh -c x", "sh", "x", 3},
                 {"there-is-no-such-program -q : sh  -x", "sh", "-x", 2},
                 {"there-is-no-such-program -q", "there-is-no-such-program", "-q", 2},
                 {" : ", NULL, NULL, 0}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[256], *words[TRM_AGENT_WORDS_MAX];
        snprintf(text, sizeof text, "%s", cases[i].text);
        unsigned count = trm_agent_words(text, words);
        assert_int_equal(count, cases[i].count);
        if (!count)
            continue;
        assert_string_equal(words[0], cases[i].first);
        assert_string_equal(words[count - 1], cases[i].last);
    }
}

static int children_fd(void)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    sigaddset(&set, SIGUSR1);
    sigprocmask(SIG_BLOCK, &set, NULL);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* The agent is a script that knows who is there, and that would fall for a shell's characters. */
static void hosts_are_asked(void **state)
{
    char agent[600];
    const char *path = temp_tree_name(&tree, "agent");
    FILE *out = fopen(path, "w");
    fprintf(out, "#!/bin/sh\n[ \"$2 $3\" = 'true ' ] || exit 9\ncase $1 in up*) exit 0;; esac\nexit 255\n");
    fclose(out);
    assert_int_equal(chmod(path, 0700), 0);
    snprintf(agent, sizeof agent, "%s", path);
    setenv("OMPI_MCA_plm_rsh_agent", agent, 1);
    trm_options options = {.ranks = 1};
    trm_hosts hosts;
    int fd = children_fd();
    char list[4096] = "localhost,up.invalid,down.invalid";
    for (unsigned i = 0; i < 2 * TRM_HOSTS_AT_ONCE; i++)
        snprintf(list + strlen(list), sizeof list - strlen(list), ",%s%u.invalid", i % 3 ? "up" : "down", i);
    assert_int_equal(trm_hosts_init(&hosts, list, NULL, &err), TRM_OK);
    assert_true(trm_hosts_ask(&hosts, &options, fd));
    for (size_t i = 0; i < hosts.count; i++)
        assert_true(hosts.hosts[i].answers == (strncmp(hosts.hosts[i].name, "down", 4) != 0));
    /* A person's signal ends it. */
    kill(getpid(), SIGUSR1);
    assert_false(trm_hosts_ask(&hosts, &options, fd));
    trm_hosts_close(&hosts);
    /* An agent among mpirun's options comes before the environment. */
    char words[3][32] = {"--mca", "plm_rsh_agent", "false"};
    options.mpirun_options_count = 3;
    for (unsigned i = 0; i < 3; i++)
        options.mpirun_options[i] = words[i];
    assert_int_equal(trm_hosts_init(&hosts, "up.invalid", NULL, &err), TRM_OK);
    assert_true(trm_hosts_ask(&hosts, &options, fd));
    assert_false(hosts.hosts[0].answers);
    trm_hosts_close(&hosts);
    /* Open MPI 5 and MPICH have other names for it. */
    options.mpirun_options_count = 0;
    unsetenv("OMPI_MCA_plm_rsh_agent");
    static const char *const variables[] = {"PRTE_MCA_plm_ssh_agent", "HYDRA_LAUNCHER_EXEC"};
    for (unsigned i = 0; i < 2; i++) {
        setenv(variables[i], agent, 1);
        assert_int_equal(trm_hosts_init(&hosts, "up.invalid,down.invalid", NULL, &err), TRM_OK);
        assert_true(trm_hosts_ask(&hosts, &options, fd));
        assert_true(hosts.hosts[0].answers && !hosts.hosts[1].answers);
        trm_hosts_close(&hosts);
        unsetenv(variables[i]);
    }
    close(fd);
}

/* Its agent hangs, as with a host that has lost its power: it is waited for, TRM_HOSTS_WAIT_MS, and left out.
 */
static void who_does_not_answer_in_time_is_left_out(void **state)
{
    const char *path = temp_tree_text(&tree, "hangs", "#!/bin/sh\nsleep 1000 & wait\n");
    int held[2]; /* by every process of the probe */
    assert_int_equal(pipe(held), 0);
    assert_int_equal(chmod(path, 0700), 0);
    setenv("OMPI_MCA_plm_rsh_agent", path, 1);
    trm_options options = {.ranks = 1};
    trm_hosts hosts;
    int fd = children_fd();
    assert_int_equal(trm_hosts_init(&hosts, "localhost,silent.invalid", NULL, &err), TRM_OK);
    assert_true(trm_hosts_ask(&hosts, &options, fd));
    assert_false(hosts.hosts[1].answers);
    close(held[1]);
    assert_int_equal(poll(&(struct pollfd){.fd = held[0]}, 1, 60000), 1);
    close(held[0]);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
    trm_hosts_close(&hosts);
    unsetenv("OMPI_MCA_plm_rsh_agent");
    close(fd);
}

static int begin(void **state)
{
    temp_tree_init(&tree);
    return 0;
}

static int end(void **state)
{
    temp_tree_close(&tree);
    return 0;
}

static void slots(void **state)
{
    static const struct {
        const char *list, *file;
        uint32_t slots;
    } cases[] = {{NULL, "# a slots=7\n\r\n\tb\tslots = 12\r\n", 12},
                 {NULL, "a max_slots=9 slots=1\nb:20", 21},
                 {NULL, "a:3 # slots=2", 3},
                 {NULL, "fe80:1::2", 0},
                 {NULL, "a\nb:2", 0},
                 {"a:2,,b", "a slots=4\nb slots=8", 3}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_hosts hosts;
        assert_int_equal(
            trm_hosts_init(&hosts, cases[i].list, temp_tree_text(&tree, "hosts", cases[i].file), &err),
            TRM_OK);
        assert_int_equal(trm_hosts_slots(&hosts, true), cases[i].slots);
        trm_hosts_close(&hosts);
    }
}

static void what_exceeds_the_limits_is_kept_and_not_probed(void **state)
{
    static char list[8 * TRM_HOSTS_MAX];
    trm_hosts hosts;
    char *end = list + sprintf(list, "%0*d", (int)TRM_HOST_NAME_BYTES, 0), *words[TRM_AGENT_WORDS_MAX];
    for (unsigned i = 0; i <= TRM_HOSTS_MAX; i++)
        end += sprintf(end, ",%u", i);
    assert_int_equal(trm_hosts_init(&hosts, list, NULL, &err), TRM_OK);
    assert_int_equal(hosts.count, TRM_HOSTS_MAX);
    assert_string_equal(hosts.hosts[0].name, "0");
    assert_int_equal(trm_hosts_slots(&hosts, false), TRM_HOSTS_MAX + 2);
    trm_hosts_close(&hosts);
    for (char *comma = list; (comma = strchr(comma, ','));)
        *comma = ' ';
    assert_int_equal(trm_agent_words(list, words), TRM_AGENT_WORDS_MAX);
}

static void this_host_needs_no_agent(void **state)
{
    char list[512] = "203.0.113.1,203.0.113.2,me@127.0.0.1,", option[] = "-launcher-exec";
    char *agent = temp_tree_text(&tree, "dies", "#!/bin/sh\n[ $1 = 203.0.113.2 ] || kill -9 $$\n");
    trm_options options = {.mpirun_options = {option, agent}, .mpirun_options_count = 2};
    trm_hosts hosts;
    int fd = children_fd();
    assert_true(chmod(agent, 0700) == 0 && gethostname(list + strlen(list), 256) == 0);
    assert_int_equal(trm_hosts_init(&hosts, list, NULL, &err), TRM_OK);
    assert_true(trm_hosts_ask(&hosts, &options, fd));
    for (size_t i = 0; i < hosts.count; i++)
        assert_int_equal(hosts.hosts[i].answers, i > 0);
    trm_hosts_close(&hosts);
    close(fd);
}

static void the_default_agent_asks_for_no_password(void **state)
{
    char *path = strdup(getenv("PATH"));
    trm_hosts hosts;
    int fd = children_fd();
    chmod(temp_tree_text(&tree, "ssh", "#!/bin/sh\n[ \"$1 $2\" = '-o BatchMode=yes' ]\n"), 0700);
    setenv("PATH", tree.path, 1);
    setenv("HYDRA_LAUNCHER_EXEC", "", 1); /* is none */
    assert_int_equal(trm_hosts_init(&hosts, "203.0.113.1", NULL, &err), TRM_OK);
    assert_true(trm_hosts_ask(&hosts, &(trm_options){0}, fd) && hosts.hosts[0].answers);
    trm_hosts_close(&hosts);
    setenv("PATH", path, 1);
    free(path);
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists),
        cmocka_unit_test(hostfiles),
        cmocka_unit_test(agents),
        cmocka_unit_test(hosts_are_asked),
        cmocka_unit_test(who_does_not_answer_in_time_is_left_out),
        cmocka_unit_test(slots),
        cmocka_unit_test(what_exceeds_the_limits_is_kept_and_not_probed),
        cmocka_unit_test(this_host_needs_no_agent),
        cmocka_unit_test(the_default_agent_asks_for_no_password),
    };
    return cmocka_run_group_tests(tests, begin, end);
}
