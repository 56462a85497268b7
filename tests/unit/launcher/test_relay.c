/* launcher/relay: marked lines are taken out, mpirun's noise too, and nothing else is lost, however
 * the bytes come. */
#include "config.h" /* system extensions, before any header of the system */

#include "launcher/relay.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#define TOKEN "0123456789abcdef"

typedef struct seen {
    char shown[65536], told[4096];
    size_t shown_len;
} seen;

static void show(void *context, const char *text, size_t len)
{
    seen *self = context;
    assert_true(self->shown_len + len < sizeof self->shown);
    memcpy(self->shown + self->shown_len, text, len);
    self->shown_len += len;
    self->shown[self->shown_len] = 0;
}

static void told(void *context, const char *kind, const char *text)
{
    seen *self = context;
    size_t len = strlen(self->told);
    snprintf(self->told + len, sizeof self->told - len, "%s(%s)", kind, text);
}

/* Puts `text` in pieces of `piece` bytes. */
static seen *relay(const char *text, size_t len, size_t piece, bool keep_noise)
{
    static seen self;
    static trm_relay relay;
    memset(&self, 0, sizeof self);
    memset(&relay, 0, sizeof relay);
    relay.calls = (trm_relay_calls){.show = show, .told = told, .context = &self};
    memcpy(relay.token, TOKEN, sizeof relay.token);
    relay.keep_noise = keep_noise;
    for (size_t at = 0; at < len; at += piece)
        trm_relay_put(&relay, text + at, len - at < piece ? len - at : piece);
    trm_relay_end(&relay);
    return &self;
}

#define RULE "--------------------------------------------------------------------------\n"

static const char mixed[] =
    "trireme: one\n"
    "\x1e" TOKEN " progress map 5%\n"
    "[host:123] PMIX ERROR: BAD-PARAM in file dstore_base.c at line 1\n" RULE
    "mpirun noticed that process rank 2 with PID 0 on node a exited on signal 9 (Killed).\n" RULE
    "\0two\n" RULE "There are not enough slots available in the system.\n" RULE "\x1e" TOKEN " result 0\n"
    "\x1e"
    "ffffffffffffffff result 3\n"
    "the end";
static const char kept[] =
    "trireme: one\ntwo\n" RULE "There are not enough slots available in the system.\n" RULE "\x1e"
    "ffffffffffffffff result 3\nthe end";

static void noise_that_is_cut_short_is_dropped(void **state)
{
    static const char text[] = "[n1][[5,1],0][btl_tcp_endpoint.c:1065:mca_btl_tcp_endpoint_send_handler] ";
    assert_string_equal(relay(text, sizeof text - 1, 7, false)->shown, "");
    assert_string_equal(relay(text, sizeof text - 1, 7, true)->shown, text);
}

static void test_every_cut(void **state)
{
    for (size_t piece = 1; piece <= sizeof mixed; piece++) {
        seen *got = relay(mixed, sizeof mixed - 1, piece, false);
        assert_string_equal(got->shown, kept);
        assert_string_equal(got->told, "progress(map 5%)result(0)");
    }
}

static void test_noise_is_kept_when_asked_for(void **state)
{
    seen *got = relay(mixed, sizeof mixed - 1, 7, true);
    assert_non_null(strstr(got->shown, "PMIX ERROR"));
    assert_non_null(strstr(got->shown, "exited on signal 9"));
    assert_string_equal(got->told, "progress(map 5%)result(0)");
}

static void test_banner_without_end(void **state)
{
    static const char text[] = RULE "who ended me?\n";
    assert_string_equal(relay(text, sizeof text - 1, 5, false)->shown, text);
}

/* A user's table between rules, longer than any banner, is theirs. */
static void test_banner_too_long(void **state)
{
    static char text[TRM_RELAY_BANNER_BYTES + 8192];
    size_t len = (size_t)sprintf(text, RULE);
    while (len < sizeof text - 64)
        len += (size_t)sprintf(text + len, "row %zu of a long table\n", len);
    len += (size_t)sprintf(text + len, "mpirun noticed that process rank\n");
    assert_string_equal(relay(text, len, 100, false)->shown, text);
}

/* A kernel that has died has said something, and it is in the error: mpirun's words are known by how they
 * begin. */
static void test_the_words_of_a_kernel_are_kept(void **state)
{
    static const char text[] =
        "trireme: error: task 3 failed: the kernel exited with status 1, after it had printed:\n"
        "lost connection to the database: password expired\n"
        "PMIX ERROR is not what this is\n"
        "[db:5432: standby] lost connection\n"
        "db:5432] lost connection\nmine: Forwarding signal 2\n " TOKEN " result 0\n"
        "[1] unable to send message\n" RULE "table   state\njobs    peer hung up\n"
        "ranks   noticed that the job aborted\n" RULE;
    static const char mpis[] =
        "[a-1.b:00123] [[1,0],0] tcp:lost connection called for peer [[1,0],1]\n"
        "[a][[1234,1],0][btl_tcp_endpoint.c:626:mca_btl_tcp_x] recv failed\n"
        "[a:1] 2 more processes have sent help message help-x.txt / x\n"
        "[warn] Epoll ADD(4) on fd 28 failed. Old events were 0\n"
        "mpirun: Forwarding signal 10 to job\n" RULE
        "mpirun.openmpi has exited due to process rank 1 with PID 0 on\nnode a.\n" RULE RULE
        "Primary job  terminated normally, but 1 process returned\na status.\n" RULE RULE
        "WARNING: Open MPI failed to TCP connect to a peer MPI process.  This\n" RULE
        "[a:58] plm:ssh: Warning: setpgid(61,61) failed in parent with errno=Permission denied(13)\n" RULE
        "PRTE has lost communication with a remote daemon.\n" RULE "\0" RULE
        "An MPI communication peer process has unexpectedly disconnected.  This\n" RULE;
    assert_string_equal(relay(text, sizeof text - 1, 11, false)->shown, text);
    assert_string_equal(relay(mpis, sizeof mpis - 1, 11, false)->shown, "");
}

/* MPICH's own, with UCX. What is said before the ranks run may be why they do not. */
static void test_mpich(void **state)
{
    static const char ready[] = "\x1e" TOKEN " ready 0\n";
    static const char warning[] =
        "[1797826754.229467] [a:12747:0]       ib_device.c:171  UCX  WARN  ibv_fork_init() failed\n";
    static const char noise[] =
        "[1797826754.229467] [a:12747:0]            sock.c:325  UCX  ERROR connect(fd=38) failed: Connection "
        "refused\n" RULE "ORTE was unable to reliably start one or more daemons.\n" RULE
        "[a:12747] ../../ompi/mca/pml/ucx/pml_ucx.c:875  Error: ucx send failed: Connection reset\n"
        "MPICH: Builtin communicator 44000000 has pending 8 references.\n"
        "[proxy:0:0@a] HYDU_sock_write (utils/sock/sock.c:254): write error (Bad file descriptor)\n"
        "[mpiexec@a] control_cb (pm/pmiserv/pmiserv_cb.c:206): assert (!closed) failed\n"
        "Abort(806973967): Fatal error in internal_Finalize: Other MPI error, error stack:\n"
        "Abort(806973967) on node 3 (rank 3 in comm 0): Fatal error in internal_Finalize: Other MPI error\n"
        "internal_Finalize(50)...........: MPI_Finalize failed\nMPII_Finalize(370)..............: \n"
        "MPIDI_UCX_mpi_finalize_hook(373):  returned failed request in UCX netmod\n";
    static const char others[] =
        "Abort(1): Fatal error in internal_Init_thread: Other MPI error, error stack:\n"
        "MPII_Init_thread(209)....: \n[1] see pml_ucx.c:875\n"
        "[1] UCX  WARN  is what my kernel says\n[12.5] mine:  UCX  WARN \n[proxy: no] \n[mpiexec] failed\n"
        "Finalize(3): mine\nAbort(3): Finalize\nMPI: we finalize (1)\nthe proxy said [proxy:0:0@a] x\n" RULE
        "Out of memory\n" RULE;
    static char text[4096];
    assert_string_equal(relay(warning, sizeof warning - 1, 11, false)->shown, "");
    assert_string_equal(relay(noise, sizeof noise - 1, 11, false)->shown, noise);
    snprintf(text, sizeof text, "%s%s%s%s", ready, noise, warning, others);
    assert_string_equal(relay(text, strlen(text), 11, false)->shown, others);
}

static void test_line_too_long(void **state)
{
    static char text[3 * TRM_RELAY_LINE_BYTES];
    memset(text, 'x', sizeof text);
    memcpy(text + TRM_RELAY_LINE_BYTES, "ORTE_ERROR_LOG", 14); /* in the middle of a long line */
    text[sizeof text - 2] = '\n';
    text[sizeof text - 1] = 0;
    assert_string_equal(relay(text, sizeof text - 1, 1000, false)->shown, text);
}

static void test_marks_that_are_none(void **state)
{
    static const char *const lines[] = {"\x1e\n", "\x1e" TOKEN "\n", "\x1e" TOKEN "x result 1\n",
                                        "\x1e"
                                        "0123 result 1\n",
                                        "\x1e" TOKEN " a-kind-of-word-that-is-much-too-long-for-it 1\n"};
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        seen *got = relay(lines[i], strlen(lines[i]), 3, false);
        assert_string_equal(got->shown, lines[i]);
        assert_string_equal(got->told, "");
    }
}

static void test_only_the_start_of_a_line_is_a_start(void **state)
{
    static const char noise[] = "[a:1] PMIX ERROR\n";
    static char text[2 * TRM_RELAY_LINE_BYTES];
    const size_t piece = TRM_RELAY_LINE_BYTES - 1;
    memset(text, 'x', piece);
    size_t len = piece + (size_t)sprintf(text + piece, "%s%s\x1e" TOKEN " left\n", noise, noise);
    for (unsigned zeros = 0; zeros < 2; zeros++) {
        seen *got = relay(text, len, 1, false);
        assert_int_equal(got->shown_len, piece + strlen(noise));
        assert_string_equal(got->told, "left()");
        text[1] = text[piece] = 0;
    }
}

static void test_a_banner_does_not_hide_a_result(void **state)
{
    static const char text[] =
        RULE "\x1e" TOKEN " result 3\nmpirun has exited due to\n" RULE "---\nmine has exited due to\n---\n";
    seen *got = relay(text, sizeof text - 1, 9, false);
    assert_string_equal(got->shown, "---\nmine has exited due to\n---\n");
    assert_string_equal(got->told, "result(3)");
}

static void test_srun_and_pals(void **state)
{
    static const char noise[] =
        "srun: error: n2: tasks 2-3: Exited with exit code 4\nsrun: error: n1: task 0: Killed\n"
        "srun: Job step aborted: Waiting up to 32 seconds for job step to finish.\n"
        "slurmstepd-n1: error:  mpi/pmix_v4: _errhandler: n1 [0]: Error handler invoked: status = -61\n"
        "[2026-01-02T03:04:05.678] error: *** STEP 3.0 ON n1 CANCELLED AT 2026-01-02T03:04:05 DUE TO TASK "
        "FAILURE ***\n"
        "slurmstepd: error: *** STEP 3.0 ON n1 CANCELLED AT 2026-01-02T03:04:05 ***\n"
        "x1.site: rank 3 exited with code 4\nx1: rank 0 died from signal 9\n";
    static const char others[] =
        "srun: error: n1: task 0: Out Of Memory\nsrun: error: Node failure on n2\n"
        "slurmstepd: error: *** STEP 3.0 ON n1 CANCELLED AT 2026-01-02T03:04:05 DUE TO TIME LIMIT ***\n"
        "my job: task 0: Killed\nmy tool: rank 0 died from signal 9\n";
    static char text[4096];
    assert_string_equal(relay(noise, sizeof noise - 1, 11, false)->shown, noise);
    snprintf(text, sizeof text,
             "srun: cluster configuration lacks support for cpu binding\n\x1e" TOKEN " ready 0\n%s%s", noise,
             others);
    assert_string_equal(relay(text, strlen(text), 11, false)->shown, others);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_cut),
        cmocka_unit_test(noise_that_is_cut_short_is_dropped),
        cmocka_unit_test(test_noise_is_kept_when_asked_for),
        cmocka_unit_test(test_banner_without_end),
        cmocka_unit_test(test_banner_too_long),
        cmocka_unit_test(test_the_words_of_a_kernel_are_kept),
        cmocka_unit_test(test_mpich),
        cmocka_unit_test(test_srun_and_pals),
        cmocka_unit_test(test_line_too_long),
        cmocka_unit_test(test_marks_that_are_none),
        cmocka_unit_test(test_only_the_start_of_a_line_is_a_start),
        cmocka_unit_test(test_a_banner_does_not_hide_a_result),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
