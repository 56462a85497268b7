#include "config.h"

#include "runtime/mpi/pmix_socket.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>

#define DESCRIPTORS_MAX 1024 /* MPI_Init opens the connection early */

void trm_pmix_socket_end_delay(const char *uri)
{
    const char *server = uri ? strstr(uri, "tcp4://") : NULL;
    for (int fd = 0; server && fd < DESCRIPTORS_MAX; fd++) {
        char host[INET_ADDRSTRLEN], name[sizeof host + sizeof "tcp4://:65535"];
        struct sockaddr_in peer = {0};
        socklen_t len = sizeof peer;
        if (getpeername(fd, (struct sockaddr *)&peer, &len) != 0 || peer.sin_family != AF_INET)
            continue;
        inet_ntop(AF_INET, &peer.sin_addr, host, sizeof host);
        snprintf(name, sizeof name, "tcp4://%s:%u", host, ntohs(peer.sin_port));
        if (strcmp(name, server) == 0) {
            setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
            return;
        }
    }
}
