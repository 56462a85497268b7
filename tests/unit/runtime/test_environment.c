/* runtime/host/environment, runtime/host/variables: what an executor gets from the launcher's and the rank's
 * variables. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/environment.h"
#include "runtime/host/machine.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static trm_err err;

/* Sets each NAME=VALUE of a list separated by blanks. */
static void set_all(const char *list)
{
    char words[1024];
    snprintf(words, sizeof words, "%s", list);
    for (char *word = strtok(words, " "); word; word = strtok(NULL, " ")) {
        char *value = strchr(word, '=');
        *value = 0;
        setenv(word, value + 1, 1);
    }
}

static bool is_not_packed(const char *variable)
{
    return strncmp(variable, TRM_PACKED_VARIABLE, strlen(TRM_PACKED_VARIABLE)) != 0;
}

/* Packs the environment, and keeps only what mpirun forwards to another host. */
static void travel(void)
{
    assert_int_equal(trm_environment_pack(&err), TRM_OK);
    trm_machine_forget(is_not_packed);
}

/* Returns the executor's variables, each followed by a blank. */
static const char *entered(void)
{
    static char text[1024];
    size_t len = 0;
    text[0] = 0;
    trm_environment_enter();
    for (char **at = environ; at && *at; at++)
        len += (size_t)snprintf(text + len, sizeof text - len, "%s ", *at);
    return text;
}

static int clear(void **state)
{
    return clearenv();
}

static void the_executor_gets_the_users_variables_and_those_of_its_host(void **state)
{
    static const struct {
        const char *user, *rank, *executor;
    } cases[] = {
        {"", "A=1", ""},
        {"PATH=/venv A=", "PATH=/mpi:/venv B=1 OMPI_MCA_pml=ob1 SLURM_STEP_ID=0", "PATH=/venv A= "},
        {"OMPI_MCA_pml=ucx PMI_DEBUG=1", "OMPI_MCA_pml=ob1 PMI_RANK=0", "OMPI_MCA_pml=ucx PMI_DEBUG=1 "},
        {"PMIX_RANK=0 PMIX_MCA_gds=hash PMI_FD=3", "", "PMIX_MCA_gds=hash "},
        {"TRIREME_DEADLINE=1 TRIREME_KEEPS=1", "TRIREME_LAUNCH=1", "TRIREME_KEEPS=1 "},
        {"CUDA_VISIBLE_DEVICES=0", "", "CUDA_VISIBLE_DEVICES=0 "},
        {"CUDA_VISIBLE_DEVICES=0", "CUDA_VISIBLE_DEVICES=2,3", "CUDA_VISIBLE_DEVICES=2,3 "},
        {"A=1", "SLURMD_NODENAME=b", "SLURMD_NODENAME=b A=1 "},
        {"TMPDIR=/", "", "TMPDIR=/ "},
        {"TMPDIR=/", "TMPDIR=/own", "TMPDIR=/own "},
        {"TMPDIR=/proc/absent", "", ""},
        {"GIVEN=user NAMED=user", "GIVEN=option GIVEN_NOT=1", "GIVEN=option NAMED=user "},
    };
    static const char *const kept[] = {"GIVEN=option", "NAMED"};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        clearenv();
        set_all(cases[i].user);
        travel();
        set_all(cases[i].rank);
        assert_int_equal(trm_environment_unpack(kept, 2, &err), TRM_OK);
        assert_string_equal(entered(), cases[i].executor);
    }
}

static void hostname_names_the_executors_host(void **state)
{
    char host[256] = "";
    gethostname(host, sizeof host - 1);
    set_all("HOSTNAME=the-first-host");
    travel();
    set_all("HOSTNAME=the-first-host");
    assert_int_equal(trm_environment_unpack(NULL, 0, &err), TRM_OK);
    assert_string_equal(trm_environment_get("HOSTNAME"), host);
}

static void every_byte_survives_in_several_pieces(void **state)
{
    static char value[3 * TRM_PACKED_PIECE_BYTES];
    for (size_t i = 0; i + 1 < sizeof value; i++)
        value[i] = (char)(1 + i % 255);
    setenv("BASH_FUNC_module%%", value, 1);
    travel();
    assert_int_equal(trm_environment_unpack(NULL, 0, &err), TRM_OK);
    assert_string_equal(trm_environment_get("BASH_FUNC_module%%"), value);
    unsetenv("TRIREME_PACKED_2");
    assert_int_equal(trm_environment_unpack(NULL, 0, &err), TRM_ELAUNCH);
}

static void a_damaged_copy_is_refused(void **state)
{
    static const char *const cases[] = {
        "TRIREME_PACKED=",
        "TRIREME_PACKED=-1",
        "TRIREME_PACKED=4",
        "TRIREME_PACKED=4x TRIREME_PACKED_0=A=1,",
        "TRIREME_PACKED=8 TRIREME_PACKED_0=A=1,",
        "TRIREME_PACKED=3 TRIREME_PACKED_0=A=1",
        "TRIREME_PACKED=2 TRIREME_PACKED_0=A,",
        "TRIREME_PACKED=4 TRIREME_PACKED_0=A=%4",
        "TRIREME_PACKED=6 TRIREME_PACKED_0=A=%00,",
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        clearenv();
        set_all(cases[i]);
        assert_int_equal(trm_environment_unpack(NULL, 0, &err), TRM_ELAUNCH);
        assert_non_null(strstr(err.text, "has not reached this rank whole"));
    }
}

static void too_large_an_environment_is_refused(void **state)
{
    static char value[TRM_PACKED_PIECE_BYTES * TRM_PACKED_PIECES_MAX];
    memset(value, 'x', sizeof value - strlen("A=,"));
    setenv("A", value, 1);
    assert_int_equal(trm_environment_pack(&err), TRM_OK);
    setenv("B", "", 1);
    assert_int_equal(trm_environment_pack(&err), TRM_ELAUNCH);
    assert_non_null(strstr(err.text, "unset its largest variables"));
}

static void under_the_users_mpirun_only_the_ranks_variables_go(void **state)
{
    set_all("PATH=/a PMI_RANK=0 PMI_FD=5 OMPI_MCA_pml=ob1 OMPI_MCA_orte_launch=1 TRIREME_CHILD=1");
    assert_int_equal(trm_environment_unpack(NULL, 0, &err), TRM_OK);
    assert_null(trm_environment_get("PATH"));
    assert_string_equal(entered(), "PATH=/a OMPI_MCA_pml=ob1 ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_executor_gets_the_users_variables_and_those_of_its_host, clear),
        cmocka_unit_test_setup(hostname_names_the_executors_host, clear),
        cmocka_unit_test_setup(every_byte_survives_in_several_pieces, clear),
        cmocka_unit_test_setup(a_damaged_copy_is_refused, clear),
        cmocka_unit_test_setup(too_large_an_environment_is_refused, clear),
        cmocka_unit_test_setup(under_the_users_mpirun_only_the_ranks_variables_go, clear),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
