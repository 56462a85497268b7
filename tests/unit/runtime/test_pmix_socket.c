/* runtime/mpi/pmix_socket: only the connection to the named server changes. */
#include "config.h"

#include "runtime/mpi/pmix_socket.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>

#define URI_BYTES 64

static int connect_to_new_server(char uri[URI_BYTES])
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof address;
    int server = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(server, (struct sockaddr *)&address, len), 0);
    assert_int_equal(listen(server, 1), 0);
    assert_int_equal(getsockname(server, (struct sockaddr *)&address, &len), 0);
    assert_int_equal(connect(client, (struct sockaddr *)&address, len), 0);
    snprintf(uri, URI_BYTES, "12.0;tcp4://127.0.0.1:%u", ntohs(address.sin_port));
    return client;
}

static int has_no_delay(int fd)
{
    int is_set = 0;
    assert_int_equal(getsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &is_set, &(socklen_t){sizeof is_set}), 0);
    return is_set;
}

static void only_the_named_connection_changes(void **state)
{
    char uri[URI_BYTES];
    int other = connect_to_new_server(uri);
    int named = connect_to_new_server(uri);
    trm_pmix_socket_end_delay(NULL);
    trm_pmix_socket_end_delay(uri);
    assert_true(has_no_delay(named));
    assert_false(has_no_delay(other));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_the_named_connection_changes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
