#include "config.h" /* system extensions, before any header of the system */

#include "launcher/hosts.h"

#include "jobs/model/options/params.h"
#include "jobs/plan/text_encoding.h"
#include "runtime/os/child.h"
#include "runtime/base/clock.h"
#include "runtime/os/fs.h"
#include "launcher/find_mpirun.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-:@"

/* ---- Parsing ---------------------------------------------------------------------------------- */

/* One entry of a list or line of a file, and the host in it. */
typedef struct host_entry {
    const char *text; /* the whole entry, without its separator */
    size_t len;
    char name[TRM_HOST_NAME_BYTES]; /* "": no name that can be probed */
    uint32_t slots;                 /* 0: not specified */
    bool is_host;                   /* not a comment or an empty line */
} host_entry;

/* Rejects a name that begins with '-', which the agent would take as an option. */
static void set_name(host_entry *out, const char *name, size_t len)
{
    out->name[0] = 0;
    if (len == 0 || len >= sizeof out->name || name[0] == '-' || name[0] == ':')
        return;
    for (size_t i = 0; i < len; i++)
        if (!name[i] || !strchr(NAME_CHARACTERS, name[i]))
            return;
    memcpy(out->name, name, len);
    out->name[len] = 0;
}

static uint32_t read_slots(const char *digits, size_t len)
{
    uint32_t slots = 0;
    for (size_t i = 0; i < len && digits[i] >= '0' && digits[i] <= '9' && slots < TRM_RANKS_MAX; i++)
        slots = slots * 10 + (uint32_t)(digits[i] - '0');
    return slots;
}

/* NAME[:SLOTS] up to a comma; a name alone is one slot. */
static bool next_of_list(const char **at, host_entry *out)
{
    if (!*at || !**at)
        return false;
    const char *text = *at;
    size_t len = strcspn(text, ","), name = strcspn(text, ":,");
    *out = (host_entry){.text = text, .len = len, .is_host = len > 0};
    set_name(out, text, name);
    out->slots = name < len ? read_slots(text + name + 1, len - name - 1) : 1;
    *at = text + len + (text[len] == ',');
    return true;
}

/* Parses a hostfile line. Accepts "slots=N", "slots = N" and MPICH's NAME:N. A name with more than one colon
 * is an IPv6 address. */
static void read_line(host_entry *out)
{
    const char *end = out->text + out->len, *hash = memchr(out->text, '#', out->len);
    end = hash ? hash : end;
    const char *name = out->text;
    while (name < end && strchr(" \t\r", *name))
        name++;
    const char *after = name;
    while (after < end && !strchr(" \t\r", *after))
        after++;
    const char *colon = memchr(name, ':', (size_t)(after - name));
    bool counted = colon && !memchr(colon + 1, ':', (size_t)(after - colon - 1));
    out->is_host = after > name;
    out->slots = counted ? read_slots(colon + 1, (size_t)(after - colon - 1)) : 0;
    set_name(out, name, (size_t)((counted ? colon : after) - name));
    for (const char *word = after; out->is_host && word + 6 <= end; word++) {
        if (strncmp(word, "slots", 5) != 0 || !strchr(" \t", word[-1]))
            continue;
        word += 5;
        while (word < end && strchr(" \t=", *word))
            word++;
        out->slots = read_slots(word, (size_t)(end - word));
        return;
    }
}

static bool next_of_file(const trm_hosts *self, size_t *at, host_entry *out)
{
    if (!self->file || *at >= self->file_len)
        return false;
    const char *text = self->file + *at, *newline = memchr(text, '\n', self->file_len - *at);
    size_t len = newline ? (size_t)(newline - text) : self->file_len - *at;
    *out = (host_entry){.text = text, .len = len};
    read_line(out);
    *at += len + 1;
    return true;
}

/* ---- Names ------------------------------------------------------------------------------------ */

static trm_host *find(const trm_hosts *self, const char *name)
{
    for (size_t i = 0; i < self->count; i++)
        if (strcmp(self->hosts[i].name, name) == 0)
            return &self->hosts[i];
    return NULL;
}

static bool is_left(const trm_hosts *self, const host_entry *entry)
{
    const trm_host *host = entry->name[0] ? find(self, entry->name) : NULL;
    return !host || host->answers;
}

static void add(trm_hosts *self, const host_entry *entry)
{
    if (!entry->name[0] || self->count == TRM_HOSTS_MAX || find(self, entry->name))
        return;
    trm_host *host = &self->hosts[self->count++];
    host->answers = true;
    memcpy(host->name, entry->name, sizeof host->name);
}

void trm_hosts_add(trm_hosts *self, const char *name)
{
    host_entry entry;
    set_name(&entry, name, strlen(name));
    add(self, &entry);
}

/* mpirun takes a CR or a byte order mark for a syntax error. */
static trm_status clean_file(trm_hosts *self, const char *path, trm_err *err)
{
    size_t len = self->file_len;
    trm_status status = trm_text_clean(&self->file, &self->file_len, NULL, path, err);
    self->converted = self->file_len != len;
    return status;
}

trm_status trm_hosts_init(trm_hosts *self, const char *list, const char *hostfile, trm_err *err)
{
    host_entry entry;
    uint8_t *text = NULL;
    *self = (trm_hosts){.list = list};
    if (hostfile) {
        trm_status status =
            trm_fs_read_whole(trm_fs_posix(), hostfile, TRM_HOSTFILE_BYTES_MAX, &text, &self->file_len, err);
        if (status != TRM_OK)
            return TRM_EINPUT;
    }
    self->file = (char *)text;
    trm_status cleaned = hostfile ? clean_file(self, hostfile, err) : TRM_OK;
    if (cleaned != TRM_OK) {
        trm_hosts_close(self);
        return cleaned;
    }
    self->hosts = calloc(TRM_HOSTS_MAX, sizeof *self->hosts);
    if (!self->hosts) {
        trm_hosts_close(self);
        return trm_err_set(err, TRM_ENOMEM, "no memory for the hosts");
    }
    for (const char *at = list; next_of_list(&at, &entry);)
        add(self, &entry);
    for (size_t at = 0; next_of_file(self, &at, &entry);)
        add(self, &entry);
    return TRM_OK;
}

void trm_hosts_close(trm_hosts *self)
{
    free(self->file);
    free(self->hosts);
    *self = (trm_hosts){0};
}

/* ---- Remaining hosts -------------------------------------------------------------------------- */

static bool add_slots(uint64_t *sum, const host_entry *entry)
{
    *sum += entry->slots;
    return entry->slots != 0;
}

/* --host selects from the hostfile, so only --host counts when both are given. */
uint32_t trm_hosts_slots(const trm_hosts *self, bool all)
{
    host_entry entry;
    uint64_t sum = 0;
    bool known = true;
    for (const char *at = self->list; next_of_list(&at, &entry);)
        if (entry.is_host && (all || is_left(self, &entry)))
            known &= add_slots(&sum, &entry);
    for (size_t at = 0; !self->list && next_of_file(self, &at, &entry);)
        if (entry.is_host && (all || is_left(self, &entry)))
            known &= add_slots(&sum, &entry);
    return known && sum < UINT32_MAX ? (uint32_t)sum : 0;
}

static char *rest_of_names(const trm_hosts *self, char separator, size_t *len)
{
    char *out = malloc(self->count * TRM_HOST_NAME_BYTES + 1), *end = out;
    for (size_t i = 0; out && i < self->count; i++)
        if (self->hosts[i].answers)
            end += sprintf(end, "%s%c", self->hosts[i].name, separator);
    *len = out ? (size_t)(end - out) : 0;
    return out;
}

char *trm_hosts_rest_of_list(const trm_hosts *self, trm_host_format format)
{
    host_entry entry;
    if (format == TRM_HOSTS_NAMES) {
        size_t len;
        char *names = rest_of_names(self, ',', &len);
        if (names)
            names[len ? len - 1 : 0] = 0;
        return names;
    }
    char *out = calloc(1, strlen(self->list) + 2), *end = out;
    for (const char *at = self->list; out && next_of_list(&at, &entry);) {
        if (!is_left(self, &entry))
            continue;
        if (end > out)
            *end++ = ',';
        memcpy(end, entry.text, entry.len);
        end += entry.len;
    }
    return out;
}

char *trm_hosts_rest_of_file(const trm_hosts *self, trm_host_format format, size_t *len)
{
    host_entry entry;
    if (format == TRM_HOSTS_NAMES)
        return rest_of_names(self, '\n', len);
    bool for_hydra = format == TRM_HOSTS_FOR_HYDRA;
    char *out = malloc(self->file_len + 1), *end = out;
    for (size_t at = 0; out && next_of_file(self, &at, &entry);) {
        if (!is_left(self, &entry))
            continue;
        if (for_hydra && entry.name[0] && entry.slots && memmem(entry.text, entry.len, "slots", 5)) {
            /* shorter than the original line, so it fits */
            end += sprintf(end, "%s:%u\n", entry.name, entry.slots);
            continue;
        }
        memcpy(end, entry.text, entry.len);
        end += entry.len;
        *end++ = '\n';
    }
    *len = out ? (size_t)(end - out) : 0;
    return out;
}

/* ---- Probing ---------------------------------------------------------------------------------- */

unsigned trm_agent_words(char *text, char *words[TRM_AGENT_WORDS_MAX])
{
    char program[PATH_MAX];
    unsigned count = 0;
    for (char *save = NULL, *one = strtok_r(text, ":", &save); one; one = strtok_r(NULL, ":", &save)) {
        char *within = NULL;
        count = 0;
        for (char *word = strtok_r(one, " \t", &within); word && count < TRM_AGENT_WORDS_MAX;
             word = strtok_r(NULL, " \t", &within))
            words[count++] = word;
        if (count && trm_on_path(words[0], program))
            return count;
    }
    return count; /* none exists: the last is as good as any */
}

/* The agent set by --mpirun-option or the environment; NULL if none. */
static const char *given_agent(const trm_options *options)
{
    /* Open MPI up to 4, from 5 on, MPICH's hydra */
    static const char *const names[] = {"plm_rsh_agent", "plm_ssh_agent", "launcher-exec"};
    static const char *const variables[] = {"OMPI_MCA_plm_rsh_agent", "PRTE_MCA_plm_ssh_agent",
                                            "HYDRA_LAUNCHER_EXEC"};
    for (unsigned i = 0; i + 1 < options->mpirun_options_count; i++)
        for (unsigned j = 0; j < sizeof names / sizeof names[0]; j++)
            if (strcmp(options->mpirun_options[i] + strspn(options->mpirun_options[i], "-"), names[j]) == 0)
                return options->mpirun_options[i + 1];
    for (unsigned i = 0; i < sizeof variables / sizeof variables[0]; i++) {
        const char *value = getenv(variables[i]);
        if (value && value[0])
            return value;
    }
    return NULL;
}

static bool same_address(const struct sockaddr *a, const struct sockaddr *b)
{
    if (!a || !b || a->sa_family != b->sa_family)
        return false;
    if (a->sa_family == AF_INET)
        return memcmp(&((const struct sockaddr_in *)(const void *)a)->sin_addr,
                      &((const struct sockaddr_in *)(const void *)b)->sin_addr, sizeof(struct in_addr)) == 0;
    return a->sa_family == AF_INET6 &&
           memcmp(&((const struct sockaddr_in6 *)(const void *)a)->sin6_addr,
                  &((const struct sockaddr_in6 *)(const void *)b)->sin6_addr, sizeof(struct in6_addr)) == 0;
}

/* Recognises the local host as mpirun does, which starts no agent for it. May query DNS, unless `flags`
 * forbid that. */
static bool is_this_host(const char *name, int flags)
{
    char own[TRM_HOST_NAME_BYTES] = "";
    gethostname(own, sizeof own - 1);
    if (strcmp(name, "localhost") == 0 || strcmp(name, own) == 0)
        return true;
    struct addrinfo *found = NULL, hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags};
    struct ifaddrs *here = NULL;
    bool same = false;
    if (getaddrinfo(name, NULL, &hints, &found) == 0 && getifaddrs(&here) == 0)
        for (const struct addrinfo *at = found; at && !same; at = at->ai_next)
            for (const struct ifaddrs *own_at = here; own_at && !same; own_at = own_at->ifa_next)
                same = same_address(at->ai_addr, own_at->ifa_addr);
    if (found)
        freeaddrinfo(found);
    freeifaddrs(here);
    return same;
}

static _Noreturn void be_agent(const char *name, const trm_options *options, const char *const *agent)
{
    char text[4096] = "ssh -o BatchMode=yes -o ConnectTimeout=5";
    char own_name[TRM_HOST_NAME_BYTES], *words[TRM_AGENT_WORDS_MAX + 3];
    const char *given = given_agent(options);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (given)
        snprintf(text, sizeof text, "%s", given);
    unsigned count = agent ? 0 : trm_agent_words(text, words);
    for (; agent && agent[count] && count < TRM_AGENT_WORDS_MAX; count++)
        words[count] = (char *)(uintptr_t)agent[count];
    snprintf(own_name, sizeof own_name, "%s", name);
    words[count] = own_name;
    words[count + 1] = (char[]){"true"};
    words[count + 2] = NULL;
    if (count)
        execvp(words[0], words);
    _exit(1);
}

typedef struct probe {
    const char *name;
    const trm_options *options;
    const char *const *agent;
} probe;

/* Probes one host, as the leader of a process group that includes the agent. Queries DNS last, so that a slow
 * name server cannot make a live host look dead. */
static int be_asker(int fd, const void *context)
{
    const probe *self = context;
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    if (!trm_child_isolate())
        return 1;
    const char *address = strrchr(self->name, '@') ? strrchr(self->name, '@') + 1 : self->name;
    if (!self->agent && is_this_host(address, AI_NUMERICHOST))
        return 0;
    pid_t agent = fork();
    if (agent == 0)
        be_agent(self->name, self->options, self->agent);
    return (agent > 0 && trm_child_reap(agent) == 0) || (!self->agent && is_this_host(address, 0)) ? 0 : 1;
}

typedef struct asking {
    trm_child child[TRM_HOSTS_AT_ONCE]; /* pid 0: finished, or never started */
    trm_host *host;                     /* the first host of the batch */
    unsigned count, left;
} asking;

/* With `all`, also kills the unfinished probes and marks their hosts as not answering. */
static void take_answers(asking *self, bool all)
{
    for (unsigned i = 0; i < self->count; i++) {
        if (!self->child[i].pid || !(all || trm_child_wait(&self->child[i], 0)))
            continue;
        self->host[i].answers = trm_child_end(&self->child[i], 0) == 0;
        self->left--;
    }
}

/* Returns false if a signal other than SIGCHLD arrived. */
static bool wait_for_answers(asking *self, int signal_fd)
{
    uint64_t until_ns = trm_clock_now_ns() + TRM_HOSTS_WAIT_MS * TRM_NS_PER_MS;
    struct signalfd_siginfo info;
    for (;;) {
        take_answers(self, false);
        uint64_t now_ns = trm_clock_now_ns();
        if (!self->left || now_ns >= until_ns)
            return true;
        struct pollfd fd = {.fd = signal_fd, .events = POLLIN};
        poll(&fd, 1, (int)((until_ns - now_ns) / TRM_NS_PER_MS + 1));
        while (read(signal_fd, &info, sizeof info) == (ssize_t)sizeof info)
            if (info.ssi_signo != SIGCHLD)
                return false;
    }
}

bool trm_hosts_ask(trm_hosts *self, const trm_options *options, int signal_fd)
{
    bool undisturbed = true;
    for (size_t at = 0; at < self->count && undisturbed; at += TRM_HOSTS_AT_ONCE) {
        asking now = {.host = self->hosts + at};
        now.count = (unsigned)(self->count - at < TRM_HOSTS_AT_ONCE ? self->count - at : TRM_HOSTS_AT_ONCE);
        for (unsigned i = 0; i < now.count; i++)
            now.left +=
                trm_child_start(&now.child[i], be_asker, &(probe){now.host[i].name, options, self->agent});
        undisturbed = wait_for_answers(&now, signal_fd);
        take_answers(&now, true);
    }
    return undisturbed;
}
