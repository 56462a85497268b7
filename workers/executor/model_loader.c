/* See model_loader.h.
 *
 * A request has only descriptors. Over the first of them, the fork sends its pid, and the asker answers with
 * an `identity` and its variables. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/model_loader.h"

#include "runtime/base/min_max.h"
#include "runtime/os/child.h"
#include "runtime/os/descriptors.h"
#include "runtime/os/process_memory.h"
#include "workers/executor/memory_cap.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define CPU_SETS 8u     /* for 8,192 processors */
#define SHARE_STEPS 16u /* a share decides how sums are rounded, so a few pages more must not change it */
#define ADOPTION_LOOK_US 200u

enum { TO_ASKER, OUTPUT, ORDERS, PASSED };

typedef struct request {
    struct msghdr message;
    struct iovec text;
    alignas(struct cmsghdr) char control[CMSG_SPACE(PASSED * sizeof(int))];
    char byte;
} request;

typedef struct identity {
    uint64_t generation, executor, variables_bytes;
    cpu_set_t cpus[CPU_SETS];
} identity;

static void request_init(request *self)
{
    *self = (request){.text = {&self->byte, 1}};
    self->message = (struct msghdr){.msg_iov = &self->text,
                                    .msg_iovlen = 1,
                                    .msg_control = self->control,
                                    .msg_controllen = sizeof self->control};
}

/* The supervisor then reports a death while the kernel was loaded, and the rank tries again. */
static void need(bool is_done)
{
    if (!is_done)
        _exit(EXIT_FAILURE);
}

static void put(int fd, const void *bytes, size_t len)
{
    need(send(fd, bytes, len, MSG_NOSIGNAL) == (ssize_t)len);
}

static void get(int fd, void *out, size_t len)
{
    need(!len || recv(fd, out, len, MSG_WAITALL) == (ssize_t)len);
}

[[noreturn]] void trm_model_loader_demand(trm_board *board)
{
    __atomic_store_n(&board->loading, TRM_LOADING_DEMANDED, __ATOMIC_RELEASE);
    _exit(EXIT_SUCCESS);
}

/* ---- The asker ---- */

[[noreturn]] void trm_model_loader_ask(const trm_executor_args *args)
{
    identity own = {.generation = args->generation, .executor = args->place.executor};
    trm_writer variables = {};
    request asked;
    int ends[2];
    pid_t fork_pid;
    for (char **variable = environ; *variable; variable++)
        trm_put_bytes(&variables, *variable, strlen(*variable) + 1);
    own.variables_bytes = variables.len;
    need(trm_writer_ok(&variables) && sched_getaffinity(0, sizeof own.cpus, own.cpus) == 0);
    need(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);

    const int passed[PASSED] = {[TO_ASKER] = ends[1], [OUTPUT] = args->output_fd, [ORDERS] = args->order_fd};
    request_init(&asked);
    struct cmsghdr *head = CMSG_FIRSTHDR(&asked.message);
    *head = (struct cmsghdr){
        .cmsg_len = CMSG_LEN(sizeof passed), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy(CMSG_DATA(head), passed, sizeof passed);
    need(sendmsg(TRM_EXECUTOR_LOADER_FD, &asked.message, MSG_NOSIGNAL) == 1);
    close(ends[1]);

    get(ends[0], &fork_pid, sizeof fork_pid);
    __atomic_store_n(&args->channels.channel[own.executor].pid, (uint64_t)fork_pid, __ATOMIC_RELEASE);
    put(ends[0], &own, sizeof own);
    put(ends[0], variables.data, variables.len);
    _exit(EXIT_SUCCESS);
}

/* ---- The fork ---- */

/* Executors read at the same time, so each needs a position of its own in the files that `load` has left
 * open.
 */
static bool reopen(int fd, void *unused)
{
    char path[32];
    struct stat about;
    int flags = fcntl(fd, F_GETFL);
    if ((flags & O_ACCMODE) == O_WRONLY || flags & O_PATH || fstat(fd, &about) != 0)
        return false;
    if (!S_ISREG(about.st_mode) && !S_ISDIR(about.st_mode))
        return false;
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    int own = open(path, flags & (O_ACCMODE | O_APPEND | O_NONBLOCK | O_DIRECT | O_SYNC));
    need(own >= 0 && lseek(own, lseek(fd, 0, SEEK_CUR), SEEK_SET) >= 0);
    need(dup3(own, fd, fcntl(fd, F_GETFD) & FD_CLOEXEC ? O_CLOEXEC : 0) == fd);
    close(own);
    return false;
}

/* Takes only those that differ from the loader's first ones, so that what user code has set stays. */
static void take_variables(int fd, size_t bytes, char *const *first)
{
    char *all = malloc(bytes + 1);
    need(all);
    get(fd, all, bytes);
    for (char *variable = all; variable < all + bytes; variable += strlen(variable) + 1) {
        char *const *known = first;
        while (*known && strcmp(*known, variable) != 0)
            known++;
        char *value = strchr(variable, '=');
        if (*known || !value)
            continue;
        *value = 0;
        setenv(variable, value + 1, 1);
        *value = '=';
    }
    free(all);
}

static void take_place(trm_executor_args *args, const int passed[PASSED])
{
    identity asker;
    pid_t own = getpid();
    setpgid(0, 0);
    put(passed[TO_ASKER], &own, sizeof own);
    get(passed[TO_ASKER], &asker, sizeof asker);
    take_variables(passed[TO_ASKER], asker.variables_bytes, args->first_variables);
    sched_setaffinity(0, sizeof asker.cpus, asker.cpus); /* the asker has said if binding fails */
    need(dup2(passed[OUTPUT], STDOUT_FILENO) >= 0 && dup2(passed[OUTPUT], STDERR_FILENO) >= 0);
    need(dup3(passed[ORDERS], TRM_EXECUTOR_ORDER_FD, O_CLOEXEC) >= 0);
    for (unsigned i = 0; i < PASSED; i++)
        close(passed[i]);
    close(TRM_EXECUTOR_LOADER_FD);
    args->generation = asker.generation;
    args->place.executor = (unsigned)asker.executor;
    args->role = TRM_EXECUTOR_PLAIN;
    trm_executor_settle(args);
    trm_descriptors_visit(reopen, nullptr);
}

/* ---- The loader ---- */

/* Returns true in a new process, once the supervisor has adopted it. */
static bool fork_orphan(void)
{
    pid_t middle = fork();
    if (middle > 0)
        trm_child_reap(middle);
    if (middle != 0)
        return false;
    middle = getpid();
    if (fork() != 0)
        _exit(EXIT_SUCCESS);
    while (getppid() == middle)
        usleep(ADOPTION_LOOK_US);
    return true;
}

static void receive(int passed[PASSED])
{
    request asked;
    ssize_t len;
    do {
        request_init(&asked);
        len = recvmsg(TRM_EXECUTOR_LOADER_FD, &asked.message, 0);
    } while (len < 0 && errno == EINTR);
    const struct cmsghdr *head = CMSG_FIRSTHDR(&asked.message);
    if (len != 1 || !head || head->cmsg_len != CMSG_LEN(PASSED * sizeof(int)))
        _exit(EXIT_FAILURE);
    memcpy(passed, CMSG_DATA(head), PASSED * sizeof(int));
}

static uint64_t share_beside(uint64_t model_bytes, uint64_t share_bytes, unsigned executors)
{
    uint64_t step = share_bytes / SHARE_STEPS;
    uint64_t part = (model_bytes - trm_smaller(model_bytes, TRM_EXECUTOR_SLACK_BYTES)) / executors;
    return share_bytes - trm_smaller((part + step - 1) / step, SHARE_STEPS - 2) * step;
}

void trm_model_loader_serve(trm_executor_args *args)
{
    trm_process_memory memory = trm_process_memory_of_tree(getpid());
    const trm_model_size size = {
        .used_bytes = memory.used_bytes,
        .share_bytes = share_beside(memory.used_bytes, args->place.memory_bytes, args->channels.count)};
    args->place.memory_bytes = size.share_bytes;
    trm_memory_cap_lift();
    trm_memory_cap_exempt(memory.data_bytes);
    trm_file_calls_record(nullptr);
    put(TRM_EXECUTOR_LOADER_FD, &size, sizeof size);
    for (int passed[PASSED];;) {
        receive(passed);
        if (fork_orphan()) {
            take_place(args, passed);
            return;
        }
        for (unsigned i = 0; i < PASSED; i++)
            close(passed[i]);
    }
}
