/* launcher/outlet: what is shown arrives whole, however slowly it is read, and nobody waits for that. */
#include "launcher/outlet.h"

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>
#include <cmocka.h>

#define PUT_BYTES 1000u
#define PUTS_MAX 1000u /* more than a pipe and an outlet hold */

static trm_outlet out;

static void make(int ends[2], bool socket)
{
    assert_int_equal(socket ? socketpair(AF_UNIX, SOCK_STREAM, 0, ends) : pipe(ends), 0);
    trm_outlet_init(&out, ends[1]);
}

static void a_slow_reader_gets_all(void **state)
{
    for (unsigned socket = 0; socket < 2; socket++) {
        char text[PUT_BYTES];
        int ends[2];
        unsigned put = 0;
        make(ends, socket);
        for (; put < PUTS_MAX && trm_outlet_has_room(&out); put++) {
            memset(text, 'a' + put % 26, sizeof text);
            trm_outlet_put(&out, text, sizeof text);
        }
        assert_true(put < PUTS_MAX && trm_outlet_waits(&out) && trm_outlet_fd(&out) >= 0);
        for (size_t at = 0, got; at < put * sizeof text; at += got) {
            got = (size_t)read(ends[0], text, sizeof text);
            assert_true(got > 0 && got <= sizeof text);
            for (size_t i = 0; i < got; i++)
                assert_int_equal(text[i], 'a' + (at + i) / sizeof text % 26);
            trm_outlet_write(&out);
        }
        assert_false(trm_outlet_waits(&out));
        trm_outlet_close(&out);
        close(ends[1]);
        fcntl(ends[0], F_SETFL, O_NONBLOCK);
        assert_int_equal(read(ends[0], text, 1), 0); /* the reader sees the end */
        close(ends[0]);
    }
}

static void who_reads_no_more_is_not_waited_for(void **state)
{
    for (unsigned socket = 0; socket < 2; socket++) {
        int ends[2];
        make(ends, socket);
        close(ends[0]);
        trm_outlet_put(&out, "lost", 4);
        trm_outlet_put(&out, "too", 3);
        assert_false(trm_outlet_waits(&out));
        assert_int_equal(trm_outlet_fd(&out), -1);
        trm_outlet_close(&out);
        close(ends[1]);
    }
}

static void a_file_is_written_where_the_shell_left_off(void **state)
{
    char text[16] = "";
    FILE *file = tmpfile();
    assert_int_equal(write(fileno(file), "old ", 4), 4);
    trm_outlet_init(&out, fileno(file));
    trm_outlet_put(&out, "new", 3);
    trm_outlet_close(&out);
    assert_int_equal(pread(fileno(file), text, sizeof text, 0), 7);
    assert_string_equal(text, "old new");
    fclose(file);
}

/* As with another user's pipe, under sudo. */
static void a_pipe_that_cannot_be_reopened_does_not_block(void **state)
{
    static char text[TRM_OUTLET_BYTES];
    struct rlimit files;
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    getrlimit(RLIMIT_NOFILE, &files);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, files.rlim_max});
    trm_outlet_init(&out, ends[1]);
    setrlimit(RLIMIT_NOFILE, &files);
    alarm(60);
    for (unsigned i = 0; i < 8; i++)
        trm_outlet_put(&out, text, sizeof text - out.len);
    trm_outlet_put(&out, text, 1); /* dropped */
    alarm(0);
    assert_int_equal(out.len, sizeof text);
    trm_outlet_close(&out);
    assert_false(fcntl(ends[1], F_GETFL) & O_NONBLOCK);
    close(ends[0]);
    close(ends[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_reader_gets_all),
        cmocka_unit_test(who_reads_no_more_is_not_waited_for),
        cmocka_unit_test(a_file_is_written_where_the_shell_left_off),
        cmocka_unit_test(a_pipe_that_cannot_be_reopened_does_not_block),
    };
    signal(SIGPIPE, SIG_IGN); /* as the launcher does */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
